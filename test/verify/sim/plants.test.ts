/**
 * Every injected bug is found by the simulator: a checker that never fails proves nothing. For each the kinds of faults
 * that bring it out and the first seed that is known to find it; from there on a few more are tried, since any change
 * of the code makes other histories of the seeds.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {kill} from '../../../src/verify/sim/faults/outages.ts'
import {isVoid, runSeed} from '../../../src/verify/sim/seed.ts'
import {Simulation} from '../../../src/verify/sim/simulation.ts'
import {commitBugs} from './scenarios/commit-bugs.scenario.ts'
import type {FsyncMode} from '../../../src/base/fsync-mode.ts'
import {KINDS, type Kind} from '../../../src/verify/workload/kinds.ts'
import {INJECTED_BUGS, type InjectedBug} from '../../../src/base/injected-bugs.ts'
import type {LogMode} from '../../../src/core/cluster/map/member.ts'

interface Hunt {
  /** All kinds if not given. */
  readonly faults?: readonly string[]
  readonly replicas?: number
  readonly seconds?: number
  readonly start?: number
  readonly nodes?: number
  readonly kinds?: readonly Kind[]
  readonly pace?: number
  readonly clients?: number
  readonly ballast?: number
  readonly workBudget?: number
  readonly isLong?: boolean
  /** Cluster clients if not given. */
  readonly isStandalone?: boolean
  readonly isSpread?: boolean
  readonly isMixed?: boolean
  readonly comparesCopies?: boolean
  readonly log?: LogMode
  readonly fullness?: number
  /** No disks if not given: what is on them may make good what memory has lost. */
  readonly fsync?: FsyncMode
  /** What must be found, if the faults lead to other findings, too. */
  readonly finds?: RegExp
}

type ByBug<T> = Readonly<Partial<Record<InjectedBug, T>>>

const entriesOf = <T>(byBug: ByBug<T>): [InjectedBug, T][] => Object.entries(byBug) as [InjectedBug, T][]

const SEEDS_MAX = 40
/** The checker of streams has to find it, not the comparison of copies. */
const BY_STREAMS: Hunt = {kinds: ['stream'], seconds: 10, comparesCopies: false}
const ON_LANES: Hunt = {
  isStandalone: true,
  isSpread: true,
  isMixed: false,
  kinds: ['counter'],
  pace: 10,
  seconds: 15,
  finds: /counter:/,
}

/** Total: a plant that is not here does not pass. */
const HUNTS: ByBug<Hunt> = {
  'ack-before-replica': {},
  'ack-majority': {replicas: 2},
  'dirty-read': {start: 8},
  'read-without-lease': {start: 105},
  'lease-before-read': {faults: ['stall'], start: 98, pace: 20, clients: 30},
  'promote-on-reset': {faults: ['firewall'], seconds: 10, finds: /R7/},
  'sleep-unnoticed': {faults: ['sleep']},
  'skip-epoch-check': {},
  'forget-epoch': {start: 62},
  'keep-seat': {start: 33},
  'drop-tail': {start: 2},
  'early-shrink': {start: 7},
  'early-join': {start: 7},
  'copy-ignores-delete': {
    faults: ['move', 'leave'],
    kinds: ['cell'],
    pace: 20,
    ballast: 400,
    workBudget: 10,
    seconds: 10,
  },
  'drop-record': {start: 3},
  'relative-ttl': {start: 2},
  'serve-after-handoff': {faults: ['move', 'slow'], pace: 10, start: 20},
  'handover-evicts': {fsync: 'everysec', fullness: 0.85, faults: ['leave'], seconds: 10, finds: /memory: /},
  'lost-is-empty': {faults: ['lose']},
  'skip-agreement': {faults: ['kill'], replicas: 2, finds: /R5/},
  'log-skip-record': {start: 2, log: 'async', finds: /18/},
  'log-ack-before-fsync': {log: 'sync', finds: /18/},
  'sync-after-ack': {start: 2, fsync: 'always', faults: ['power', 'slow-disk'], seconds: 20},
  'failed-sync-counts': {start: 3, fsync: 'always', faults: ['broken-disk', 'power'], seconds: 20},
  'older-copy-serves': {start: 2, fsync: 'everysec', faults: ['power'], seconds: 20},
  'catch-up-skips': {start: 2, fsync: 'everysec', faults: ['stop-restart'], seconds: 10},
  // The new cluster elects a leader in a term that the old one has had, and that invariant fails first.
  'second-cluster': {fsync: 'always', faults: ['stop-all'], nodes: 3, start: 9, seconds: 10, finds: /two leaders/},
  'give-twice': {start: 2, kinds: ['queue'], seconds: 15, finds: /taken twice/},
  'half-transaction': {isLong: true, kinds: ['transfer'], pace: 5, seconds: 5, faults: []},
  'script-twice': {isLong: true, kinds: ['counter'], seconds: 5, faults: []},
  'serve-gone': {kinds: ['queue'], seconds: 15, finds: /nobody has taken it/},
  'forward-twice': {
    isStandalone: true,
    isMixed: false,
    kinds: ['counter'],
    pace: 10,
    seconds: 15,
    start: 6,
    finds: /counter:/,
  },
  'forward-rereads': {isStandalone: true, isMixed: false, faults: ['loss'], pace: 10, seconds: 15, finds: /behind it/},
  'lane-twice': {...ON_LANES, faults: ['loss'], start: 4},
  'lane-wrong-client': {...ON_LANES, faults: []},
  'first-part-only': {kinds: ['queue'], seconds: 5},
  'pop-unrecorded': {kinds: ['queue'], seconds: 15},
  'entry-unrecorded': {...BY_STREAMS, start: 2, finds: /is lost/},
  'group-unrecorded': {...BY_STREAMS, finds: /delivered twice/},
  'pending-unrecorded': {...BY_STREAMS, finds: /neither pending nor acknowledged/},
  'xack-unrecorded': {...BY_STREAMS, finds: /pending again|acknowledged twice/},
}

