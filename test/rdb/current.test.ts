/**
 * Files that Redis 8.12.2 and Valkey 9.2.2 have written from made-up keys. NAME.json.gz has each key's type, expiry,
 * value and DUMP payload as that server gave them, with bytes as Latin-1.
 */
import {readFileSync} from 'node:fs'
import {gunzipSync} from 'node:zlib'
import {expect, test} from 'vitest'
import {TestEngine, type Plain} from '../core/support.ts'
import {bytesOf, fileOf, littleEndian, payloadOf, readInto, text, type Piece} from './support.ts'

interface Key {
  readonly type: string
  readonly expiresAt: number
  readonly value: Plain
  readonly dump: string
}

const read = (name: string): Buffer => readFileSync(new URL(`./current/${name}`, import.meta.url))
const keysOf = (file: string): Record<string, Key> =>
  JSON.parse(gunzipSync(read(`${file}.json.gz`)).toString()) as Record<string, Key>
const READS: Readonly<Record<string, string>> = {
  string: 'GET k',
  list: 'LRANGE k 0 -1',
  set: 'SMEMBERS k',
  hash: 'HGETALL k',
  zset: 'ZRANGE k 0 -1 WITHSCORES',
  stream: 'XRANGE k - +',
}

function inOrder(type: string, value: Plain): unknown {
  if (type !== 'set' && type !== 'hash') return value
  const words = value as string[]
  return (
    type === 'set' ? [...words] : words.flatMap((name, i) => (i % 2 === 0 ? `${name}=${words[i + 1]}` : []))
  ).sort()
}

test.each([
  ['redis-8.12-plain', []],
  ['redis-8.12-compact', []],
  ['redis-8.12-new-features', [/array.*sparse/]],
  ['valkey-9.2-plain', []],
  ['valkey-9.2-new-features', [/path hash.*path/]],
])('%s gives its keys, as a file and as payloads', (file, unsupported) => {
  const t = new TestEngine()
  const findings = readInto(t, read(`${file}.rdb`))
  expect(findings.unsupportedLines()).toEqual(unsupported.map((line): unknown => expect.stringMatching(line)))
  for (const [name, {dump, ...key}] of Object.entries(keysOf(file))) {
    // Redis cannot GET a roaring bitmap. The other file has the same bits in a string.
    const {type, expiresAt, value} = key.type === 'bitmap' ? keysOf('redis-8.12-plain')[name]! : key
    const restored = t.run('RESTORE', 'restored', 0, bytesOf(dump), 'REPLACE')
    expect(restored, name).toEqual(type in READS ? 'OK' : {error: expect.stringContaining('kv has no') as unknown})
    if (!(type in READS)) continue
    const valueOf = (key: string): Plain => t.run(...READS[type]!.replace(' k', ` ${key}`).split(' '))
    for (const key of [`{0}${name}`, 'restored'])
      expect(inOrder(type, valueOf(key)), name).toEqual(inOrder(type, value))
    expect(t.run('PEXPIRETIME', `{0}${name}`)).toBe(expiresAt)
  }
})

test('the expiry of members and BLESS are loaded', () => {
  const t = new TestEngine()
  readInto(t, read('redis-8.12-new-features.rdb'))
  expect(t.run('SEXPIRETIME', '{0}online', 'MEMBERS', 1, 'ada')).toEqual([4_102_444_800])
  expect((t.run('BLESS', 'SCAN', 0, 'NO-EVICT') as Plain[])[1]).toHaveLength(1)
})

const u16 = (...numbers: number[]): Piece => numbers.map((number) => littleEndian(number, 2))
/** The container of the lowest 65,536 bits, with runs of a start and a length less one. */
const runs = (...pairs: number[]): Buffer =>
  text(littleEndian(1, 8), littleEndian(0, 4), u16(12347, 0), 1, u16(0, 0), u16(pairs.length / 2, ...pairs))

test('runs of a roaring bitmap', () => {
  const t = new TestEngine()
  expect(t.run('RESTORE', 'k', 0, payloadOf(17, 33, 5, runs(1, 1, 6, 19, 39, 0)))).toBe('OK')
  expect(t.run('GET', 'k')).toBe('\x63\xff\xff\xc0\x01')
})

test('a payload may have zeros for its checksum', () => {
  const payload = payloadOf(17, 0, text('v'))
  expect(new TestEngine().run('RESTORE', 'k', 0, payload.fill(0, payload.length - 8))).toBe('OK')
})

test('a version from the future is read while its types are known', () => {
  for (const magic of ['REDIS0031', 'VALKEY099'])
    expect(readInto(new TestEngine(), fileOf(magic, 0, text('k'), text('v'))).keys).toBe(1)
})

test.each<[RegExp, string, Piece]>([
  [/type 77 of the format REDIS0031/, 'REDIS0031', [77, text('k')]],
  [/opcode 230 of the format VALKEY099/, 'VALKEY099', [230]],
  [/template 4, which is not defined/, 'REDIS0017', [32, text('k'), 4, text('v')]],
  [/more bytes must follow/, 'REDIS0017', [242, 4, 60, text('name')]],
  [/a bitmap unpacks to 1073741824 bytes/, 'REDIS0017', [33, text('k'), 0x80, 0x40, 0, 0, 0, runs(0, 0)]],
  [/a bit beyond its end/, 'REDIS0017', [33, text('k'), 1, runs(8, 0)]],
])('a refusal names the cause: %s', (cause, magic, content) => {
  expect(() => readInto(new TestEngine(), fileOf(magic, content))).toThrow(cause)
})
