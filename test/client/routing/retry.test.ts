import {expect, test} from 'vitest'
import {ClientError, ReplyError} from '../../../src/client/errors.ts'
import {backoffMs, classify, isTemporary, withDoubt} from '../../../src/client/routing/retry.ts'
import {KvError} from '../../../src/errors.ts'
import {ERR_SPENT} from '../../../src/protocol/kvbatch.ts'

test.each([
  [new ReplyError('MOVED 1 h:1'), 'redirected', true],
  [new ReplyError('CLUSTERDOWN no'), 'not-executed', true],
  [new ReplyError(ERR_SPENT), 'final', false],
  [new KvError('E_CONNECT', 'refused'), 'not-executed', true],
  [new ClientError('E_CLOSED_UNSENT', 'none', 'unsent'), 'not-executed', true],
  [new ClientError('E_CLOSED_MAYBE', 'maybe', 'lost'), 'unknown', true],
  [new ReplyError('ERR outcome unknown'), 'unknown', true],
  [new ClientError('E_INTERRUPTED', 'maybe', 'cut'), 'unknown', false],
  [new ReplyError('OOM full'), 'final', true],
  [new ReplyError('WRONGTYPE no'), 'final', false],
  [new KvError('E_AUTH', 'wrong password'), 'final', false],
])('%s is %s; a tool that waits out OOM tries again: %s', (error, failure, isRetried) => {
  expect(classify(error)).toBe(failure)
  expect(isTemporary(error, ['OOM'])).toBe(isRetried)
})

test('a refusal after a lost write leaves the outcome unknown', () => {
  const refusal = new ReplyError('CLUSTERDOWN no')
  expect(withDoubt(refusal, false)).toBe(refusal)
  expect(withDoubt(refusal, true)).toMatchObject({code: 'E_REPLY', outcome: 'maybe', message: 'CLUSTERDOWN no'})
})

test('the pause doubles up to its limit', () => {
  const pauses = [0, 1, 2, 3, 5_000].map((doublings) => backoffMs({baseMs: 10, jitter: 0}, doublings, 50))
  expect(pauses).toEqual([10, 20, 40, 50, 50])
})
