/** How long the leader waits for a missing copy after all nodes were down. */
import {expect, test} from 'vitest'
import {RETURN_EVERYSEC_MS} from '../../../../src/constants.ts'
import {Recovery} from '../../../../src/core/cluster/recovery/recovery.ts'
import {addCopies, ALL, makeMap, makeMember, mustApply, nodeId} from '../make.ts'
import type {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

const MISSING = 1
const {host, peerHost} = makeMember(MISSING)

/** Node 0 is back with its disk, and the other copy is not. */
function afterOutage(...others: MemberInfo[]): ClusterMap {
  const map = makeMap(2)
  addCopies(map, ALL, MISSING)
  mustApply(map, ...others.map((member) => ({type: 'joined', member}) as const))
  Object.assign(map.members[0]!, {isDown: true, isRecovering: true})
  map.members[MISSING]!.isDown = true
  return map
}

/** Ms until the leader decides. */
function waitMs(map: ClusterMap, ...silent: number[]): number {
  const recovery = new Recovery()
  const isHeard = ({id}: MemberInfo): boolean => ![MISSING, ...silent].map(nodeId).includes(id)
  recovery.note(map.members[0]!.incarnation, [])
  let now = 0
  while (recovery.decide(map, isHeard, now) === null) now += 1_000
  return now
}

test('it waits for a copy that may be newer, also when a node joins at another address', () => {
  expect(waitMs(afterOutage())).toBe(RETURN_EVERYSEC_MS)
  expect(waitMs(afterOutage(makeMember(2)))).toBe(RETURN_EVERYSEC_MS)
})

test('it does not wait when an empty node has started in the place of the missing one', () => {
  expect(waitMs(afterOutage({...makeMember(2), host, peerHost}))).toBe(0)
})

test('a member that is silent, or that has copies of its own, replaces nobody by having the same address', () => {
  const map = afterOutage({...makeMember(2), host, peerHost})
  expect(waitMs(map, 2)).toBe(RETURN_EVERYSEC_MS)
  map.setCopies(0, 2, [2])
  expect(waitMs(map)).toBe(RETURN_EVERYSEC_MS)
})
