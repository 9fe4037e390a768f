import {expect, test} from 'vitest'
import {matchesGlob} from '../../src/base/glob.ts'
import {seededRandom} from '../support/random.ts'

const matches = (pattern: string, text: string): boolean => matchesGlob(Buffer.from(pattern), Buffer.from(text))

test('glob: after many tries it says the same as a regular expression', {tags: ['release']}, () => {
  const random = seededRandom(1)
  const elements = ['a', 'b', '?', '[ab]', '[^a]', '[a-c]', '*', '*']
  const asRegExp = new Map([
    ['?', '.'],
    ['*', '.*'],
  ])
  let found = 0
  for (let i = 0; i < 400; i++) {
    const parts = ['*', ...Array.from({length: 1 + random.below(6)}, () => random.pick(elements))]
    const text = Array.from({length: 200}, () => random.pick(['a', 'b', 'c'])).join('')
    const expected = new RegExp(`^${parts.map((part) => asRegExp.get(part) ?? part).join('')}$`).test(text)
    expect(matches(parts.join(''), text), parts.join('')).toBe(expected)
    if (expected) found++
  }
  expect(found).toBeGreaterThan(50)
})

test('glob: the length of a set does not count for each byte of the text', () => {
  const set = 'z'.repeat(100_000)
  // Byte by byte these would take minutes.
  expect(matches(`*[${set}]`, 'a'.repeat(1_000_000))).toBe(false)
  expect(matches(`*[^${set}]q`, 'a'.repeat(1_000_000))).toBe(false)
})
