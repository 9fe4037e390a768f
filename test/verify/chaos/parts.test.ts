/** The parts of the tester that decide something, one by one: plan, verdict, screen, conclusion, contents. */
import {Chalk} from 'chalk'
import {describe, expect, onTestFinished, test, vi} from 'vitest'
import {NO_TOTALS, sumTotals} from '../../../src/verify/checker/totals.ts'
import {checked} from '../../../src/verify/chaos/run/aftermath.ts'
import {bucketKeys} from '../../../src/verify/chaos/run/writable-buckets.ts'
import {conclusionLines, leftOutLines} from '../../../src/verify/chaos/report/conclusion.ts'
import {differences} from '../../../src/verify/chaos/run/content.ts'
import {allFaults, FAULTS} from '../../../src/verify/chaos/faults.ts'
import {planChaos} from '../../../src/verify/chaos/plan.ts'
import type {ChaosFlags} from '../../../src/verify/chaos/flags.ts'
import {plainLine, Screen, screenLines} from '../../../src/verify/chaos/report/screen.ts'
import {exitCodeOf} from '../../../src/verify/chaos/run/session.ts'
import {judgeRun, type Evidence} from '../../../src/verify/chaos/run/verdict.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {KvError} from '../../../src/errors.ts'
import {keyBucket} from '../../../src/base/crc16.ts'
import type {FaultRecord} from '../../../src/verify/chaos/driver.ts'
import type {RunRecord} from '../../../src/verify/chaos/run-record.ts'
import type {Status} from '../../../src/verify/chaos/run/status.ts'

const PLAIN = new Chalk({level: 0})
const AROUND = {kvVersion: '1'}

const FLAGS: ChaosFlags = {
  nodes: 5,
  replicas: 1,
  'log-node': false,
  keys: '2k',
  clients: 10,
  rate: '1k',
  'value-size': '64',
  faults: 'all',
  every: '10s',
  seed: 7,
  report: 'out',
  driver: 'kv',
  'seed-seconds': 10,
  plants: [],
  'keep-going': false,
  yes: false,
}

