import {expect, test} from 'vitest'
import {logSentence} from '../../src/node/log-sentence.ts'

test.each([
  ['cluster: leader', {role: 'candidate'}, null],
  ['stopped', {cause: 'SIGINT', keys: 0, saved: false}, 'Stopped (cause: SIGINT; keys: 0).'],
  ['cluster: peer-busy', {peer: 'ab'.repeat(20)}, 'Node abababab is busy.'],
  ['db.example:7379 joined', {event: {id: 4}}, 'db.example:7379 joined.'],
  ['settings loaded', {ownSettings: {a: '1'}, users: ['x', 'y']}, 'Settings loaded (own settings: a 1; users: x, y).'],
])('%s', (message, fields, sentence) => {
  expect(logSentence(fields, message)).toBe(sentence)
})

test("a client's bytes cannot steer the terminal", () => {
  expect(logSentence({text: '\x1b[2J'}, 'script')).not.toContain('\x1b')
})
