/** The regular expressions of JSON paths match as in Redis, or are refused. */
import {expect, test} from 'vitest'
import {TestEngine, type Plain} from '../../support.ts'

const NAMES = ['Zürich', 'Bern', 'a b', '東京', '٣', 'a\u00a0b']

function matching(pattern: string, names = NAMES): Plain {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'k', '$', Buffer.from(JSON.stringify(names)))
  const reply = subject.run('JSON.GET', 'k', Buffer.from(`$[?(@ =~ ${JSON.stringify(pattern)})]`))
  return typeof reply === 'string' ? (JSON.parse(Buffer.from(reply, 'latin1').toString()) as string[]) : reply
}

test.each([
  [String.raw`^\w+$`, ['Zürich', 'Bern', '東京', '٣']],
  [String.raw`^[\w ]{3}$`, ['a b']],
  [String.raw`\W`, ['a b', 'a\u00a0b']],
  [String.raw`a\sb`, ['a b', 'a\u00a0b']],
  [String.raw`^\S\S$`, ['東京']],
  [String.raw`^\d$`, ['٣']],
  [String.raw`^[^\D]$`, ['٣']],
  [String.raw`\u00fc|\u{6771}`, ['Zürich', '東京']],
  [String.raw`\p{Script=Han}`, ['東京']],
  [String.raw`[[:upper:]]ü`, ['Zürich']],
  [String.raw`\\w|(?i)zÜ`, ['Zürich']],
  ['(', []],
])('%s', (pattern, names) => {
  expect(matching(pattern)).toEqual(names)
})

test.each([String.raw`[\W]`, '[a-z&&[^e]]', '(?x)a b', String.raw`\p{Age=6.0}`, String.raw`\<a`, String.raw`\bZ\b`])(
  '%s is refused',
  (pattern) => {
    expect(matching(pattern)).toEqual({error: expect.stringContaining('kv does not support')})
  },
)

test('a word boundary works in text whose letters are all ASCII', () => {
  expect(matching(String.raw`\bb`, ['a b', 'ab', 'a–b'])).toEqual(['a b', 'a–b'])
})

test('FORMAT is an option of JSON.GET, and no path', () => {
  const subject = new TestEngine()
  subject.run('JSON.SET', 'k', '$', '{"watts":9}')
  expect(subject.run('JSON.GET', 'k', 'FORMAT', 'STRING', '$.watts')).toBe('[9]')
  expect(subject.run('JSON.GET', 'k', 'FORMAT', 'EXPAND')).toEqual({
    error: expect.stringContaining('only FORMAT STRING'),
  })
})
