/** To whom the leader grants leases: not to those whose buckets are being given to others. */
import {expect, test} from 'vitest'
import {FEATURE_LEVEL, LEVEL_OLDEST, makeIncarnation} from '../../../../src/base/feature-level.ts'
import {FAILURE_TIMEOUT_MS, LEASE_MS_DEFAULT, LEASE_MS_MAX, BUSY_MS_MAX} from '../../../../src/constants.ts'
import {Leader} from '../../../../src/core/cluster/membership/leader.ts'
import {Stalls} from '../../../../src/core/cluster/peer/stalls.ts'
import {down, incarnation, leaving, makeMap, makeMember, mustApply, nodeId, up} from '../make.ts'
import type {MapEntry} from '../../../../src/core/cluster/map/entry.ts'
import type {RaftConfig} from '../../../../src/core/cluster/consensus/types.ts'
import type {Raft} from '../../../../src/core/cluster/consensus/raft.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

const OF_MEMBERS: ReadonlySet<MapEntry['type']> = new Set(['down', 'up', 'joined', 'returned', 'level'])

/** A leader of three nodes, long enough in office; what it proposes is applied when the test says so. */
class Office {
  readonly map = Object.assign(makeMap(1), {level: LEVEL_OLDEST})
  readonly log: MapEntry[] = []
  config: RaftConfig = {voters: [0, 1, 2].map(nodeId), learners: []}
  /** The nodes whose process in the map is not their first. */
  readonly starts = new Map<number, number>()
  applied = 0
  now = 10 * LEASE_MS_MAX
  readonly stalls = new Stalls(this.now)
  readonly leader: Leader

  constructor(members: readonly MemberInfo[] = [0, 1, 2].map((n) => makeMember(n))) {
    for (const member of members.slice(1)) mustApply(this.map, {type: 'joined', member})
    const raft = {role: 'leader', hasCommittedInTerm: true, commitIndex: 0, lastIndex: 0, quorumAt: this.now}
    Object.defineProperty(raft, 'lastIndex', {get: () => this.log.length})
    Object.defineProperty(raft, 'quorumAt', {get: () => this.now})
    Object.defineProperty(raft, 'config', {get: () => this.config})
    Object.assign(raft, {lastHeardAt: () => 0, isUnreached: () => false, isBehind: () => false})
    const context = {
      raft: raft as unknown as Raft,
      stalls: this.stalls,
      memory: {version: 0, budget: () => null},
      selfId: nodeId(0),
      incarnation: incarnation(1),
      map: () => this.map,
      unixMs: () => 0,
      wantedLeaseMs: () => LEASE_MS_MAX,
      formerLeader: null,
      packetAt: () => Number.NEGATIVE_INFINITY,
      appliedIndex: () => this.applied,
      // The planner's orders are not what this is about.
      propose: (entry: MapEntry) => void (OF_MEMBERS.has(entry.type) && this.log.push(entry)),
    }
    this.leader = new Leader(context, 0)
  }

  applyAll(): void {
    mustApply(this.map, ...this.log.slice(this.applied))
    this.applied = this.log.length
  }

  lease(n: number, start = this.starts.get(n) ?? 1): number {
    return this.leader.grant(nodeId(n), incarnation(start), this.now).durationMs
  }

  /** Leases are short, and both followers have just renewed theirs. */
  shorten(): this {
    this.map.lease = {grantMs: LEASE_MS_DEFAULT, waitMs: LEASE_MS_DEFAULT}
    for (const n of [1, 2]) expect(this.lease(n)).toBe(LEASE_MS_DEFAULT)
    return this
  }

  /** Time passes, and these nodes renew their leases. */
  pass(ms: number, ...heard: readonly number[]): void {
    for (const until = this.now + ms; this.now < until;) {
      this.now += 10
      for (const n of heard) this.lease(n)
      this.stalls.tick(this.now)
      this.leader.tick(this.now)
    }
  }

