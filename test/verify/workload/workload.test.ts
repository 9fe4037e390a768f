/**
 * The workload on a server that is always right, and on virtual time: what it asks, what it writes down, and what it
 * says may be forgotten.
 */
import {describe, expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {runSeed} from '../../../src/verify/sim/seed.ts'
import {Schedule} from '../../../src/verify/sim/world/schedule.ts'
import {ALL_KINDS, LATER_KINDS, shareKeys} from '../../../src/verify/workload/kinds.ts'
import {Recorder} from '../../../src/verify/workload/recorder.ts'
import {Values} from '../../../src/verify/workload/values.ts'
import {Workload, type WorkloadShape} from '../../../src/verify/workload/workload.ts'
import {RULES, type HistorySink, type Operation} from '../../../src/verify/checker/history.ts'
import type {Clock, Finish, Outcome, Reply, Request, WorkClient} from '../../../src/verify/workload/types.ts'

const LATENCY_MS = 5

class Sink implements HistorySink {
  readonly operations: Operation[] = []
  floor = 0

  take(operation: Operation): void {
    // What is taken after the floor was told must not lie before it.
    expect(operation.start).toBeGreaterThanOrEqual(this.floor)
    this.operations.push(operation)
  }

  advance(floor: number): void {
    expect(floor).toBeGreaterThanOrEqual(this.floor)
    this.floor = floor
  }
}

function clockOf(schedule: Schedule): Clock {
  const now = (): number => schedule.now
  return {now, wallMs: now, after: (ms, run) => schedule.after(ms, run)}
}

/** Answers everything after a while as an empty server would; or what `judge` says. */
class Client implements WorkClient {
  readonly sent: Request[] = []
  readonly #schedule: Schedule
  readonly #judge: () => Outcome

  constructor(schedule: Schedule, judge: () => Outcome = () => 'ok') {
    this.#schedule = schedule
    this.#judge = judge
  }

  send(_key: string, requests: readonly Request[], then: Finish): void {
    this.sent.push(...requests)
    const outcome = this.#judge()
    this.#schedule.after(LATENCY_MS, () => then(outcome, outcome === 'ok' ? requests.map(emptyReply) : [], 'n1'))
  }
}

function emptyReply([name]: Request): Reply {
  return name === 'EXEC' ? ['0', '0'] : name === 'INCR' ? 1 : name === 'HGETALL' ? [] : null
}

function start(shape: Partial<WorkloadShape>, judge?: () => Outcome, isTwice = false): Trial {
  const schedule = new Schedule()
  const sink = new Sink()
  const clients: Client[] = []
  const makeClient = (): WorkClient => {
    const client = new Client(schedule, judge)
    clients.push(client)
    if (!isTwice) return client
    return {
      send: (key, requests, then) => client.send(key, requests, then),
      sendTwice: (key, first, next, then) =>
        client.send(key, first, (outcome, replies, node) => {
          const second = outcome === 'ok' ? next(replies) : null
          if (second) client.send(key, second, then)
          else then(outcome, replies, node)
        }),
    }
  }
  const full = {keys: shareKeys(50), pace: 20, ttlSlackMs: () => 2, choice: 'skewed', ...shape} as const
  const workload = new Workload(clockOf(schedule), new Prng(1), makeClient, sink, full)
  return {schedule, sink, clients, workload}
}

interface Trial {
  readonly schedule: Schedule
  readonly sink: Sink
  readonly clients: readonly Client[]
  readonly workload: Workload
}

function run({schedule, workload}: Trial, ms: number): void {
  workload.start(5)
  schedule.run(ms, () => true)
}

test('every kind has keys, and every rule comes about', () => {
  const trial = start({})
  expect(new Set(trial.workload.keys.map(({kind}) => kind))).toEqual(new Set(ALL_KINDS))
  run(trial, 10_000)
  const rules = new Set(trial.sink.operations.map(({rule}) => rule))
  expect(rules).toEqual(new Set(RULES))
  expect(new Set(trial.sink.operations.map(({kind}) => kind)).size).toBe(14)
})

test('a transaction that only reads counts as a read', () => {
  const trial = start({keys: {pair: 2}})
  run(trial, 1_000)
  trial.workload.stop()
  trial.schedule.run(2_000, () => true)
  const gets = trial.clients.flatMap(({sent}) => sent.filter(([name]) => name === 'GET'))
  expect(gets.length).toBeGreaterThan(0)
  expect(trial.workload.counts.reads).toBe(gets.length / 2)
})

test('a ledger key is written once', () => {
  const trial = start({keys: {ledger: 4}})
  run(trial, 5_000)
  const writes = trial.clients.flatMap(({sent}) => sent.filter(([name]) => name === 'SET'))
  expect(writes.length).toBe(4)
  expect(new Set(writes.map(([, key]) => key)).size).toBe(4)
})

test('keys of a kind that the cluster refuses to write are not checked at the end', () => {
  const reads = 'GET MGET LRANGE LPOS SMEMBERS SISMEMBER ZRANGE ZSCORE XRANGE XREAD XPENDING'.split(' ')
  const schedule = new Schedule()
  const makeClient = (): WorkClient => ({
    send: (key, requests, then) => {
      const isRead = requests.every(([name]) => reads.includes(name!))
      const other = Math.floor(schedule.now) % 10 === 0 ? 'unknown' : 'failed'
      new Client(schedule, () => (isRead ? 'ok' : other)).send(key, requests, then)
    },
    leave: (_key, _request, ms, then) => schedule.after(ms, () => then('gone', [], 'n1')),
  })
  const keys = Object.fromEntries([...LATER_KINDS].map((kind) => [kind, 5]))
  const shape = {keys, pace: 20, ttlSlackMs: () => 2, choice: 'even'} as const
  const workload = new Workload(clockOf(schedule), new Prng(1), makeClient, new Sink(), shape)
  workload.start(5)
  schedule.run(20_000, () => true)
  expect(workload.counts.reads).toBeGreaterThan(100)
  expect(workload.stored.map(({key}) => key)).toEqual([])
})

describe('a swap', () => {
  test('watches, and writes on the same connection', () => {
    const trial = start({keys: {swap: 1}}, undefined, true)
    run(trial, 1_000)
    const names = trial.clients[1]!.sent.map(([name]) => name)
    expect(names.join(' ')).toContain('WATCH GET MULTI SET EXEC')
    expect(trial.sink.operations.find(({kind}) => kind === 'swap')).toMatchObject({expected: null, rule: 'register'})
  })

  test('needs no connection where there is none', () => {
    const trial = start({keys: {swap: 1}})
    run(trial, 1_000)
    expect(trial.clients.flatMap(({sent}) => sent).some((request) => request.at(-1) === 'NX')).toBe(true)
    // The reply nil says that nothing was done.
    const swaps = trial.sink.operations.filter(({kind}) => kind === 'swap')
    expect(swaps.length).toBeGreaterThan(0)
    for (const swap of swaps) expect(swap.hasFailed).toBe(true)
  })
})

test('the floor follows what is in flight, also when nobody knows what became of it', () => {
  let i = 0
  const trial = start({}, () => (['ok', 'unknown', 'failed'] as const)[i++ % 3]!)
  run(trial, 20_000)
  trial.workload.advance()
  expect(trial.sink.operations.length).toBeGreaterThan(1_000)
  const last = trial.sink.operations.at(-1)!.start
  expect(trial.sink.floor).toBeGreaterThan(last - 1_000)
  for (const {end} of trial.sink.operations.filter(({hasFailed}) => hasFailed)) expect(end).not.toBe(Infinity)
})

test('a steady client keeps its pace although replies take time', () => {
  const counts = [true, false].map((isSteady) => {
    const trial = start({pace: 10, isSteady, keys: {register: 5}})
    run(trial, 10_000)
    return trial.sink.operations.length
  })
  expect(counts[0]).toBeGreaterThan(4_700)
  expect(counts[1]).toBeLessThan(3_700)
})

test('no operation begins while whoever takes the history is behind, and the pace is taken up again', () => {
  let isBehind = false
  const trial = start({isSteady: true, mustWait: () => isBehind})
  const sent = (until: number): number => {
    trial.schedule.run(until, () => true)
    return trial.clients.reduce((sum, client) => sum + client.sent.length, 0)
  }
  trial.workload.start(5)
  const before = sent(1_000)
  expect(before).toBeGreaterThan(100)
  isBehind = true
  // Those under way may have a second part.
  const held = sent(1_000 + 10 * LATENCY_MS)
  expect(sent(3_000)).toBe(held)
  isBehind = false
  expect(sent(4_000)).toBeGreaterThan(held + 100)
})

test('a stop waits for what is under way', () => {
  const trial = start({keys: {register: 5}})
  run(trial, 1_000)
  const before = trial.sink.operations.length
  let isIdle = false
  trial.workload.stop(() => (isIdle = true))
  trial.schedule.run(trial.schedule.now + 100, () => true)
  expect(isIdle).toBe(true)
  const after = trial.sink.operations.length
  expect(after - before).toBeLessThanOrEqual(5)
  trial.schedule.run(trial.schedule.now + 1_000, () => true)
  expect(trial.sink.operations.length).toBe(after)
})

test('when it is closed values that live on may vanish at any time, and then nothing more comes', () => {
  const trial = start({keys: {cell: 3}})
  run(trial, 1_000)
  trial.workload.close()
  const {operations} = trial.sink
  const count = operations.length
  expect(operations.some(({kind, end}) => kind === 'expire' && end === Infinity)).toBe(true)
  trial.schedule.run(trial.schedule.now + 3_000, () => true)
  expect(operations.length).toBe(count)
})

test('a moment that has passed has its stamp before any that is given later, be its timer as late as it may', () => {
  let now = 0
  const timers: (() => void)[] = []
  const clock = {now: () => now, wallMs: () => 0, after: (_: number, run: () => void) => void timers.push(run)}
  const recorder = new Recorder(clock, new Sink())
  const marked = recorder.mark(10)
  const before = recorder.stamp()
  now = 11
  const after = recorder.stamp()
  expect(marked()).toBeGreaterThan(before)
  expect(marked()).toBeLessThan(after)
  for (const timer of timers) timer()
  expect(marked()).toBeLessThan(after)
})

test('a wall clock that is set forward ends lives early: the moment is marked by it', () => {
  let wall = 1_000
  const recorder = new Recorder({now: () => 0, wallMs: () => wall, after: () => undefined}, new Sink())
  const marked = recorder.mark(10)
  const before = recorder.stamp()
  expect(marked()).toBe(0)
  wall += 200
  const after = recorder.stamp()
  expect(marked()).toBeGreaterThan(before)
  expect(marked()).toBeLessThan(after)
})

describe('values', () => {
  test('are unique, as long as asked for, and known again', () => {
    const values = new Values(20)
    const names = Array.from({length: 1_000}, () => values.next())
    expect(new Set(names).size).toBe(1_000)
    for (const name of names) {
      expect(values.stored(name).length).toBe(20)
      expect(values.nameOf(values.stored(name))).toBe(name)
    }
  })

  test('that came back damaged are not known', () => {
    const values = new Values(20)
    const stored = values.stored(values.next())
    expect(values.nameOf(stored.slice(0, -1))).not.toBe('v1')
    expect(values.nameOf(`${stored.slice(0, -1)}!`)).not.toBe('v1')
  })
})

test('simulated clusters pass with all kinds, ledger and swap among them', {tags: ['release']}, () => {
  for (const seed of [1, 2, 3]) {
    const {violations, checked} = runSeed(seed, {seconds: 5, kinds: ALL_KINDS})
    expect(violations, `seed ${seed}`).toEqual([])
    expect(checked.operations.ledger).toBeGreaterThan(0)
  }
})
