import {expect, test} from 'vitest'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../../src/protocol/kvbatch.ts'
import {ProxyWatch} from '../../../src/verify/chaos/clients/proxy-watch.ts'
import {databaseOf} from '../../../src/verify/workload/databases.ts'
import type {Trouble} from '../../../src/verify/chaos/clients/standalone-watch.ts'
import type {Place} from '../../../src/verify/chaos/driver.ts'
import type {Check} from '../../../src/verify/chaos/run-record.ts'
import type {Moment} from '../../../src/verify/chaos/service.ts'

const NOW_MS = 30_000
const KEY = [...'abcdefgh'].find((key) => databaseOf(key) === 0)!
const NODES = ['n1', 'n2', 'n3', 'n4', 'n5']
const address = {host: '127.0.0.1', port: 1}
const proxies: Place[] = [{name: 'p1', address, state: 'up', pid: null}]
const CALM: Moment = {
  atMs: 0,
  running: NODES,
  stopping: [],
  busy: [],
  full: [],
  throttled: [],
  cut: [],
  voters: NODES,
  copies: new Map([0, 1].map((unit) => [unit, ['n1', 'n2']])),
}

const dead = (...names: string[]): Partial<Moment> => ({running: NODES.filter((name) => !names.includes(name))})
const cutOff = (...names: string[]): Partial<Moment> => ({
  cut: names.flatMap((a) => NODES.filter((b) => !names.includes(b)).map((b) => [a, b] as const)),
})
const since = (agoMs: number, change: Partial<Moment> = {}): Moment => ({...CALM, ...change, atMs: NOW_MS - agoMs})

const UNKNOWN = {kind: 'error', text: `INCR: ${ERR_OUTCOME_UNKNOWN}`, waitedMs: 5_000} as const
const DOWN = {kind: 'error', text: `GET: ${ERR_NO_MASTER}`, waitedMs: 5_000} as const
const LOST_READ = {...UNKNOWN, text: `GET: ${ERR_OUTCOME_UNKNOWN}`, waitedMs: 60} as const
const UNBLOCK = {...UNKNOWN, text: `CLIENT: ${ERR_OUTCOME_UNKNOWN}`, waitedMs: 200} as const
const NO_DISK = {kind: 'error', text: 'SET: MISCONF Errors writing to the AOF file', waitedMs: 1} as const
const CLOSED = {kind: 'closed', text: 'GET: closed', waitedMs: 1} as const
const LATE = {kind: 'late', text: 'GET: no reply', waitedMs: 15_000} as const
const TWO_MASTERS = [since(900, dead('n1')), since(400, {...dead('n1', 'n2'), copies: new Map([[0, ['n2', 'n3']]])})]

type Case = [string, Omit<Trouble, 'address' | 'database'>, Moment[]]

function checkOf(trouble: Case[1], moments: Moment[], ...writtenAgoMs: number[]): Check {
  let nowMs = 0
  const faults = moments.map(
    ({atMs}) => ({kind: 'kill', places: [], beganMs: atMs, endedMs: null, note: '', error: ''}) as const,
  )
  const driver = {faults, places: [], proxies, moments: [CALM, ...moments]}
  const watch = new ProxyWatch(
    driver,
    () => nowMs,
    () => undefined,
  )
  for (const agoMs of writtenAgoMs.length > 0 ? writtenAgoMs : [0]) {
    nowMs = NOW_MS - agoMs
    watch.ended({key: KEY, outcome: 'ok', isRead: false})
  }
  nowMs = NOW_MS
  watch.troubled({...trouble, address, database: 0})
  return watch.checks().at(-1)!
}