  /** Node 1 is heard of, node 2 is not, until it is down. */
  silence(): void {
    const until = this.now + 3 * LEASE_MS_MAX
    while (this.log.length === 0 && this.now < until) {
      this.now += LEASE_MS_MAX / 8
      this.lease(1)
      this.stalls.tick(this.now)
      this.leader.tick(this.now)
    }
    expect(this.log).toEqual([down(2)])
  }
}

test('a member that is up has a lease', () => {
  expect(new Office().lease(1)).toBe(LEASE_MS_MAX)
})

test('below level 9 the leader raises the level once, and until then grants no lease and admits no node', () => {
  const office = new Office()
  office.map.level = LEVEL_OLDEST - 1
  office.pass(2 * FAILURE_TIMEOUT_MS)
  expect([office.lease(1), office.leader.join(makeMember(3), office.now).status]).toEqual([0, 'wait'])
  expect(office.log).toEqual([{type: 'level', level: FEATURE_LEVEL, isOffline: true}])
  office.applyAll()
  expect(office.lease(1)).toBe(LEASE_MS_MAX)
})

test('a member that is down gets no lease until the cluster agrees that it is up', () => {
  const office = new Office()
  office.silence()
  office.applyAll()
  expect(office.lease(2)).toBe(0)
  office.leader.tick(office.now)
  expect(office.log.at(-1)).toEqual(up(2))
  expect(office.lease(2)).toBe(0)
  office.applyAll()
  expect(office.lease(2)).toBe(LEASE_MS_MAX)
})

test('a busy member is declared down 10 s later than a silent one', () => {
  const office = new Office()
  office.lease(2)
  const since = office.now
  while (office.log.length === 0 && office.now < since + 2 * BUSY_MS_MAX) {
    office.now += LEASE_MS_MAX / 8
    office.lease(1)
    office.stalls.noticed(office.map, nodeId(2), incarnation(1), office.now)
    office.stalls.tick(office.now)
    office.leader.tick(office.now)
  }
  expect(office.log).toEqual([down(2)])
  expect(office.now - since).toBe(BUSY_MS_MAX + LEASE_MS_MAX + LEASE_MS_MAX / 8)
})

test('a member gets no lease once it is proposed as down', () => {
  const office = new Office()
  expect(office.lease(2)).toBe(LEASE_MS_MAX)
  office.silence()
  expect(office.lease(2)).toBe(0)
  expect(office.lease(1)).toBe(LEASE_MS_MAX)
})

test('the old process of a node that asks to be let in again has none from then on', () => {
  const office = new Office()
  expect(office.leader.join(makeMember(1, 2), office.now).status).toBe('wait')
  expect(office.lease(1)).toBe(0)
  office.applyAll()
  expect(office.lease(1)).toBe(0)
  expect(office.lease(1, 2)).toBe(LEASE_MS_MAX)
})

test('a node that is killed and started again and again, each time before it is missed, is let in each time', () => {
  const office = new Office()
  for (let start = 2; start < 6; start++) {
    // Its last process was heard of until a moment ago.
    const until = office.now + 3 * LEASE_MS_MAX
    for (; office.now < until; office.now += LEASE_MS_MAX / 8) office.lease(1, start - 1)
    const verdicts: string[] = []
    for (; !office.map.members.some((member) => member?.incarnation === incarnation(start)); office.applyAll()) {
      verdicts.push(office.leader.join(makeMember(1, start), office.now).status)
      office.now += LEASE_MS_MAX / 4
      expect(verdicts.length).toBeLessThan(10)
    }
    expect(new Set(verdicts)).toEqual(new Set(['wait']))
  }
})

test('a node id that is heard of all the time, though another process asks to be let in as it, runs twice', () => {
  const office = new Office()
  let status = ''
  for (let i = 0; i < 30 && status !== 'refused'; i++) {
    office.lease(1)
    status = office.leader.join(makeMember(1, 2), office.now).status
    office.now += LEASE_MS_MAX / 8
  }
  expect(status).toBe('refused')
})

