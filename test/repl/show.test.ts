/** How replies are shown, and what is too much for a screen. */
import {Chalk} from 'chalk'
import {expect, test} from 'vitest'
import {pairedScores} from '../../src/cli/output/format-reply.ts'
import {isSecret} from '../../src/repl/history.ts'
import {showReply} from '../../src/repl/show/show.ts'
import type {Reply} from '../../src/client/protocol/reply.ts'

function shown(reply: Reply, columns = 40): string[] {
  return showReply(reply, {style: new Chalk({level: 0}), columns}).split('\n')
}

function map(entries: Readonly<Record<string, string>>): Reply {
  return {
    kind: 'map',
    entries: Object.entries(entries).map(([key, value]) => [Buffer.from(key), Buffer.from(value)] as const),
  }
}

test('a map is a table', () => {
  expect(shown(map({name: 'Ada', city: 'Zürich'}))).toEqual(['FIELD  VALUE', 'name   Ada', 'city   Zürich'])
})

test('a table fits the screen, also one of 20 columns', () => {
  const wide = map({['f'.repeat(100)]: 'v'.repeat(100), b: 'c'})
  for (const columns of [20, 40, 100])
    for (const line of shown(wide, columns)) expect(line.length).toBeLessThanOrEqual(columns)
  // Nothing of it is lost.
  expect(shown(wide, 20).join('').match(/[fv]/g)).toHaveLength(200)
})

test('a byte that would move the cursor is quoted', () => {
  const [, line] = shown(map({a: '\x1b[2Jboo\n'}))
  expect(line).toBe(String.raw`a      "\x1b[2Jboo\n"`)
})

test('a map within a list, and a list, are as redis-cli shows them', () => {
  expect(shown([Buffer.from('a'), 1, null])).toEqual(['1) "a"', '2) (integer) 1', '3) (nil)'])
})

const scored = (member: string, value: number): Reply => [Buffer.from(member), {kind: 'double', value}]

test('members with their scores are a table; within a list they stand beside them', () => {
  const pairs = [scored('Zürich', 120), scored('a\n', 2.5), scored('last', Infinity)]
  expect(shown(pairs)).toEqual(['MEMBER  SCORE', 'Zürich    120', String.raw`"a\n"     2.5`, 'last      inf'])
  expect(shown([Buffer.from('key'), pairs])).toEqual([
    '1) "key"',
    '2) 1) "Zürich" => 120',
    String.raw`   2) "a\n" => 2.5`,
    '   3) "last" => inf',
  ])
  expect(shown(Array.from({length: 1_002}, (_, i) => scored(`m${i}`, i))).at(-1)).toBe(
    '… 2 items more; add `| less` to see them all.',
  )
})

test.each([
  'zrange z 0 -1 withscores',
  'ZREVRANGEBYSCORE z 9 0 WITHSCORES LIMIT 0 9',
  'zunion 1 z withscores',
  'zrandmember z 2 withscores',
  'zpopmin z 2',
])('%s: what RESP2 gives as one list of texts is as in RESP3', (line) => {
  const flat = ['ada', '1', 'bob', '-inf'].map((text) => Buffer.from(text))
  const pairs = [scored('ada', 1), scored('bob', -Infinity)]
  expect(pairedScores(line.split(' '), flat)).toEqual(pairs)
  expect(pairedScores(line.split(' '), pairs)).toEqual(pairs)
})

test('of one member, and of several sorted sets, too; and nothing else is touched', () => {
  const [key, ada, one] = ['z', 'ada', '1'].map((text) => Buffer.from(text)) as [Buffer, Buffer, Buffer]
  expect(pairedScores(['zpopmax', 'z'], [ada, one])).toEqual(scored('ada', 1))
  expect(pairedScores(['bzpopmin', 'z', '0'], [key, ada, one])).toEqual([key, ...(scored('ada', 1) as Reply[])])
  expect(pairedScores(['zmpop', '1', 'z', 'min'], [key, [[ada, one]]])).toEqual([key, [scored('ada', 1)]])
  for (const line of ['zpopmax z', 'zpopmax z 1', 'zrange z 0 -1 withscores'])
    expect(pairedScores(line.split(' '), [])).toEqual([])
  for (const line of ['zrange withscores 0 -1', 'zunion 1 withscores', 'lrange z 0 -1', 'mget z withscores'])
    expect(pairedScores(line.split(' '), [ada, one])).toEqual([ada, one])
  expect(pairedScores(['bzpopmin', 'z', '1'], null)).toBeNull()
})

test('a large value is cut, and says how large it is and how to have it', () => {
  const [first, note] = shown(Buffer.alloc(50_000_000, 'x'))
  expect(first!.length).toBeLessThan(70_000)
  expect(note).toBe('… 50,000,000 bytes in all; `exact COMMAND > FILE` has them in a file.')
})