describe('a plan', () => {
  const refusal = (flags: Partial<ChaosFlags>): string => {
    try {
      planChaos({...FLAGS, ...flags}, AROUND)
      return ''
    } catch (error) {
      return (error as Error).message
    }
  }

  test('takes hours, minutes and seconds together, and a minute without any', () => {
    expect(planChaos({...FLAGS, hours: '1', minutes: '0.5'}, AROUND).settings.durationMs).toBe(3_630_000)
    expect(planChaos(FLAGS, AROUND).settings.durationMs).toBe(60_000)
    const {settings, command} = planChaos({...FLAGS, work: 'score, Queue'}, AROUND)
    expect(settings.work).toEqual(['queue', 'score'])
    expect(command).toContain("--work 'score, Queue'")
    expect(() => planChaos({...FLAGS, work: 'queues'}, AROUND)).toThrow('There is no workload "queues"')
  })

  test('has subscribers by default or by name, if the tester starts kv processes', () => {
    expect(planChaos(FLAGS, AROUND).settings.hasSubscribers).toBe(true)
    expect(planChaos({...FLAGS, work: 'message'}, AROUND).settings).toMatchObject({
      work: ['register'],
      hasSubscribers: true,
    })
    expect(planChaos({...FLAGS, work: 'queue'}, AROUND).settings.hasSubscribers).toBeUndefined()
    expect(planChaos({...FLAGS, driver: 'sim'}, AROUND).settings.hasSubscribers).toBeUndefined()
    expect(() => planChaos({...FLAGS, driver: 'sim', work: 'message'}, AROUND)).toThrow('--work message is for kv')
  })

  test('takes all faults that the cluster can have: those of a log node only with one', () => {
    const long = {...FLAGS, hours: '1'}
    expect(planChaos(long, AROUND).settings.faults).not.toContain('log-kill')
    expect(planChaos({...long, 'log-node': true}, AROUND).settings.faults).toContain('log-kill')
  })

  test('has as many kinds of faults as there is time for, and says which are left out', () => {
    const kindsIn = (flags: Partial<ChaosFlags>): [number, number] => {
      const {faults, leftOut} = planChaos({...FLAGS, ...flags}, AROUND).settings
      expect(new Set([...faults, ...leftOut]).size).toBe(faults.length + leftOut.length)
      return [faults.length, leftOut.length]
    }
    const [all, none] = kindsIn({minutes: '10'})
    expect(none).toBe(0)
    expect(kindsIn({})).toEqual([6, all - 6])
    expect(kindsIn({seconds: '20'})).toEqual([2, all - 2])
    expect(kindsIn({seconds: '1'})).toEqual([1, all - 1])
    const {settings} = planChaos(FLAGS, AROUND)
    const seconds = /--seconds (\d+)/.exec(leftOutLines(settings).join(' '))![1]!
    expect(kindsIn({seconds})).toEqual([all, 0])
  })

  test('leaves a kind that is to be named out of all', () => {
    const slow = {...FAULTS.slow, isOnlyNamed: true}
    expect(allFaults(false, ['all'])).toContain('slow')
    expect(allFaults(false, ['all'], {...FAULTS, slow})).not.toContain('slow')
    expect(allFaults(false, ['all', 'slow'], {...FAULTS, slow})).toContain('slow')
  })

  test('has all faults that are named, however short the run is', () => {
    const {faults, leftOut} = planChaos({...FLAGS, seconds: '5', faults: 'slow,leave,kill'}, AROUND).settings
    expect([new Set(faults), leftOut]).toEqual([new Set(['kill', 'slow', 'leave']), []])
    expect(leftOutLines({faults, leftOut})).toEqual([])
  })

  test.each(['kill,pause,', ' Kill ,, pause ', 'pause kill'])('reads --faults "%s" as it is meant', (faults) => {
    expect(new Set(planChaos({...FLAGS, faults}, AROUND).settings.faults)).toEqual(new Set(['kill', 'pause']))
  })

  test('draws a seed if none is given, and tells what to type to have it again', () => {
    const {seed: _, ...rest} = FLAGS
    const {settings, command} = planChaos(
      {...rest, faults: 'kill,pause', 'log-node': true},
      {...AROUND, random: () => 0.5},
    )
    expect(settings.seed).toBe(500_000)
    expect(command).toMatch(/ chaos --driver kv --nodes 5 .*--log-node .*--faults kill,pause .*--seed 500000$/)
  })

  test.each<[string, Partial<ChaosFlags>, RegExp]>([
    ['an unknown fault', {faults: 'kil'}, /no fault "kil"/],
    ['no fault named', {faults: ','}, /names no fault/],
    ['too few nodes', {nodes: 2}, /needs at least 3 nodes, and there are 2/],
    ['no replica for faults that lose memory', {replicas: 0, faults: 'kill'}, /replica/],
    ['log faults without a log node', {faults: 'log-kill'}, /log-node/],
    ['--attach without --on-fault', {attach: 'h:1'}, /--attach needs --on-fault/],
    ['--on-fault alone', {'on-fault': 'x'}, /--on-fault is for --attach/],
    ['--password-file alone', {'password-file': 'x'}, /--password-file is for --attach/],
    ['an address that is none', {attach: 'a b', 'on-fault': 'x'}, /not an address/],
    ['--attach and another driver', {attach: 'h:1', 'on-fault': 'x', driver: 'redis'}, /exclude each other/],
    ['--server for kv', {server: 'redis-server'}, /--driver redis/],
    ['--seeds for kv', {seeds: 5}, /--driver sim/],
    ['--seeds with TLS', {seeds: 5, ca: 'ca.pem', cert: 'a.pem', 'cert-key': 'a.key'}, /--driver sim/],
    ['--seeds with --attach', {seeds: 5, attach: '127.0.0.1:1', 'on-fault': 'true'}, /--driver sim/],
    ['a time that is none', {minutes: 'x'}, /--minutes needs a number/],
    ['no time', {seconds: '0'}, /at least one second/],
    ['faults too often', {every: '1ms'}, /--every must be/],
    ['a rate of nothing', {rate: '0'}, /--rate must be/],
    ['plants in Redis', {driver: 'redis', plants: ['x']}, /--plant is for/],
  ])('refuses %s', (_name, flags, text) => {
    expect(refusal(flags)).toMatch(text)
  })

  test('knows the names of planted bugs, and guesses', () => {
    expect(() => planChaos({...FLAGS, plants: ['early-joint']}, AROUND)).toThrow(
      expect.objectContaining({hint: 'Did you mean early-join?'}),
    )
    expect(planChaos({...FLAGS, plants: ['early-join']}, AROUND).settings.plants).toEqual(['early-join'])
  })
})