/** What the leader, node 0, would make of these voters, all of whom it has just heard of. */
function nextVoters(office: Office, ...voters: readonly number[]): string[] | undefined {
  office.config = {voters: voters.map(nodeId), learners: []}
  for (const member of office.map.members) if (member) office.leader.grant(member.id, member.incarnation, office.now)
  return office.leader.nextConfig(office.now)?.voters.toSorted()
}

test('of a data node and a data log the data node votes', () => {
  const office = new Office([makeMember(0), {...makeMember(1, 1, true), log: 'async'}, makeMember(2)])
  mustApply(office.map, {type: 'removed', node: nodeId(2)})
  expect(nextVoters(office, 1)).toEqual([0, 1].map(nodeId))
  expect(nextVoters(office, 0, 1)).toEqual([nodeId(0)])
})

test('when all stop at once the data log loses its vote first: it is gone without a word', () => {
  const office = new Office([makeMember(0), makeMember(1), {...makeMember(2, 1, true), log: 'async'}])
  mustApply(office.map, leaving(0), leaving(1))
  expect(nextVoters(office, 0, 1, 2)).toEqual([0, 1].map(nodeId))
  expect(nextVoters(office, 0, 1)).toEqual([nodeId(0)])
})

test('a leader whose machine slept grants nothing before a majority has answered it again', () => {
  const office = new Office()
  expect(office.lease(1)).toBeGreaterThan(0)
  office.leader.slept(office.now)
  expect(office.lease(1)).toBe(0)
  office.now += 1
  expect(office.lease(1)).toBeGreaterThan(0)
})

/** Node 1 is the only member with this incarnation. */
function shortOffice(): Office {
  const office = new Office([makeMember(0), makeMember(1, 7), makeMember(2)])
  office.starts.set(1, 7)
  return office.shorten()
}

test('a member whose port refuses is down when its lease has ended, once, and stays down', () => {
  const office = shortOffice()
  office.stalls.refused(incarnation(7), office.now)
  office.pass(LEASE_MS_DEFAULT, 2)
  expect(office.log).toEqual([])
  office.pass(50, 2)
  office.applyAll()
  office.pass(LEASE_MS_MAX, 2)
  expect(office.log).toEqual([down(1, 7)])
})

test('a member with a short lease that is only silent is down after the failure timeout', () => {
  const office = shortOffice()
  office.pass(FAILURE_TIMEOUT_MS, 2)
  expect(office.log).toEqual([])
  office.pass(10, 2)
  expect(office.log).toEqual([down(1, 7)])
})

test('a refusal waits for every other member to be heard', () => {
  const office = shortOffice()
  office.stalls.refused(incarnation(7), office.now)
  office.pass(100, 2)
  office.pass(LEASE_MS_DEFAULT)
  expect(office.log).toEqual([])
  office.pass(10, 2)
  expect(office.log).toEqual([down(1, 7)])
})

test.each(['connection', 'notice'])('a %s of the process outweighs a refusal', (sign) => {
  const office = shortOffice()
  office.stalls.refused(incarnation(7), office.now)
  if (sign === 'connection') office.stalls.connected(incarnation(7))
  else office.stalls.noticed(office.map, nodeId(1), incarnation(7), office.now)
  office.pass(FAILURE_TIMEOUT_MS, 2)
  expect(office.log).toEqual([])
})

test('a node that is back with its disk as its short lease ends waits for every other member to be heard', () => {
  const office = shortOffice()
  const next = {...makeMember(1), incarnation: makeIncarnation('2'.repeat(16))}
  const join = (): string => office.leader.join(next, office.now, false, {lives: [incarnation(7)], whole: ''}).reason
  office.pass(100, 2)
  office.pass(LEASE_MS_DEFAULT - 90)
  expect(join()).toBe('others may be dead')
  office.pass(10, 2)
  expect(join()).toBe('being agreed on')
})
