/** What may be told to clients, and when: leases, acknowledgements, and masters that fall. */
import {expect, test} from 'vitest'
import {RecordFeed} from '../../../../src/core/storage/changes/record-feed.ts'
import {Gate} from '../../../../src/core/cluster/replication/gate.ts'
import {Session} from '../../../../src/core/execution/session/session.ts'
import type {Effects} from '../../../../src/core/storage/changes/effects.ts'
import type {ReplicaSets} from '../../../../src/core/cluster/replication/replica-sets.ts'

const BUCKET = 7

function makeGate(): {gate: Gate; session: Session; told: string[]; setClean: (isClean: boolean) => void} {
  const told: string[] = []
  let isClean = true
  const effects = new RecordFeed() as Effects
  const sets = {isClean: () => isClean, isWritten: () => true} as unknown as ReplicaSets
  const host = {release: () => told.push('release'), abort: () => told.push('abort')}
  const gate = new Gate(effects, sets, host, () => undefined)
  gate.leaseUntil = 100
  effects.ticketOf[BUCKET] = 1
  const session = new Session(1, 'client', 'here', 0, true)
  return {gate, session, told, setClean: (now) => (isClean = now)}
}

test('a reply about acknowledged changes leaves at once while the lease holds', () => {
  const {gate, session} = makeGate()
  gate.touch(BUCKET, false)
  expect(gate.seal(session, 50)).toBeNull()
})

test('a write or read of an unacknowledged change waits', () => {
  const {gate, session, told, setClean} = makeGate()
  setClean(false)
  gate.touch(BUCKET, false)
  expect(gate.seal(session, 50)).not.toBeNull()
  gate.progress(51)
  expect(told).toEqual([])
  setClean(true)
  gate.progress(52)
  expect(told).toEqual(['release'])
})

test('a value that was read without a lease waits for one', () => {
  const {gate, session, told} = makeGate()
  gate.touch(BUCKET, false)
  expect(gate.seal(session, 100)).not.toBeNull()
  gate.leaseUntil = 200
  gate.progress(110)
  expect(told).toEqual(['release'])
})

test('a value that was read without a lease never leaves once its master has fallen', () => {
  const {gate, session, told} = makeGate()
  gate.touch(BUCKET, false)
  gate.seal(session, 100)
  expect(gate.isUnproven(BUCKET)).toBe(true)
  gate.fail(BUCKET, true)
  gate.leaseUntil = 200
  gate.progress(110)
  expect(told).toEqual(['abort'])
})

test('the fall of another bucket cuts nobody off', () => {
  const {gate, session, told} = makeGate()
  gate.touch(BUCKET, false)
  gate.seal(session, 100)
  gate.fail(BUCKET + 1)
  expect(told).toEqual([])
})

test('a session that waits for a lost bucket is disconnected, even if an acknowledgement follows', () => {
  const {gate, session, told, setClean} = makeGate()
  setClean(false)
  gate.touch(BUCKET, true)
  gate.seal(session, 50)
  gate.fail(BUCKET)
  // The set of a bucket that is not ours is empty, and so everybody in it has everything.
  setClean(true)
  gate.fail(BUCKET, true)
  gate.progress(51)
  expect(told).toEqual(['abort'])
  expect(gate.waitingCount).toBe(0)
})

test('the loss of a bucket does not affect a later request', () => {
  const {gate, session, told, setClean} = makeGate()
  setClean(false)
  gate.touch(BUCKET + 1, false)
  gate.seal(session, 100)
  gate.fail(BUCKET)
  gate.leaseUntil = 200
  gate.touch(BUCKET, true)
  gate.seal(new Session(2, 'client', 'here', 0, true), 110)
  setClean(true)
  gate.progress(111)
  expect(told).toEqual(['release', 'release'])
})

test('a read without a lease is answered when the lease arrives', () => {
  const {gate, session} = makeGate()
  gate.touch(BUCKET, false)
  gate.seal(session, 100)
  expect(gate.isUnproven(BUCKET)).toBe(true)
  expect(gate.isUnproven(BUCKET + 1)).toBe(false)
  gate.leaseUntil = 200
  gate.progress(110)
  expect(gate.isUnproven(BUCKET)).toBe(false)
})
