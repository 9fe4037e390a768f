/** How a leader changes the length of leases, and how long it waits for those of earlier leaders. */
import {expect, test} from 'vitest'
import {LEVEL_OLDEST} from '../../../../src/base/feature-level.ts'
import {LEASE_MARGIN_MS} from '../../../../src/constants.ts'
import {LONG_LEASE} from '../../../../src/core/cluster/map/replay-rules.ts'
import {Leases} from '../../../../src/core/cluster/membership/leases.ts'
import {makeMap, nodeId} from '../make.ts'
import type {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import type {LeaseTerms} from '../../../../src/core/cluster/map/lease-terms.ts'

function mapWith(lease: LeaseTerms): ClusterMap {
  return Object.assign(makeMap(), {lease, level: LEVEL_OLDEST})
}

/** Each step that a leader takes from `from` to `until`, as `time: grantMs waitMs`. */
function steps(leases: Leases, map: ClusterMap, wantedMs: number, from = 0, until = 3_000): string[] {
  const taken: string[] = []
  for (let now = from; now < until; now++) {
    const terms = leases.nextTerms(map, wantedMs, now)
    if (!terms) continue
    expect(map.apply({type: 'lease', ...terms}).error).toBe(null)
    taken.push(`${now}: ${terms.grantMs} ${terms.waitMs}`)
  }
  return taken
}

test('a lease gets shorter first, and the wait for it one old lease later', () => {
  expect(steps(new Leases(0), mapWith(LONG_LEASE), 300)).toEqual(['0: 300 800', '809: 300 300'])
})

test('the wait gets longer first, and then the lease', () => {
  expect(steps(new Leases(0), mapWith({grantMs: 300, waitMs: 300}), 500)).toEqual(['0: 300 500', '1: 500 500'])
})

test('a new leader, or another change, begins the pause again', () => {
  const map = mapWith(LONG_LEASE)
  const first = new Leases(0)
  expect(steps(first, map, 500, 0, 700)).toEqual(['0: 500 800'])
  expect(steps(first, map, 300, 700, 1_400)).toEqual(['700: 300 800'])
  expect(steps(new Leases(1_400), map, 300, 1_400)).toEqual(['2208: 300 300'])
})

test('the map refuses both steps at once, and a lease that outlasts the wait', () => {
  const map = mapWith({grantMs: 500, waitMs: 500})
  expect(map.apply({type: 'lease', grantMs: 300, waitMs: 300}).error).toMatch(/one after the other/)
  expect(map.apply({type: 'lease', grantMs: 800, waitMs: 500}).error).toMatch(/outlast/)
  expect(map.lease).toEqual({grantMs: 500, waitMs: 500})
})

test('a new leader waits for the longest lease that may run, not for those that it grants', () => {
  const map = mapWith({grantMs: 300, waitMs: 800})
  const end = 1_000 + 800 + LEASE_MARGIN_MS
  expect([end - 1, end].map((now) => new Leases(1_000).hasOutwaitedEarlier(map, now))).toEqual([false, true])
})

test('a short lease does not end a longer one that was granted before', () => {
  const leases = new Leases(0)
  leases.noteGrant(nodeId(1), 800)
  leases.noteGrant(nodeId(1), 350)
  expect([800, 800 + LEASE_MARGIN_MS].map((now) => leases.isRunning(nodeId(1), now))).toEqual([true, false])
})