describe('a verdict', () => {
  const fired: FaultRecord = {kind: 'kill', places: [], beganMs: 0, endedMs: 1, note: '', error: ''}
  const good: Evidence = {
    findings: [],
    checks: [],
    totals: {...NO_TOTALS, ok: 5_000, reads: 100},
    kinds: ['kill'],
    faults: [fired],
    askedCount: 2_000,
    cutShort: '',
  }

  test('is pass if enough happened and nothing was wrong', () => {
    expect(judgeRun(good)).toEqual({verdict: 'pass', reasons: []})
  })

  test.each<[string, Partial<Evidence>]>([
    ['no read', {totals: {...good.totals, reads: 0}}],
    ['few operations', {totals: {...good.totals, ok: 499}}],
    ['less than a quarter of the operations that were asked for', {askedCount: 20_100}],
    ['a fault that only happened in a stall', {faults: [{...fired, isInStall: true}]}],
    ['a silent fault', {kinds: ['kill', 'pause']}],
    ['a fault that did not work', {faults: [{...fired, error: 'no such process'}]}],
    ['a check that could not be made', {checks: [{what: 'copies are equal', result: 'missed', detail: 'no answer'}]}],
    ['cut short', {cutShort: 'it was interrupted'}],
  ])('is void with %s', (_name, change) => {
    expect(judgeRun({...good, ...change}).verdict).toBe('void')
  })

  test('is violation whatever else there is', () => {
    const finding = {rule: 'register', key: 'a', reason: 'stale', operations: []} as const
    expect(judgeRun({...good, totals: NO_TOTALS, findings: [finding]})).toEqual({
      verdict: 'violation',
      reasons: ['a: stale'],
    })
    const check = {what: 'copies are equal', result: 'wrong', detail: 'bucket 3'} as const
    expect(judgeRun({...good, checks: [check]}).verdict).toBe('violation')
  })

  test('has an exit code', () => {
    expect(exitCodeOf({verdict: 'pass'}, false)).toBe(0)
    expect(exitCodeOf({verdict: 'violation'}, true)).toBe(8)
    expect(exitCodeOf({verdict: 'void'}, false)).toBe(3)
    expect(exitCodeOf({verdict: 'void'}, true)).toBe(130)
  })
})

