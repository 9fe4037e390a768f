/** The map remembers that clients need a password, and the leader lets in nobody who has none. */
import {expect, test} from 'vitest'
import {LEASE_MS_MAX, PROPOSAL_RETRY_MS} from '../../../../src/constants.ts'
import {LEVEL_OLDEST, makeIncarnation} from '../../../../src/base/feature-level.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {Leader} from '../../../../src/core/cluster/membership/leader.ts'
import {Stalls} from '../../../../src/core/cluster/peer/stalls.ts'
import {NEEDS_PASSWORD, PasswordWish} from '../../../../src/core/cluster/map/password.ts'
import {CLUSTER_ID, makeMember, mustApply, nodeId} from '../make.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'
import type {Raft} from '../../../../src/core/cluster/consensus/raft.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

const WANTED: MapEntry = {type: 'password', isWanted: true}

function member(n: number, life = 1): MemberInfo {
  return {...makeMember(n), incarnation: makeIncarnation(`${n}${life}`.padEnd(16, '0'))}
}

function mapAt(level: number): ClusterMap {
  const map = new ClusterMap()
  mustApply(map, {type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: member(0), level})
  return map
}

test('it is remembered from the second level on, in snapshots too, and forgotten when it is told so', () => {
  const old = mapAt(1)
  expect(old.apply(WANTED).error).toBe('password: this needs feature level 2')
  expect(Object.keys(JSON.parse(old.toSnapshot()) as object)).not.toContain('wantsPassword')
  const map = mapAt(2)
  mustApply(map, WANTED)
  expect(map.apply(WANTED).error).toBe('it is so already')
  expect(ClusterMap.fromSnapshot(map.toSnapshot()).wantsPassword).toBe(true)
  mustApply(map, {type: 'password', isWanted: false})
  expect(ClusterMap.fromSnapshot(map.toSnapshot()).wantsPassword).toBe(false)
})

test('a process without one is refused, member or not; one that is in already stays', () => {
  const map = mapAt(LEVEL_OLDEST)
  mustApply(map, {type: 'joined', member: member(1)}, WANTED)
  const now = 10 * LEASE_MS_MAX
  const raft = {role: 'leader', hasCommittedInTerm: true, commitIndex: 0, lastIndex: 0, quorumAt: now}
  const proposed: MapEntry[] = []
  const leader = new Leader(
    {
      ...{
        raft: raft as unknown as Raft,
        stalls: new Stalls(now),
        memory: {version: 0, budget: () => null},
        selfId: nodeId(0),
        incarnation: '00000001',
        map: () => map,
        unixMs: () => 0,
        wantedLeaseMs: () => LEASE_MS_MAX,
        formerLeader: null,
        packetAt: () => Number.NEGATIVE_INFINITY,
        appliedIndex: () => 0,
      },
      propose: (entry) => void proposed.push(entry),
    },
    0,
  )
  for (const stranger of [member(1, 2), member(2), member(0, 2)])
    expect(leader.join(stranger, now)).toEqual({status: 'refused', reason: NEEDS_PASSWORD})
  expect(leader.join(member(1), now).status).toBe('admitted')
  expect(proposed).toEqual([])
  expect(leader.join(member(2), now, true).status).toBe('wait')
  expect(proposed).toEqual([{type: 'joined', member: member(2)}])
})

test('a node proposes it until the map shows it', () => {
  const wish = new PasswordWish()
  const proposed: MapEntry[] = []
  const tick = (map: ClusterMap, now: number): void => wish.tick(map, now, (entry) => void proposed.push(entry))
  const map = mapAt(2)
  tick(map, 0)
  expect(proposed).toEqual([])
  wish.note(true)
  tick(map, 0)
  tick(map, 1)
  tick(map, PROPOSAL_RETRY_MS)
  expect(proposed).toEqual([WANTED, WANTED])
  mustApply(map, WANTED)
  tick(map, 2 * PROPOSAL_RETRY_MS)
  // Somebody else has none any more: that counts, though this node still has one.
  mustApply(map, {type: 'password', isWanted: false})
  tick(map, 9 * PROPOSAL_RETRY_MS)
  expect(proposed).toHaveLength(2)
})
