/** The meter: what clients saw in each second, and when a key was unavailable. */
import {describe, expect, test} from 'vitest'
import {Meter} from '../../../src/verify/chaos/clients/meter.ts'
import type {FaultRecord} from '../../../src/verify/chaos/driver.ts'
import type {Outcome} from '../../../src/verify/workload/types.ts'

describe('the meter', () => {
  const fault: FaultRecord = {kind: 'kill', places: ['n1'], beganMs: 900, endedMs: 1_500, note: '', error: ''}
  const places = [1, 2].map((i) => ({name: `n${i}`, address: {host: 'h', port: i}, state: 'up' as const, pid: i}))
  const meterWith = (...faults: FaultRecord[]): Meter => new Meter({faults, places})
  const end = (meter: Meter, key: string, outcome: Outcome, startMs: number, endMs: number, node = 'h:1'): void =>
    meter.ended({
      kind: 'register',
      key,
      outcome,
      isRead: true,
      span: {start: 1, end: 2, hasFailed: false, startMs, endMs, ...(node && {node})},
    })

  test('counts what ended in each second, with its latencies', () => {
    const meter = meterWith()
    for (let i = 1; i <= 100; i++) end(meter, 'a', 'ok', 0, i)
    end(meter, 'a', 'failed', 0, 500)
    expect(meter.sample(1_000)).toEqual({
      atMs: 1_000,
      ok: 100,
      failed: 1,
      unknown: 0,
      p50Ms: 51,
      p99Ms: 100,
      maxMs: 100,
    })
    expect(meter.sample(2_000)).toMatchObject({ok: 0, maxMs: 0})
  })

  test('an outage goes from the first attempt that failed to the next answer, and names its faults', () => {
    const meter = meterWith(fault)
    end(meter, 'a', 'ok', 0, 1)
    for (let at = 1_000; at < 1_800; at += 100) end(meter, 'a', 'failed', at, at + 1)
    end(meter, 'a', 'ok', 1_850, 1_860)
    expect(meter.outages).toEqual([
      {beganMs: 1_000, endedMs: 1_860, key: 'a', during: ['kill'], attempts: {'refused by n1': 8, 'answered by n1': 1}},
    ])
  })

  test('an answer that took long is an outage as well', () => {
    const meter = meterWith()
    end(meter, 'a', 'ok', 100, 900)
    expect(meter.outages).toEqual([{beganMs: 100, endedMs: 900, key: 'a', during: [], attempts: {'answered by n1': 1}}])
  })

  test('an outage counts its own attempts, by how and where they ended', () => {
    const meter = meterWith()
    end(meter, 'a', 'failed', 0, 1)
    end(meter, 'a', 'unknown', 2_000, 4_000, 'h:2')
    end(meter, 'a', 'failed', 4_000, 4_001, '')
    end(meter, 'a', 'ok', 4_100, 4_101, 'proxy:1')
    end(meter, 'a', 'ok', 9_000, 9_500)
    expect(meter.outages.map(({attempts}) => attempts)).toEqual([
      {'unanswered by n2': 1, 'reached no master': 1, 'answered by proxy:1': 1},
      {'answered by n1': 1},
    ])
  })

  test('a key that nobody tried for long was not away all the time', () => {
    const meter = meterWith()
    end(meter, 'a', 'failed', 1_000, 1_001)
    end(meter, 'a', 'ok', 20_000, 20_001)
    expect(meter.outages).toEqual([])
  })

  test('a key is tried for as long as an attempt waits for its reply', () => {
    const meter = meterWith()
    end(meter, 'a', 'unknown', 1_000, 4_000)
    end(meter, 'b', 'ok', 4_000, 4_001)
    end(meter, 'a', 'ok', 4_100, 4_101)
    expect(meter.outages).toEqual([
      {beganMs: 1_000, endedMs: 4_101, key: 'a', during: [], attempts: {'unanswered by n1': 1, 'answered by n1': 1}},
    ])
  })

  test('when no key answers, that is an outage even if no key is tried twice', () => {
    const meter = meterWith(fault)
    end(meter, 'a', 'ok', 0, 1)
    for (let at = 1_000; at < 9_000; at += 100) end(meter, `key ${at}`, 'failed', at, at + 1)
    end(meter, 'b', 'ok', 9_000, 9_010)
    expect(meter.outages).toEqual([
      {
        beganMs: 1_000,
        endedMs: 9_010,
        key: 'all keys',
        during: ['kill'],
        attempts: {'refused by n1': 80, 'answered by n1': 1},
      },
    ])
  })

  test('forgets keys that clients no longer use', () => {
    const meter = meterWith()
    const heldAfterHour = (hour: number): number => {
      for (let at = hour * 3_600_000; at < (hour + 1) * 3_600_000; at += 1_000) {
        end(meter, `queue ${at}`, 'ok', at, at + 1)
        meter.sample(at + 1_000)
      }
      return meter.held
    }
    expect(heldAfterHour(0)).toBe(heldAfterHour(1))
  })

  test('time in which the clients rest is no outage', () => {
    const meter = meterWith()
    end(meter, 'a', 'ok', 0, 1)
    end(meter, 'b', 'ok', 5_000, 5_001)
    end(meter, 'c', 'failed', 5_010, 5_011)
    end(meter, 'd', 'ok', 9_000, 9_001)
    expect(meter.outages).toEqual([])
  })

  test('of keys that go away together the worst stands for all', () => {
    const meter = meterWith()
    end(meter, 'a', 'ok', 1_000, 1_500)
    end(meter, 'b', 'ok', 1_100, 2_000)
    end(meter, 'c', 'ok', 9_000, 9_500)
    expect(meter.outages.map(({key}) => key)).toEqual(['b', 'c'])
  })

  test('keys that return together are one outage, however late each was first tried', () => {
    const meter = meterWith()
    end(meter, 'a', 'ok', 5_000, 9_000)
    end(meter, 'b', 'ok', 1_000, 9_100)
    end(meter, 'c', 'ok', 3_000, 9_200)
    expect(meter.outages).toEqual([
      {beganMs: 1_000, endedMs: 9_100, key: 'b', during: [], attempts: {'answered by n1': 1}},
    ])
  })
})
