/** A replica says that its log is durable only when it is, and a master asks until it hears so. */
import {expect, it} from 'vitest'
import {HEARTBEAT_MS} from '../../../../src/constants.ts'
import {DiskSyncs} from '../../../../src/core/cluster/replication/disk-syncs.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'
import type {Journal} from '../../../../src/core/cluster/replication/journal.ts'

function pair() {
  const log = {isOn: true, isComplete: true, released: 0, mark: 5, sync: (): number => log.mark}
  const world = {now: 0, isLossy: false}
  const master = new DiskSyncs(Object.assign(world, {journal: null}))
  const replica = new DiskSyncs({now: 0, journal: log as unknown as Journal})
  const linkTo = (deliver: (type: number, body: Buffer) => void): Link =>
    ({sendLoose: (type: number, body: Buffer) => world.isLossy || deliver(type, body)}) as unknown as Link
  const toReplica: Link = linkTo((type, body) => replica.receive(toMaster, type, body))
  const toMaster: Link = linkTo((type, body) => master.receive(toReplica, type, body))
  const isAnswered = (number: number): boolean => {
    master.isAnswered(toReplica, number)
    replica.flush()
    return master.isAnswered(toReplica, number)
  }
  return {log, world, master, isAnswered}
}

it('answers when the log is durable as far as it was, and has all snapshots', () => {
  const {log, master, isAnswered} = pair()
  const first = master.newQuestion()
  expect(isAnswered(first)).toBe(false)
  Object.assign(log, {mark: 9, released: 5, isComplete: false})
  const second = master.newQuestion()
  expect([isAnswered(second), isAnswered(first)]).toEqual([false, false])
  log.isComplete = true
  expect([isAnswered(first), isAnswered(second)]).toEqual([true, false])
  log.released = 9
  expect(isAnswered(second)).toBe(true)
})

it('repeats a question that was lost', () => {
  const {log, world, master, isAnswered} = pair()
  const question = master.newQuestion()
  log.released = log.mark
  world.isLossy = true
  expect(isAnswered(question)).toBe(false)
  Object.assign(world, {isLossy: false, now: HEARTBEAT_MS})
  expect(isAnswered(question)).toBe(true)
})