describe('the output for a person', () => {
  const status: Status = {
    phase: 'running',
    nowMs: 65_000,
    phaseBeganMs: 3_000,
    missingFaults: ['move'],
    workedMs: 62_000,
    durationMs: 3_600_000,
    places: [
      {name: 'n1', address: {host: 'h', port: 1}, state: 'up', pid: 1},
      {name: 'n2', address: {host: 'h', port: 2}, state: 'paused', pid: 2},
      {name: 'n3', address: {host: 'h', port: 3}, state: 'off', pid: null},
    ],
    faults: [
      {kind: 'kill', places: ['n1'], beganMs: 1_000, endedMs: 2_000, note: '', error: ''},
      {kind: 'pause', places: ['n2'], beganMs: 60_000, endedMs: null, note: 'n2 for 9 s', error: ''},
    ],
    last: {atMs: 65_000, ok: 1_234, failed: 3, unknown: 1, p50Ms: 0.5, p99Ms: 12, maxMs: 90},
    totals: {...NO_TOTALS, operations: {...NO_TOTALS.operations, register: 100_000}},
    backlog: 40,
    memoryMb: 150,
  }

  test('says why a run goes beyond its time, and how long the final checks have taken', () => {
    expect(plainLine({...status, durationMs: 60_000})).toMatch(/^1:02 of 1:00 running on, to get move without a stall,/)
    expect(plainLine({...status, phase: 'checking', phaseBeganMs: 50_000})).toMatch(/ checking for 0:15,/)
  })

  test('without a terminal: one line with everything', () => {
    expect(plainLine(status)).toBe(
      '1:02 of 1:00:00 running, 1 of 2 nodes up, 1,234 ok/s, p99 12 ms, 100,000 operations checked, 2 faults (now pause n2), 0 violations, 150 MB',
    )
  })

  test('on a terminal: the cluster, faults, rates, latency and violations, none wider than it', () => {
    const lines = screenLines(status, PLAIN, 80)
    expect(lines.join('\n')).toContain('n1 up   n2 paused')
    expect(lines.join('\n')).toContain('pause n2 for 9 s (5 s)')
    expect(lines.join('\n')).toContain('100,000 operations checked, no violations, 40 waiting to be checked')
    for (const line of screenLines(status, PLAIN, 30)) expect(line.length).toBeLessThanOrEqual(30)
  })

  test('on a terminal without a window as on one of 80 columns', () => {
    const written: string[] = []
    const output = {isTTY: true, columns: 0, write: (text: string) => written.push(text)}
    vi.useFakeTimers()
    vi.stubEnv('TERM', 'xterm')
    onTestFinished(() => void vi.useRealTimers().unstubAllEnvs())
    const screen = new Screen(() => status, PLAIN, output)
    screen.start()
    vi.advanceTimersByTime(1_500)
    screen.stop()
    expect(written[0]).toContain('kv chaos  1:02 of 1:00:00  running\n')
  })

  test('at the end: the verdict, why, and how to run it again', () => {
    const record = {
      verdict: 'violation',
      reasons: ['chaos:register:1: stale'],
      totals: status.totals,
      faults: status.faults,
      outages: [{beganMs: 1_000, endedMs: 1_900, key: 'a', during: ['kill']}],
      checks: [{what: 'copies are equal', result: 'ok', detail: '16,384 buckets'}],
      settings: {},
      leftOut: ['leave', 'slow'],
      command: 'kv chaos --seed 7',
    } as unknown as RunRecord
    const jobs = {pushed: 9, taken: 6, excused: 1, lost: 0, doubled: 0}
    const worked = {...record, findings: [], totals: {...record.totals, jobs}}
    const told = conclusionLines(worked, {files: [], trouble: undefined}, PLAIN).join(' ')
    expect(told).toContain('9 jobs were pushed: 6 were taken, 1 went to clients whose answer was lost, 2 stayed')
    const text = conclusionLines(record, {files: ['out/report.html'], trouble: undefined}, PLAIN).join('\n')
    expect(text).toContain('VIOLATION  1 violation in 100,000 checked operations under 2 faults')
    expect(text).toMatch(/kill +1 +0 +900 ms +900 ms/)
    expect(text).toContain('Repeat: kv chaos --seed 7')
    expect(text).toContain('out/report.html')
    expect(text).toContain('Left out, for lack of time: leave, slow.')
  })
})

test.each([
  [new KvError('E_TIMEOUT', 'no answer'), 'missed'],
  [Object.assign(new Error('full'), {code: 'ENOSPC'}), 'missed'],
  [new KvError('E_LOG_DAMAGED', 'a segment is damaged'), 'wrong'],
  [new Error('3 keys differ'), 'wrong'],
])('a look at the end that fails with "%s" is %s', async (error, result) => {
  expect(await checked('all is there', () => Promise.reject(error))).toMatchObject({result, detail: error.message})
})

test('there is a key for each bucket', () => {
  const keys = bucketKeys('p:')
  expect(keys.length).toBe(BUCKET_COUNT)
  keys.forEach((key, bucket) => expect(keyBucket(Buffer.from(key), 0, key.length)).toBe(bucket))
})

test('contents differ where a value does, or is missing', () => {
  const expected = new Map([
    ['a', '1'],
    ['b', '2'],
    ['c', '3'],
  ])
  const found = new Map([
    ['a', '1'],
    ['b', 'x'],
  ])
  expect(differences(expected, found)).toEqual({
    count: 2,
    first: ['b: expected 2, found x', 'c: expected 3, found (nothing)'],
  })
})

test('figures add up', () => {
  const one = {...NO_TOTALS, ok: 2, operations: {...NO_TOTALS.operations, cell: 3}}
  expect(sumTotals(one, one)).toMatchObject({ok: 4, operations: {cell: 6, pair: 0}})
})