test.each<Case>([
  ['an error without a fault', DOWN, []],
  ['an unknown outcome after the death of the master', UNKNOWN, [since(6_000, dead('n1'))]],
  ['a closed connection after the death of the master', CLOSED, [since(10, dead('n1'))]],
  ['a timeout while the master is cut off', LATE, [since(16_000, cutOff('n1'))]],
  ['an error while a minority with one copy is cut off', DOWN, [since(6_000, cutOff('n1', 'n3'))]],
  ['an error right after the majority was lost', DOWN, [since(1_000, dead('n3', 'n4', 'n5'))]],
  ['an error 3 s after the majority came back', DOWN, [since(15_000, dead('n3', 'n4', 'n5')), since(3_000)]],
  ['a timeout after a short outage', LATE, [since(15_000, dead('n1', 'n2')), since(10_000)]],
  ['an error of another kind in an outage', {...DOWN, text: 'GET: KVAGAIN'}, [since(6_000, dead('n1', 'n2'))]],
  [
    'an unknown outcome of a read when one node dies',
    LOST_READ,
    [since(2_000, dead('n4')), since(50, dead('n4', 'n5'))],
  ],
  ['an unknown outcome of a write when two other nodes die', {...UNKNOWN, waitedMs: 60}, [since(50, dead('n4', 'n5'))]],
  ['an unknown outcome of CLIENT UNBLOCK without a fault', UNBLOCK, []],
  ['a full disk while a replica has room', NO_DISK, [since(3_000, {full: ['n1']})]],
  ['an error while the master is throttled', DOWN, [since(6_000, {throttled: ['n1']})]],
  ['an error while the master stops', DOWN, [since(6_000, {stopping: ['n1']})]],
  ['an error while a replica is busy', DOWN, [since(6_000, {...dead('n2'), busy: ['n2']})]],
  ['an error of a request that began after the first of two masters died', {...UNKNOWN, waitedMs: 300}, TWO_MASTERS],
])('a violation: %s', (_, trouble, moments) => {
  const {result, detail} = checkOf(trouble, moments)
  expect(result).toBe('wrong')
  expect(detail).toMatch(/^1 error \(p1 at 30\.0 s, database 0, after .*; none excused$/)
})

test.each<[...Case, string]>([
  ['no majority', UNKNOWN, [since(5_000, dead('n3', 'n4', 'n5'))], '5 s without'],
  ['both copies are cut off', DOWN, [since(5_000, cutOff('n1', 'n2'))], '5 s without'],
  ['the proxy reaches no node', CLOSED, [since(5_000, {cut: NODES.map((name) => ['p1', name])})], '5 s without'],
  ['the last copy stops', DOWN, [since(5_000, {...dead('n2'), stopping: ['n1']})], '5 s without'],
  ['the last copy is throttled', DOWN, [since(5_000, {...dead('n2'), throttled: ['n1']})], '5 s without'],
  ['too few voters can write', DOWN, [since(5_000, {...dead('n4', 'n5'), full: ['n3']})], '5 s without'],
  ['too few voters are free to vote', DOWN, [since(5_000, {...dead('n4', 'n5'), busy: ['n3']})], '5 s without'],
  ['the master is busy', DOWN, [since(5_000, {...dead('n1'), busy: ['n1']})], '5 s without'],
  ['a timeout in a long outage', LATE, [since(15_000, dead('n1', 'n2'))], '5 s without'],
  ['two masters die', {...UNKNOWN, waitedMs: 1_000}, TWO_MASTERS, 'the request outlived two masters'],
  [
    'the master restarts and is then cut off',
    UNKNOWN,
    [since(6_000, dead('n1')), since(3_500), since(2_000, cutOff('n1'))],
    'the request outlived two masters',
  ],
  ['two nodes die under a read', LOST_READ, [since(50, dead('n4', 'n5'))], 'a read outlived two nodes'],
  ['the cluster stops under a read', LOST_READ, [since(600, {stopping: NODES})], 'a read outlived two nodes'],
  ['CLIENT UNBLOCK is in flight at a node that dies', UNBLOCK, [since(100, dead('n4'))], 'an administrative'],
  ['CLIENT UNBLOCK is in flight on a slow link', UNBLOCK, [since(3_000)], 'an administrative'],
  ['the last copy has a full disk', NO_DISK, [since(3_000, {...dead('n2'), full: ['n1']})], 'no copy has room'],
  ['memory is full', {...DOWN, text: 'SET: OOM command not allowed'}, [], 'OOM'],
])('excused: %s', (_, trouble, moments, excuse) => {
  const {result, detail} = checkOf(trouble, moments)
  expect(result).toBe('ok')
  expect(detail).toContain(`1 excused: ${excuse}`)
})

test('a slow recovery is an excuse for 5 s after an outage, and never without one', () => {
  const outage = (endedAgoMs: number): Moment[] => [since(15_000, dead('n3', 'n4', 'n5')), since(endedAgoMs)]
  expect(checkOf(DOWN, outage(4_000), 15_000).result).toBe('ok')
  expect(checkOf(DOWN, outage(6_000), 15_000).result).toBe('wrong')
  expect(checkOf(DOWN, [], 15_000).result).toBe('wrong')
})

test('after all copies were down, the excuse lasts for the election and 10 s more', () => {
  const outage = (endedAgoMs: number): Moment[] => [since(25_000, dead('n1', 'n2')), since(endedAgoMs)]
  expect(checkOf(DOWN, outage(19_000), 25_000).detail).toContain('1 excused: the wait for a newer copy')
  expect(checkOf(DOWN, outage(19_000), 1_000).result).toBe('wrong')
  expect(checkOf(DOWN, outage(21_000), 25_000).result).toBe('wrong')
})

test('a bucket that nobody writes counts as silent', () => {
  const outage = [since(25_000, dead('n1', 'n2')), since(14_000)]
  expect(checkOf({...DOWN, unit: 1}, outage).detail).toContain('1 excused: the wait for a newer copy')
})

test('the wait for a newer copy begins when the first copy has a majority', () => {
  const outage = [since(28_000, dead(...NODES)), since(26_000, dead('n1', 'n3', 'n4', 'n5')), since(19_000, dead('n1'))]
  expect(checkOf(DOWN, outage, 29_000).detail).toContain('1 excused: the wait for a newer copy')
  expect(checkOf(DOWN, outage.slice(1), 29_000).result).toBe('wrong')
})

test('a request that has waited through that outage is excused although others have just been served', () => {
  const outage = [since(25_000, dead('n1', 'n2')), since(14_000)]
  expect(checkOf(DOWN, outage, 25_000, 1_000).result).toBe('ok')
  expect(checkOf(DOWN, outage, 25_000, 3_000, 1_500, 0).result).toBe('wrong')
})
