/**
 * Whole runs of the tester on a cluster that is only pretended: what is right passes, what is wrong is found, and what
 * proves nothing is void.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {startClock} from '../../../src/verify/chaos/clock.ts'
import {Events} from '../../../src/verify/chaos/events.ts'
import {KvError} from '../../../src/errors.ts'
import {CHAOS_FAULT_STUCK_MS} from '../../../src/verify/chaos/limits.ts'
import {ChaosRun, CHECKER_BEHIND_MAX} from '../../../src/verify/chaos/run/run.ts'
import {sleep} from '../../support/wait.ts'
import {FakeDriver} from './fake-driver.ts'
import {LocalJudge} from './local-judge.ts'
import type {Check, RunRecord} from '../../../src/verify/chaos/run-record.ts'
import type {Settings} from '../../../src/verify/chaos/settings.ts'

const SETTINGS: Settings = {
  nodes: 3,
  replicas: 0,
  hasLogNode: false,
  // So many that writing them first and reading them at the end is enough for a verdict, however little a busy machine
  // lets its clients do between.
  keys: 1_000,
  clients: 10,
  rate: 600,
  valueBytes: 32,
  durationMs: 2_200,
  everyMs: 1_000,
  faults: ['kill', 'pause'],
  leftOut: [],
  seed: 3,
  plants: [],
  keepsGoing: false,
  prefix: 'chaos:',
}

/** So few, and so many lost writes, that a wrong answer is seen early in a run, however busy the machine. */
const FEW_KEYS = 60
const LOSE_EVERY = 4

interface Trial {
  readonly settings?: Partial<Settings>
  /** Before it starts. */
  readonly prepare?: (driver: FakeDriver) => void
  /** As soon as clients work. */
  readonly meddle?: (driver: FakeDriver, judge: LocalJudge, abort: AbortController) => void
  /** What else is looked at at the end. */
  readonly checks?: (abort: AbortController) => Promise<readonly Check[]>
  readonly patienceMs?: number
}

async function runTrial({
  settings,
  prepare,
  meddle,
  checks,
  patienceMs,
}: Trial): Promise<{record: RunRecord; calls: readonly string[]}> {
  const clock = startClock()
  const driver = new FakeDriver(clock)
  prepare?.(driver)
  const abort = new AbortController()
  let judge: LocalJudge | undefined
  const run = new ChaosRun({
    driver,
    settings: {...SETTINGS, ...settings},
    clock,
    events: new Events(clock),
    signal: abort.signal,
    makeJudge: (events) => (judge = new LocalJudge(events)),
    ...(patienceMs !== undefined && {patienceMs}),
    ...(checks && {checks: () => checks(abort)}),
    about: {kvVersion: '0', machine: 'a test', command: 'kv chaos', startedAt: ''},
  })
  const looking = setInterval(() => {
    if (run.status.phase !== 'running') return
    clearInterval(looking)
    meddle?.(driver, judge!, abort)
  }, 5)
  try {
    return {record: await run.run(), calls: [...driver.calls]}
  } finally {
    clearInterval(looking)
    await driver.end()
  }
}