/** Not found by a hunt that is short enough for here; why, or where it is found. */
const NOT_HUNTED: ByBug<string> = {
  'forget-vote':
    'needs a split election and a crash within a few ms: found by test/core/cluster/consensus/raft-sim.test.ts',
  'drop-replica': 'gives no wrong reply: found by kv chaos, in test/e2e/chaos.test.ts',
  ...Object.fromEntries(
    commitBugs.map(([bug]) => [bug, 'needs a fault at one step: found by scenarios/commit-bugs.scenario.ts']),
  ),
  'search-ungated': 'needs a search just before its master dies: found by scenarios/search.scenario.ts',
  'search-asks-once': 'needs a move during a search: found by scenarios/search.scenario.ts',
  'index-misses-undo': 'needs a script that is undone late: found by scenarios/search.scenario.ts',
  'split-transaction': 'needs a master that dies between two packets: found by the aimed run below',
  'promote-half-applied': 'needs a failover while a large group is applied: found by large-groups.test.ts',
  'outsider-serves': 'needs the others to be late: found by a scenario (disks.scenario.ts)',
  'any-past': 'needs a master that comes back with what nobody acknowledged: found by a scenario (disks.scenario.ts)',
  'receipt-outlives-copy': 'needs a deposed master that is promoted again: found by a scenario (batches.scenario.ts)',
  'unfinished-image-counts': 'needs a death during a renewal: found by a scenario (disks.scenario.ts)',
  'renewal-drops': 'the next write makes it good, and so does the next image: found by a scenario (disks.scenario.ts)',
}

/** What a seed finds; the first line is enough. */
function hunt(name: InjectedBug, {start = 1, seconds = 30, finds = /./, ...options}: Hunt): string | null {
  for (let seed = start; seed < start + SEEDS_MAX; seed++) {
    const {violations} = runSeed(seed, {
      seconds,
      fsync: 'no',
      fullness: 0,
      turnMs: 0,
      isStandalone: false,
      kinds: KINDS,
      injectedBugs: new Set([name]),
      ...options,
    })
    const found = violations.find((violation) => finds.test(violation) && !isVoid(violation))
    if (found === undefined) continue
    if (seed > start) console.log(`${expect.getState().currentTestName}: would be quicker with start: ${seed}`)
    return `seed ${seed}: ${found}`
  }
  return null
}

/** Of those that are about every kind of key: queues alone must show them, too, from these seeds on. */
const WITH_QUEUES: ByBug<number> = {'ack-before-replica': 1, 'dirty-read': 31, 'drop-tail': 2}
/** The same for streams alone. */
const WITH_STREAMS: ByBug<Hunt> = {
  'ack-before-replica': {start: 2},
  'dirty-read': {faults: ['one-way', 'partition', 'kill'], pace: 10, start: 11},
  'give-twice': {start: 9},
}

test('every plant has a hunt', {tags: ['ci']}, () => {
  expect([...Object.keys(HUNTS), ...Object.keys(NOT_HUNTED)].sort()).toEqual(Object.keys(INJECTED_BUGS).sort())
})

/** Transactions, and one fault: the second packet with their records is lost, and then its sender. */
function loseSecondPacket(kind: Kind, injectedBugs: readonly InjectedBug[]): readonly string[] {
  const sim = new Simulation({
    seed: 1,
    nodes: 3,
    replicas: 1,
    seconds: 8,
    kinds: [kind],
    faults: [],
    injectedBugs: new Set(injectedBugs),
  })
  const {network} = sim
  const {faults, onSend} = network
  let packets = 0
  network.onSend = (from, to, packet) => {
    onSend(from, to, packet)
    if (!packet.includes(kind) || ++packets !== 2) return
    network.faults = {...faults, loss: 1}
    sim.schedule.after(0, () => {
      kill(
        sim,
        sim.running().find(({id}) => id === from)!,
        false,
      )
      network.faults = faults
    })
  }
  return sim.run().violations.filter((violation) => !isVoid(violation))
}

test.each(['pair', 'transfer'] as const)(
  'split-transaction is found by %s, and nothing without it',
  {tags: ['ci']},
  (kind) => {
    expect(loseSecondPacket(kind, ['split-transaction']).join()).toMatch(/half of another/)
    expect(loseSecondPacket(kind, [])).toEqual([])
  },
)

describe('injected bugs are found', () => {
  for (const [name, options] of entriesOf(HUNTS)) {
    test(name, () => {
      expect(hunt(name, options)).toMatch(/^seed \d+: at [\d.]+ ms: /)
    })
  }

  for (const [name, aim] of entriesOf(WITH_STREAMS)) {
    test(`${name}, by streams`, () => {
      expect(hunt(name, {...BY_STREAMS, ...aim, finds: /ms: stream:/})).toMatch(/^seed \d+: at [\d.]+ ms: /)
    })
  }

  test('ack-before-replica, by scripts', {tags: ['ci']}, () => {
    expect(hunt('ack-before-replica', {kinds: ['cas'], seconds: 10, start: 12, finds: /cas:/})).toMatch(
      /^seed \d+: at [\d.]+ ms: /,
    )
  })

  for (const [name, start] of entriesOf(WITH_QUEUES)) {
    test(`${name}, by queues`, () => {
      expect(hunt(name, {kinds: ['queue'], seconds: 20, start, finds: /queue:/})).toMatch(/^seed \d+: at [\d.]+ ms: /)
    })
  }
})
