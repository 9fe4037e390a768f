/** A node closes its data dir to older versions before it stores the entry of an offline upgrade. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {FEATURE_LEVEL, LEVEL_OLDEST, makeIncarnation} from '../../../src/base/feature-level.ts'
import {parseFacts} from '../../../src/node/cluster/cluster-facts.ts'
import {OfflineUpgrade} from '../../../src/node/cluster/offline-upgrade.ts'
import {judgeHello} from '../../../src/node/peer/peer-hello.ts'
import type {NodeAccess} from '../../../src/node/cluster/ask-node.ts'
import type {RaftStorage} from '../../../src/node/raft-store/raft-store.ts'

const OFFLINE = {type: 'level', level: FEATURE_LEVEL, isOffline: true}

/** A node whose facts have this level. `steps` lists what it does to its disk, and `saving` ends the save of facts. */
function nodeAt(level: number) {
  const steps: unknown[] = []
  const saving = Promise.withResolvers<void>()
  const saveFacts: RaftStorage['saveFacts'] = (facts) => (steps.push(facts), saving.promise)
  const stored = {
    storage: {saveFacts} as RaftStorage,
    state: null,
    facts: parseFacts({clusterId: 'c', level, peers: []}),
  }
  const upgrade = new OfflineUpgrade({cluster: () => null, stored: () => stored, access: () => ({}) as NodeAccess})
  const write = (id: number, entry: object): void => {
    const entries = [{index: id, term: 1, kind: 'data', data: JSON.stringify(entry)} as const]
    upgrade.beforeWrite(
      {id, term: 1, vote: null, entries, snapshot: null, truncateFrom: null},
      () => steps.push(id),
      ({message}) => steps.push(`${id}: ${message}`),
    )
  }
  return {upgrade, steps, saving, write}
}

test('the entry and all later writes wait until the facts have the new level', async () => {
  const {upgrade, steps, saving, write} = nodeAt(8)
  const facts = {clusterId: 'c', level: FEATURE_LEVEL, peers: []}
  write(1, {type: 'level', level: 8})
  write(2, OFFLINE)
  write(3, {type: 'rebalance'})
  await nextTurn()
  expect([steps, upgrade.level]).toEqual([[1, facts], FEATURE_LEVEL])
  saving.resolve()
  await nextTurn()
  write(4, OFFLINE)
  expect(steps).toEqual([1, facts, 2, 3, 4])
})

test('nothing more is stored if the facts cannot be saved', async () => {
  const {steps, saving, write} = nodeAt(8)
  write(1, OFFLINE)
  saving.reject(new Error('the disk is full'))
  await nextTurn()
  write(2, {type: 'rebalance'})
  await nextTurn()
  expect(steps.slice(1)).toEqual(['1: the disk is full', '2: the disk is full'])
})

test.for([
  [8, [10]],
  [LEVEL_OLDEST, [9, 10]],
  [FEATURE_LEVEL, [10]],
] as const)('a node whose facts have level %i connects to processes of the levels %j', ([level, wanted]) => {
  const hello = (id: string, its: number) => ({
    nodeId: id.repeat(40),
    clusterId: 'c',
    incarnation: makeIncarnation(id.repeat(16), its),
  })
  const refusalOf = (its: number): string | null =>
    judgeHello(hello('a', FEATURE_LEVEL), hello('b', its), nodeAt(level).upgrade.peerLevel)
  expect([1, 8, 9, 10].filter((its) => refusalOf(its) === null)).toEqual(wanted)
  expect(refusalOf(8)).toContain('this kv reaches only 8: install the version that the other nodes run')
})
