/** Which lost streams make a forwarded read *spent*. */
import {expect, test} from 'vitest'
import {BatchAttempts} from '../../../../src/core/routing/sender/batch-attempts.ts'
import {RetrySessions} from '../../../../src/protocol/retry-sessions.ts'
import type {BatchHeader} from '../../../../src/protocol/batch-header.ts'
import type {Outgoing} from '../../../../src/core/routing/outgoing/attempts.ts'
import type {Dispatch} from '../../../../src/core/routing/outgoing/dispatch.ts'
import type {MasterStream} from '../../../../src/core/routing/outgoing/master-stream.ts'
import type {Carrier} from '../../../../src/tunnel/stream.ts'

/**
 * A read loses its stream, and its bucket then has a new epoch, once for each element: whether the entry node was cut
 * off at the time.
 */
function isSpentAfter(losses: readonly boolean[]): boolean {
  const map = {epoch: [1], injectedBugs: new Set()}
  const roles = {isCutOff: false}
  const retrySessions = new RetrySessions('0123456789abcdef', 'node')
  const engine = {cluster: {map}, roles, databases: {of: () => ({tag: 0})}}
  const dispatch = {engine, retrySessions, stamps: {of: () => 0}, loop: {now: () => 0}, wasTooBusy: () => false}
  const outgoing = {
    ...{unanswered: {count: 1, sentCount: 1, writeCount: 0}, exclusive: null, recalled: null},
    ...{streams: {borrow: () => retrySessions.borrow()}, bucketIn: () => 0, tellState: () => undefined},
  }
  let isSpent = false
  const master = {beginBatch: ({spentEnd}: BatchHeader) => (isSpent = spentEnd > 0)} as unknown as MasterStream
  const attempts = new BatchAttempts(dispatch as unknown as Dispatch, outgoing as unknown as Outgoing)
  attempts.begin(master, false)
  for (const isCutOff of losses) {
    roles.isCutOff = isCutOff
    attempts.lost({} as Carrier)
    map.epoch[0]!++
    attempts.begin(master, false)
  }
  return isSpent
}

test('a read is spent when it has outlived two masters', () => {
  expect([isSpentAfter([false]), isSpentAfter([false, false])]).toEqual([false, true])
})

test('failovers that a node without a lease reads in its log do not count', () => {
  expect([isSpentAfter([true, true, true]), isSpentAfter([true, false])]).toEqual([false, false])
  expect(isSpentAfter([false, true, false])).toBe(true)
})
