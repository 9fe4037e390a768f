/** Who should vote: members of different zones, as far as there are any. */
import {expect, test} from 'vitest'
import {VOTERS_MAX} from '../../../../src/constants.ts'
import {wantedVoters} from '../../../../src/core/cluster/membership/voters.ts'
import {seededRandom} from '../../../support/random.ts'
import {down, makeMap, makeMember, mustApply, nodeId} from '../make.ts'
import type {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'

/** Nodes 0..n, each in the zone that its letter names. */
function makeZoned(zones: string): ClusterMap {
  const map = makeMap(zones.length)
  Array.from(zones, (zone, n) => (map.members[n] = {...map.members[n]!, zone}))
  return map
}

const wanted = (map: ClusterMap, ...voters: readonly number[]): number[] =>
  wantedVoters(map, voters.map(nodeId)).map((id) => Number.parseInt(id, 16))

test.each([
  // One of each zone before the second of any.
  ['aaaabc', [0, 4, 5]],
  ['aabbcc', [0, 2, 4, 1, 3]],
  ['aaabbbc', [0, 3, 6, 1, 4]],
  // With two zones one has the majority, whatever is done.
  ['aabb', [0, 2, 1]],
  ['aaaaaa', [0, 1, 2, 3, 4]],
])('of nodes in the zones %s', (zones, voters) => {
  expect(wanted(makeZoned(zones))).toEqual(voters)
})

test('present voters stay if they are as good', () => {
  expect(wanted(makeZoned('aabbcc'), 1, 3, 5).slice(0, 3)).toEqual([1, 3, 5])
  expect(wanted(makeZoned('abcdef'), 1, 2, 3, 4, 5)).toEqual([1, 2, 3, 4, 5])
})

test('a voter that is down is kept to make an odd number', () => {
  const map = makeZoned('aabb')
  mustApply(map, down(3))
  expect(wanted(map, 0, 2, 3).toSorted()).toEqual([0, 1, 2])
  mustApply(map, {type: 'joined', member: makeMember(4)})
  expect(wanted(map, 0, 2, 3)).toContain(3)
})

test('the voters stay while every member is down, as after a restart of all nodes', () => {
  const map = makeZoned('aaa')
  for (const n of [0, 1, 2]) mustApply(map, down(n))
  expect(wanted(map, 0, 1, 2)).toEqual([0, 1, 2])
})

test('one change after the other leads to an end, wherever it begins', () => {
  const random = seededRandom(1)
  for (let i = 0; i < 200; i++) {
    const map = makeZoned(Array.from({length: 1 + random.below(10)}, () => 'abcd'[random.below(4)]!).join(''))
    let voters = map.members.flatMap((member) => (random.chance(0.5) ? [member!.id] : []))
    let changes = 0
    for (; changes < 30; changes++) {
      const next = wantedVoters(map, voters)
      expect(next.length % 2).toBe(1)
      expect(next.length).toBeLessThanOrEqual(VOTERS_MAX)
      const added = next.find((id) => !voters.includes(id))
      const surplus = voters.find((id) => !next.includes(id))
      if (added === undefined && surplus === undefined) break
      voters = added === undefined ? voters.filter((id) => id !== surplus) : [...voters, added]
    }
    expect(changes).toBeLessThan(20)
  }
})
