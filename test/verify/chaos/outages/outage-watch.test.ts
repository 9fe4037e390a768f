import {expect, test, vi} from 'vitest'
import {OutageWatch} from '../../../../src/verify/chaos/outages/outage-watch.ts'
import {Stalls, TESTER, type Stall} from '../../../../src/verify/chaos/outages/stalls.ts'
import {CALM, killed, NOW_MS, since} from './record.ts'
import type {FaultRecord} from '../../../../src/verify/chaos/driver.ts'
import type {Moment} from '../../../../src/verify/chaos/outages/moments.ts'

const address = {host: '127.0.0.1', port: 1}
const SLOW = {kind: 'wait', commands: ['GET'], text: 'late', addresses: [address], bucket: 7, waitedMs: 2_000} as const

function watchOf(moments: Moment[], periods: Stall[] = [], faults: FaultRecord[] = []): OutageWatch {
  const stalls = {periods, totalMs: 0}
  const driver = {faults, places: [{name: 'n5', address, state: 'up', pid: null} as const], moments, stalls}
  return new OutageWatch(driver, 'cluster', {now: () => NOW_MS, wallMs: () => NOW_MS}, () => undefined)
}

test('unexplained troubles become one incident that shows the record', () => {
  const watch = watchOf([CALM, since(9_000, killed('n1'))])
  watch.complain(SLOW)
  watch.complain(SLOW)
  const detail = '2 unexplained; at 40.00 s, GET for bucket 7 through n5, after 2,000 ms: late (2 times)'
  expect(watch.check()).toMatchObject({result: 'wrong', detail})
  expect(watch.incidents).toMatchObject([{count: 2, time: '1970-01-01T00:00:38.000Z'}])
  expect(watch.incidents[0]!.record.at(-1)).toMatch(/^31.00 s: copies n1 n2; leader n3; .*killed n1$/)
})

test('a fault counts although a client noticed it before the tester recorded it', () => {
  const moments = [CALM]
  const watch = watchOf(moments)
  watch.complain({...SLOW, kind: 'closed', waitedMs: 0})
  watch.advance()
  moments.push(since(10, killed('n1')))
  expect(watch.check()).toMatchObject({result: 'ok', detail: '1 excused: a failover'})
})

const STALLED = [{name: TESTER, beganMs: NOW_MS - 2_000, endedMs: NOW_MS}]

test('a stall excuses a trouble, and hides no violation', () => {
  const watch = watchOf([CALM], STALLED)
  watch.complain(SLOW)
  expect(watch.check()).toMatchObject({result: 'ok', detail: '1 excused: a process on its route got no CPU'})
  watch.complain({...SLOW, waitedMs: 9_000})
  expect(watch.check().result).toBe('wrong')
})

test('a fault does not count if a trouble in its time needs a stall as its excuse', () => {
  const faultUntil = (endedMs: number | null): FaultRecord => ({
    kind: 'move',
    places: [],
    beganMs: 0,
    endedMs,
    note: '',
    error: '',
  })
  const faults = [NOW_MS - 4_001, NOW_MS - 4_000, null].map(faultUntil)
  const watch = watchOf([CALM], STALLED, faults)
  watch.complain(SLOW)
  watch.check()
  expect(faults.map(({isInStall}) => isInStall)).toEqual([undefined, true, true])
})

test('the troubles of one route share one pass over the record, because judging them holds up all links', () => {
  const copiesOf = vi.fn(CALM.copiesOf)
  const watch = watchOf([CALM, since(2_000, {...killed('n1'), copiesOf})])
  for (let i = 0; i < 1_000; i++) watch.complain(SLOW)
  expect(watch.check().detail).toBe('1,000 excused: a failover')
  expect(copiesOf).toHaveBeenCalledOnce()
})

test.each([
  [300, 0, 0],
  [301, 0, 1],
  [50, 0.5, 0],
  [50, 0.51, 1],
])('looks every %i ms at a process that waits for %d of the time find %i stalls', (everyMs, share, count) => {
  const stalls = new Stalls()
  for (let atMs = 0; atMs < 3_000; atMs += everyMs) stalls.look(atMs, new Map([['n1', share * atMs]]))
  expect(stalls.periods).toHaveLength(count)
})

test('stalls name their processes, and time in which several overlap counts once', () => {
  const stalls = new Stalls()
  for (let atMs = 0; atMs <= 3_000; atMs += 50)
    stalls.look(
      atMs,
      new Map([
        ['n1', atMs],
        ['n2', atMs],
        ['n3', 0],
      ]),
    )
  expect(stalls.periods).toEqual(['n1', 'n2'].map((name) => ({name, beganMs: 0, endedMs: 3_000})))
  expect(stalls.totalMs).toBe(3_000)
})
