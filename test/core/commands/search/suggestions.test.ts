/** Dictionaries of suggestions. */
import {expect, test} from 'vitest'
import {seededRandom} from '../../../support/random.ts'
import {TestEngine, type Argument, type Plain} from '../../support.ts'

const bytes = (text: string): string => Buffer.from(text).toString('latin1')

function dictionary(entries: Record<string, number>): TestEngine {
  const t = new TestEngine()
  for (const [text, score] of Object.entries(entries)) t.run('FT.SUGADD', 'k', bytes(text), score)
  return t
}

test('a higher score, a shorter text and fewer edits come first, and an exact match before all', () => {
  const t = dictionary({'hello world': 2, 'hello werld': 1, 'hallo world': 2, 'yellow world': 3, wazzup: 9, hello: 0.1})
  const get = (...options: Argument[]): Plain => t.run('FT.SUGGET', 'k', 'hello', ...options)
  expect(get()).toEqual(['hello', 'hello world', 'hello werld'])
  expect(get('FUZZY')).toEqual(['hello', 'hello world', 'hello werld', 'yellow world', 'hallo world'])
  expect(get('MAX', 2, 'WITHSCORES')).toEqual(['hello', '2147483648', 'hello world', '0.7559289336204529'])
  expect(get('TRIM')).toEqual(['hello'])
})

test('case is ignored in every script, and a letter of several bytes is one edit', () => {
  const t = dictionary({Zürich: 2, ZÜRICH: 1, Москва: 1})
  expect(t.run('FT.SUGGET', 'k', bytes('zÜ'))).toEqual([bytes('Zürich'), bytes('ZÜRICH')])
  expect(t.run('FT.SUGGET', 'k', 'zuri', 'FUZZY', 'MAX', 1)).toEqual([bytes('Zürich')])
  expect(t.run('FT.SUGGET', 'k', bytes('маск'), 'FUZZY')).toEqual([bytes('Москва')])
})

test('a new score keeps the payload, and the key goes with its last suggestion', () => {
  const t = new TestEngine()
  expect(t.run('FT.SUGADD', 'k', 'ab', 1, 'PAYLOAD', 'p')).toBe(1)
  t.run('PEXPIRE', 'k', 500)
  expect(t.run('FT.SUGADD', 'k', 'ab', 2, 'INCR')).toBe(1)
  expect(t.run('FT.SUGGET', 'k', 'Ab', 'WITHPAYLOADS')).toEqual(['ab', 'p'])
  expect(t.run('FT.SUGGET', 'k', 'a', 'WITHSCORES')).toEqual(['ab', String(Math.fround(3 / Math.SQRT2))])
  expect([t.run('TYPE', 'k'), t.run('PTTL', 'k'), t.run('FT.SUGLEN', 'k')]).toEqual(['trietype0', 500, 1])
  expect([t.run('FT.SUGDEL', 'k', 'a'), t.run('FT.SUGDEL', 'k', 'ab'), t.run('EXISTS', 'k')]).toEqual([0, 1, 0])
})

test.each([
  [['FT.SUGADD', 'k', 'a', 'x'], /invalid score/],
  [['FT.SUGADD', 'k', 'a\0b', 1], /none that is zero/],
  [['FT.SUGADD', 'k', 'a'.repeat(1025), 1], /1 to 1024 bytes/],
  [['FT.SUGADD', 'k', 'a', 1, 'PAYLOAD'], /Invalid payload/],
  [['FT.SUGGET', 'k', 'a', 'FUZZ'], /Unrecognized argument: FUZZ/],
  [['FT.SUGGET', 'k', 'a', 'MAX', 0], /MAX/],
  [['FT.SUGGET', 'k', 'a'.repeat(101)], /at most 100/],
  [['ZRANGE', 'k', 0, -1], /WRONGTYPE/],
  [['FT.SUGGET', 'z', 'a'], /WRONGTYPE/],
])('request %# is refused, and changes nothing', (request, error) => {
  const t = dictionary({ab: 1})
  t.run('ZADD', 'z', 0, 'a')
  expect(t.run(...request)).toEqual({error: expect.stringMatching(error)})
  expect(t.run('FT.SUGGET', 'k', 'a')).toEqual(['ab'])
})

function editsToPrefix(prefix: string, text: string): number {
  if (prefix === '' || text === '') return prefix.length
  const [restOfPrefix, rest] = [prefix.slice(1), text.slice(1)]
  const replaced = Number(prefix[0] !== text[0]) + editsToPrefix(restOfPrefix, rest)
  return Math.min(replaced, 1 + editsToPrefix(restOfPrefix, text), 1 + editsToPrefix(prefix, rest))
}

test('a large dictionary finds what a search of all texts finds, also after DUMP and RESTORE', () => {
  const random = seededRandom(3)
  const word = (most: number): string =>
    Array.from({length: 1 + random.below(most)}, () => random.pick([...'abcé'])).join('')
  const texts = [...new Set(Array.from({length: 400}, () => word(6)))]
  const t = dictionary(Object.fromEntries(texts.map((text) => [text, 1 + random.below(9)])))
  t.run('RESTORE', '{k}2', 0, t.run('DUMP', 'k') as string)
  for (let round = 0; round < 40; round++) {
    const [prefix, edits] = [word(4), round % 2]
    const get = (key: string): Plain => t.run('FT.SUGGET', key, bytes(prefix), 'MAX', 999, ...(edits ? ['FUZZY'] : []))
    const wanted = texts.filter((text) => editsToPrefix(prefix, text) <= edits).map(bytes)
    expect((get('k') as string[]).toSorted()).toEqual(wanted.sort())
    expect(get('{k}2')).toEqual(get('k'))
  }
})