test('a long list and a long map are cut', () => {
  expect(shown(Array.from({length: 2_500}, (_, i) => i)).at(-1)).toBe(
    '… 1,500 items more; add `| less` to see them all.',
  )
  const long = map(Object.fromEntries(Array.from({length: 1_001}, (_, i) => [`f${i}`, 'v'])))
  expect(shown(long).at(-1)).toBe('… 1 field more; add `| less` to see them all.')
})

test('text of any language is text, wherever it stands', () => {
  expect(shown(Buffer.from('Zürich "東京"'))).toEqual([String.raw`"Zürich \"東京\""`])
  expect(shown([Buffer.from('é'), Buffer.from([0xff, 0x41])])).toEqual(['1) "é"', String.raw`2) "\xffA"`])
})

test('an error is one', () => {
  expect(shown({kind: 'error', text: 'WRONGTYPE no'})).toEqual(['(error) WRONGTYPE no'])
})

test.each([
  ['auth secret', true],
  ['  AUTH user secret', true],
  ['hello 3 auth default secret', true],
  ['config set requirepass secret', true],
  ['config set maxmemory 1gb', false],
  ['set author me', false],
  ['get auth:1', false],
])('history: %s is a secret: %s', (line, expected) => {
  expect(isSecret(line)).toBe(expected)
})

const ENTRY = ['1-0', ['user', 'ada', 'did', 'log in'].map((text) => Buffer.from(text))]
const ENTRY_TABLE = 'ID   FIELDS\n1-0  user=ada did="log in"'

test.each<[string, Reply, string]>([
  ['xrange s - +', [ENTRY], ENTRY_TABLE],
  ['xrange s - +', [], '(empty array)'],
  ['xrange s - +', 'QUEUED', 'QUEUED'],
  ['xread streams s 0', [['s', [ENTRY]]], `s\n${ENTRY_TABLE}`],
  ['xread streams s 0', {kind: 'map', entries: [['s', [ENTRY]]]}, `s\n${ENTRY_TABLE}`],
  ['xread streams s 0', null, '(nil)'],
  ['xreadgroup group g c streams s 0', [['s', [['1-0', null]]]], 's\nID   FIELDS\n1-0  (nil)'],
  ['xclaim s g c 0 1-0 justid', ['1-0'], 'ID\n1-0'],
  ['xautoclaim s g c 0 0', ['3-0', [ENTRY], ['2-0']], `${ENTRY_TABLE}\n\nDELETED\n2-0\n\nNEXT\n3-0`],
  [
    'xpending s g',
    [1, '1-0', '1-0', [['c', '1']]],
    'PENDING  FIRST  LAST\n1        1-0    1-0\n\nCONSUMER  PENDING\nc         1',
  ],
  ['xpending s g - + 9', [['1-0', 'c', 5, 2]], 'ID   CONSUMER  IDLE MS  DELIVERIES\n1-0  c         5        2'],
  ['xinfo groups s', [map({name: 'g', lag: '0'})], 'NAME  LAG\ng     0'],
  ['xinfo stream s', ['length', 1, 'last-entry', ENTRY], `FIELD   VALUE\nlength  1\n\nlast-entry\n${ENTRY_TABLE}`],
  [
    'xinfo stream s full',
    ['groups', [['name', 'g', 'pending', [['1-0', 'c', 5, 2]]]]],
    'group g\nFIELD  VALUE\nname   g\n\ngroup g pending\nID   CONSUMER  DELIVERED AT  DELIVERIES\n1-0  c         5             2',
  ],
])('streams are shown by their shape: %s (%#)', (line, reply, text) => {
  expect(showReply(reply, {style: new Chalk({level: 0}), columns: 80}, line.split(' '))).toBe(text)
})

test('a document is indented and coloured, and keeps its digits', () => {
  const document = Buffer.from('{"id":9007199254740993,"tags":["a:\u009b",{}]}')
  const show = (level: 0 | 1, reply: Reply, name: string): string =>
    showReply(reply, {style: new Chalk({level}), columns: 40}, [name, 'k'])
  expect(show(0, document, 'json.get')).toBe(
    '{\n  "id": 9007199254740993,\n  "tags": [\n    "a:\\u009b",\n    {}\n  ]\n}',
  )
  expect(show(1, document, 'JSON.GET')).toContain('\x1b[36m"id"\x1b[39m: \x1b[33m9007199254740993')
  expect(show(0, [Buffer.from('[1]'), null], 'JSON.MGET')).toBe('1) [\n     1\n   ]\n2) (nil)')
})
