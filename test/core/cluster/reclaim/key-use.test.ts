/**
 * What counts as use of a key: its value was read or written. To ask about the key is none, so that a cache keeps what
 * it needs.
 */
import {expect, test} from 'vitest'
import {TestEngine} from '../../support.ts'
import type {Argument} from '../../support.ts'

function idleAfter(...words: Argument[]): number {
  const subject = new TestEngine()
  subject.run('set', '{t}k', 'v', 'PX', 1_000_000)
  subject.sleep(50_000)
  subject.run(...words)
  return subject.run('object', 'idletime', '{t}k') as number
}

test.each<Argument[]>([
  ['ttl', '{t}k'],
  ['pttl', '{t}k'],
  ['expiretime', '{t}k'],
  ['pexpiretime', '{t}k'],
  ['type', '{t}k'],
  ['exists', '{t}k', '{t}k'],
  ['object', 'encoding', '{t}k'],
  ['object', 'refcount', '{t}k'],
  ['memory', 'usage', '{t}k'],
  ['debug', 'object', '{t}k'],
  ['watch', '{t}k'],
  ['scan', 0],
])('%s is no use of a key', (...words) => {
  expect(idleAfter(...words)).toBe(50)
})

test.each<Argument[]>([
  ['get', '{t}k'],
  ['touch', '{t}k'],
  ['strlen', '{t}k'],
  ['append', '{t}k', 'x'],
  ['copy', '{t}k', '{t}copy'],
])('%s is', (...words) => {
  expect(idleAfter(...words)).toBe(0)
})