describe.concurrent('a run', () => {
  test('of a cluster that is right passes, faults and all', async () => {
    const {record, calls} = await runTrial({})
    expect(record.reasons).toEqual([])
    expect(record.verdict).toBe('pass')
    expect(new Set(record.faults.map(({kind}) => kind))).toEqual(new Set(['kill', 'pause']))
    for (const rule of ['register', 'ledger', 'cell', 'counter', 'pair'] as const)
      expect(record.totals.operations[rule], rule).toBeGreaterThan(0)
    expect(record.totals.reads).toBeGreaterThan(100)
    expect(record.samples.length).toBeGreaterThan(1)
    expect(record.checks.map(({result}) => result)).not.toContain('wrong')
    expect(calls).toEqual(['start', 'heal'])
  })

  test('finds writes that were acknowledged and lost, and keeps what shows it', async () => {
    const meddle: Trial['meddle'] = ({cluster}) => (cluster.switches.loseEvery = LOSE_EVERY)
    // The finding ends it. One that comes only after a run's time is over finds the cluster healed.
    const {record, calls} = await runTrial({settings: {keys: FEW_KEYS, durationMs: 30_000}, meddle})
    expect(record.verdict).toBe('violation')
    expect(record.findings[0]!.operations.length).toBeGreaterThan(1)
    expect(calls).toEqual(['start', 'freeze'])
    expect(record.evidence).toMatchObject({cluster: {nodes: 3}})
    const {values} = record.evidence as {values: Record<string, Record<string, string>>}
    expect(Object.keys(Object.values(values)[0]!)).toEqual(['n1', 'n2', 'n3'])
  })

  test('goes on after a wrong answer if it is told to, and counts to the end', async () => {
    const meddle: Trial['meddle'] = ({cluster}) => (cluster.switches.loseEvery = LOSE_EVERY)
    const {record, calls} = await runTrial({settings: {keepsGoing: true, faults: [], keys: FEW_KEYS}, meddle})
    expect(record.verdict).toBe('violation')
    expect(record.findings.length).toBeGreaterThan(1)
    expect(record.totals.findings).toBe(record.findings.length)
    expect(record.checks.map(({what}) => what)).toContain('every key can be read at the end')
    expect(calls).toEqual(['start', 'heal'])
  })

  test('ends as soon as a process has ended by itself, unless it is told to go on', async () => {
    const meddle: Trial['meddle'] = ({crashes}) => crashes.push('n1 ended with exit code 1 unexpectedly')
    const [ended, continued] = await Promise.all([
      runTrial({settings: {durationMs: 30_000}, meddle}),
      runTrial({settings: {keepsGoing: true}, meddle}),
    ])
    for (const {record} of [ended, continued])
      expect(record).toMatchObject({verdict: 'violation', reasons: [expect.stringContaining('n1 ended')]})
    expect(ended.record.checks.map(({what}) => what)).not.toContain('every key can be read at the end')
    expect(continued.record.checks.map(({what}) => what)).toContain('every key can be read at the end')
  })

  test('finds stale reads', async () => {
    const {record} = await runTrial({meddle: ({cluster}) => (cluster.switches.staleEvery = 50)})
    expect(record.verdict).toBe('violation')
  })

  test('is void if a fault never came about', async () => {
    const {record} = await runTrial({prepare: (driver) => (driver.forbidden = ['pause']), patienceMs: 15_000})
    expect(record).toMatchObject({verdict: 'void', reasons: ['these faults never took place: pause']})
  })

  test('ends, and is void, when a fault is stuck', async () => {
    const stuck = {kind: 'stop-all', places: ['n1', 'n2'], note: '', endedMs: null, error: ''} as const
    const meddle: Trial['meddle'] = ({faults}) => faults.push({...stuck, beganMs: -CHAOS_FAULT_STUCK_MS})
    const {record} = await runTrial({settings: {durationMs: 30_000}, meddle})
    expect(record.verdict).toBe('void')
    expect(record.reasons[0]).toBe('the fault stop-all at n1, n2 has not ended after 10 minutes')
  })

  test('goes on beyond its time until each fault has come', async () => {
    const {record} = await runTrial({
      prepare: (driver) => (driver.forbidden = ['pause']),
      meddle: (driver) => void setTimeout(() => (driver.forbidden = []), 2 * SETTINGS.durationMs),
    })
    expect(record.verdict, record.reasons.join()).toBe('pass')
    expect(record.events.map(({text}) => text)).toContain('time is up, but the run waits for these faults: pause')
  })

  test('is void if hardly anything was answered', async () => {
    const {record} = await runTrial({settings: {rate: 20, durationMs: 1_200, faults: [], keys: 20}})
    expect(record.verdict).toBe('void')
    expect(record.reasons[0]).toMatch(/^only \d+ operations were answered/)
  })

  test('is void if the checker dies, and heals all the same', async () => {
    const {record, calls} = await runTrial({meddle: (_, judge) => judge.die()})
    expect(record.verdict).toBe('void')
    expect(record.reasons[0]).toBe('the checker died: out of memory')
    expect(calls).toEqual(['start', 'heal'])
  })

  test('lets its clients wait while the checker is behind', async () => {
    const {record} = await runTrial({
      settings: {faults: []},
      meddle: (_, judge) => {
        judge.behind = CHECKER_BEHIND_MAX + 1
        setTimeout(() => (judge.behind = 0), 500)
      },
    })
    expect(record.events.filter(({text}) => text.includes('the checker is behind'))).toHaveLength(1)
    expect(record.verdict, record.reasons.join()).toBe('pass')
  })

  test('lets its clients rest as long as the driver wants it', async () => {
    const {record} = await runTrial({
      settings: {faults: [], durationMs: 4_000},
      meddle: (driver) => {
        driver.isResting = true
        setTimeout(() => (driver.isResting = false), 2_500)
      },
    })
    expect(record.samples.map(({ok}) => ok)).toContain(0)
    expect(record.verdict, record.reasons.join()).toBe('pass')
  })

  test('that is interrupted heals, and says so', async () => {
    const {record, calls} = await runTrial({meddle: (_driver, _judge, abort) => abort.abort()})
    expect(record.verdict).toBe('void')
    expect(record.reasons[0]).toMatch(/interrupted/)
    expect(calls).toEqual(['start', 'heal'])
  })

  test('that is interrupted while it looks at the end finds nothing wrong by that', async () => {
    const checks: Trial['checks'] = async (abort) => {
      abort.abort()
      await sleep(10)
      return [{what: 'the last node has the same data', result: 'wrong', detail: 'it was interrupted'}]
    }
    const {record} = await runTrial({settings: {faults: []}, checks})
    expect(record.verdict, record.reasons.join()).toBe('void')
  })

  test('finds copies that differ', async () => {
    const copy = {bucket: 7, epoch: 1, seq: 2}
    const copies = [
      {...copy, place: 'n1', hash: 'a'},
      {...copy, place: 'n2', hash: 'b'},
    ]
    const {record} = await runTrial({settings: {faults: []}, prepare: (driver) => (driver.copies = copies)})
    expect(record.verdict).toBe('violation')
    expect(record.reasons.join()).toContain('bucket 7: n1 1.2 a, n2 1.2 b')
  })

  test('is void if the cluster does not come up', async () => {
    const prepare = (driver: FakeDriver): void => {
      driver.start = () => Promise.reject(new KvError('E_TIMEOUT', 'n1 was not ready'))
    }
    const {record} = await runTrial({prepare})
    expect(record).toMatchObject({
      verdict: 'void',
      reasons: expect.arrayContaining([expect.stringMatching(/not come up: n1/)]),
    })
  })

  test('does not wait for ever for a fault that does not end', async () => {
    const prepare = (driver: FakeDriver): void => {
      driver.heal = () => new Promise(() => undefined)
    }
    const {record} = await runTrial({settings: {faults: []}, prepare, patienceMs: 200})
    expect(record).toMatchObject({
      verdict: 'void',
      reasons: [expect.stringMatching(/the tester can end all faults/)],
    })
  })

  test('does not wait for ever for a checker that does not end', async () => {
    const meddle: Trial['meddle'] = (_, judge) => (judge.finish = () => new Promise(() => undefined))
    const {record} = await runTrial({settings: {faults: []}, meddle, patienceMs: 200})
    expect(record).toMatchObject({verdict: 'void', reasons: ['the checker had not finished 0.2 s after the end']})
  })

  test('is void if the end cannot be looked at', async () => {
    const prepare = (driver: FakeDriver): void => {
      driver.hashes = () => Promise.reject(new Error('no node answers'))
    }
    const {record} = await runTrial({settings: {faults: []}, prepare})
    expect(record).toMatchObject({
      verdict: 'void',
      reasons: ['the final checks could not finish: no node answers'],
    })
  })
})
