/**
 * Random scripts on redis-server and on an engine: conversions both ways, errors, and the libraries that Redis adds.
 */
import {TestEngine, encode} from '../core/support.ts'
import {seededRandom} from '../support/random.ts'
import {withConnection} from '../support/raw-connection.ts'
import {comparable} from './beside-lua.ts'
import {BYTES, expand, lines, literalOf, words} from './grammar.ts'
import {VALUES} from './random-lua.ts'
import type {Difference} from './beside-lua.ts'
import type {Rules} from './grammar.ts'

const SCRIPTS: Rules = {
  ...VALUES,
  key: ['KEYS[1]', 'KEYS[2]', "KEYS[1] .. 'x'"],
  // Redis 7.0 writes other fractions with 17 digits; since 7.2 with the fewest.
  argument: ['<string>', '<small>', '<small>', 'ARGV[1]', '1.5', '1e15'],
  command: lines(`
    'set', <key>, <argument>
    'GET', <key>
    'del', <key>, <key>
    'incrby', <key>, <argument>
    'mget', <key>, <key>
    'hset', <key>, <argument>, <argument>
    'hgetall', <key>
    'rpush', <key>, <argument>
    'lpop', <key>, <small>
    'sadd', <key>, <small>
    'smembers', <key>
    'zadd', <key>, <small> / 2, <argument>
    'zrange', <key>, 0, -1, 'withscores'
    'type', <key>
    'echo', <argument>
    'get', <key>, <any>
    'multi'
    'object', 'nothing'
    <any>
  `),
  json: literalOf(
    words(
      String.raw`{ } [ ] [ ] : , , "a" "b": {"k": 1 -2.5e3 0x1 01 - + true null nul Infinity " \\u00e9 "\\ud83d\\ude00" "\\ud83d" "\\n\\/" "\\x" \n \0`,
    ),
    6,
  ),
  packed: literalOf(
    [
      ...BYTES.slice(0, 4),
      ...BYTES.slice(0, 4),
      ...BYTES.slice(0x80, 0x83),
      ...BYTES.slice(0x90, 0x93),
      ...BYTES.slice(0xc0, 0xdb),
      BYTES[0xa1]!,
      BYTES[255]!,
    ],
    10,
  ),
  layout: literalOf([...words('< > ! !4 b B h H i I l L T i3 I5 i2 f d x c c2 c0 s'), ' '], 3),
  bitwise: words('band bor bxor lshift rshift arshift rol ror bnot bswap tobit'),
  reply: [
    '<data>',
    '<any>',
    '{<reply>, <reply>, <reply>}',
    ...lines(`
    {ok = <any>}
    {err = 'MY ' .. <text>}
    {double = <small> / 4}
    {big_number = <numeral>}
    {map = {<name> = <reply>, <name> = <reply>}}
    {set = {<name> = true, <name> = 1}}
    {verbatim_string = {format = 'txt', string = <string>}}
    redis.error_reply(<S>)
    redis.status_reply(<S>)
  `),
  ],
  value: [
    '<call>',
    '<reply>',
    '<reply>',
    ...lines(`
    redis.call(<command>)
    redis.pcall(<command>)
    cjson.encode({redis.pcall(<command>)})
    pcall(redis.call, <command>)
    redis.sha1hex(<any>)
    redis.setresp(<I>)
    redis.acl_check_cmd(<command>)
    error(<scalar>)
    error({err = 'MY ' .. <text>})
    <name>
    rawset(_G, 'x', 1)
    (function() <name> = 1 end)()
    (function() math.randomseed(<small>) return math.random(1000), math.random(<I>, <I>) end)()
    cjson.encode(<data>)
    cjson.encode({[<small> * 3] = <any>})
    cjson.encode(cjson.decode(cjson.encode(<data>)))
    cjson.encode(cjson.decode(<json>))
    cmsgpack.pack(<data>, <any>)
    cjson.encode({cmsgpack.unpack(cmsgpack.pack(<data>, <number>))})
    cmsgpack.unpack(<packed>)
    cmsgpack.unpack_limit(<packed>, <I>, <I>)
    cmsgpack.unpack_one(<packed>, <I>)
    struct.pack(<layout>, <N>, <N>, <S>)
    struct.unpack(<layout>, <bytes> .. <packed>, <small> % 3)
    struct.size(<layout>)
    bit.<bitwise>(<N>, <N>)
    bit.tohex(<N>, <I>)
  `),
  ],
  script: [
    'return <value>',
    'return {<value>}',
    'redis.setresp(3)\nreturn {<value>}',
    '#!lua flags=no-writes\nreturn <value>',
  ],
}

/** Of a string in which a sign may differ, the length does too. */
const withoutLengths = (reply: string): string => comparable(reply).replace(/\$\d+\r\n(?=.*nan)/gi, '')

export async function differencesFromRedis(
  port: number,
  firstSeed: number,
  count: number,
  proto: 2 | 3,
): Promise<Difference[]> {
  const client = new TestEngine().connect(proto)
  const requests = Array.from({length: count}, (_, i) => {
    const random = seededRandom(firstSeed + i)
    return ['EVAL', expand(SCRIPTS, 'script', random), 2, '{t}a', '{t}b', random.bytes(random.below(50))] as const
  })
  const setup = [['HELLO', proto], ['FLUSHALL'], ['SCRIPT', 'FLUSH']]
  const wanted = await withConnection(port, (connection) => {
    connection.write(Buffer.concat([...setup, ...requests].map(encode)))
    return connection.replies(setup.length + count)
  })
  return requests.flatMap((request, i) => {
    const [want, got] = [wanted[setup.length + i]!.toString('latin1'), client.raw(...request).toString('latin1')]
    return withoutLengths(want) === withoutLengths(got) ? [] : [{seed: firstSeed + i, source: request[1], want, got}]
  })
}
