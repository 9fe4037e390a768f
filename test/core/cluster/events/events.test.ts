/** The cluster's history without sockets: one node that leads, and a Raft log that commits at once. */
import {expect, test} from 'vitest'
import {makeIncarnation} from '../../../../src/base/feature-level.ts'
import {eventLine} from '../../../../src/base/monitoring/cluster-event.ts'
import {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'
import {parseEntry, type MapEntry} from '../../../../src/core/cluster/map/entry.ts'
import {Events} from '../../../../src/core/cluster/events/events.ts'
import {KIND_BYTES_MAX} from '../../../../src/core/cluster/map/history.ts'
import {WAITING_PER_KIND_MAX} from '../../../../src/core/cluster/events/report-queue.ts'
import {ALL, CLUSTER_ID, completions, makeMember, nodeId} from '../make.ts'
import type {EventKind, HistoryEvent, TimedEvent} from '../../../../src/base/monitoring/cluster-event.ts'
import type {MemberInfo} from '../../../../src/core/cluster/map/member.ts'

const START = 1_800_000_000_000

function member(n: number, start = 1): MemberInfo {
  return {...makeMember(n), incarnation: makeIncarnation(`${n}${start}`.padStart(16, '0'))}
}

class Leader {
  readonly self = member(0)
  readonly raft = {role: 'leader', term: 1, leader: nodeId(0)}
  readonly connected = new Map<string, MemberInfo>()
  readonly links = {connectedTo: (id: string) => this.connected.get(id) ?? null}
  readonly disk = {problem: ''}
  readonly effects = {time: START}
  readonly events = new Events({cluster: this, effects: this.effects, diskProblem: ''}, START)
  readonly announced: TimedEvent[] = []
  readonly log: string[] = []
  map = new ClusterMap()
  now = 0
  losesProposals = false

  /** Three nodes. Node 1 is master of 100 buckets, and node 0 has a copy of the first `copied` of them. */
  constructor(level = 9, copied = 100) {
    this.events.onEvent = (event) => this.announced.push(event)
    this.propose({type: 'genesis', clusterId: CLUSTER_ID, replicas: 1, member: this.self, level, buckets: '0-99'})
    for (const n of [1, 2]) this.propose({type: 'joined', member: member(n)})
    for (const type of ['assign', 'target'] as const) this.carryOut({type, node: nodeId(1), buckets: ALL})
    for (let bucket = copied; bucket < 100; bucket++) this.propose(this.#takeOut(bucket))
    this.propose({type: 'balanced', revision: this.map.revision})
    this.pass(2_000)
    this.events.heard(nodeId(1), member(1).incarnation)
  }

  get isAdmitted(): boolean {
    return this.map.member(this.self.id)?.incarnation === this.self.incarnation
  }

  propose(entry: MapEntry, by?: string): void {
    const text = JSON.stringify(this.events.stamped(this.events.signed(entry, by)))
    if (this.losesProposals) return
    this.log.push(text)
    this.events.apply(this.map, parseEntry(text)!)
  }

  carryOut(order: MapEntry, by?: string): void {
    this.propose(order, by)
    this.pass(50)
    for (const entry of completions(this.map)) this.propose(entry)
  }

  pass(ms: number): void {
    this.now += ms
    this.effects.time += ms
    this.events.tick()
  }

  /** What the history gains by `act`. */
  gain(act: () => void): readonly HistoryEvent[] {
    const {lastId} = this.map.history
    act()
    return this.map.history.after(lastId)
  }

  kept(kind: EventKind): HistoryEvent[] {
    return this.map.history.after(0).filter((event) => event.kind === kind)
  }

  #takeOut(bucket: number): MapEntry {
    const groups = [{epoch: 2, buckets: String(bucket)}]
    return {type: 'out-of-sync', from: nodeId(1), incarnation: member(1).incarnation, groups, remove: nodeId(0)}
  }
}

const DOWN: MapEntry = {type: 'down', node: nodeId(1), incarnation: member(1).incarnation}
const OF_NODE = {node: '10.0.0.1:7000', nodeId: nodeId(1)}

test.each([
  ['disconnected', null],
  ['silent', member(1)],
  ['restarted', member(1, 2)],
])('a failover is one event, with its buckets, its duration and the cause %s', (cause, peer) => {
  const leader = new Leader()
  if (peer) leader.connected.set(nodeId(1), peer)
  leader.pass(830)
  const common = {...OF_NODE, cause, durationMs: 830, time: leader.effects.time}
  const text = '100 buckets failed over from 10.0.0.1:7000 to 10.0.0.0:7000 after 830 ms'
  expect(leader.gain(() => [DOWN, DOWN].forEach((entry) => leader.propose(entry)))).toMatchObject([
    {kind: 'node-down', ...common},
    {kind: 'failover', ...common, bucketCount: 100, buckets: '0-99', text},
  ])
  leader.pass(5_000)
  expect(leader.gain(() => leader.propose({...DOWN, type: 'up'}))).toMatchObject([
    {kind: 'node-returned', ...OF_NODE, cause: 'reconnected', durationMs: 5_830},
  ])
})

test.each([
  [81, 'it was too slow to renew its lease'],
  [760, 'it stopped answering'],
])('a connected node that answered %i ms ago is down because %s', (ms, why) => {
  const leader = new Leader()
  leader.connected.set(nodeId(1), member(1))
  leader.pass(ms)
  const text = `10.0.0.1:7000 went down: ${why}. Its last answer came ${ms} ms ago`
  expect(leader.gain(() => leader.propose(DOWN))[0]).toMatchObject({kind: 'node-down', cause: 'silent', text})
})

test('a process that is replaced before it is declared down has died too', () => {
  const leader = new Leader()
  leader.pass(300)
  const entry = {type: 'returned', member: member(1, 2), previous: member(1).incarnation, whole: '0-99'} as const
  const common = {...OF_NODE, cause: 'restarted', durationMs: 300}
  expect(leader.gain(() => leader.propose(entry))).toMatchObject(
    ['node-down', 'failover', 'node-returned'].map((kind) => ({kind, ...common})),
  )
})

test('the silence of a process that has just joined counts from its join', () => {
  const leader = new Leader()
  leader.events.heard(nodeId(0), member(0).incarnation)
  leader.pass(50_000)
  leader.propose({type: 'joined', member: member(3)})
  leader.pass(830)
  const down = {type: 'down', node: nodeId(3), incarnation: member(3).incarnation} as const
  expect(leader.gain(() => leader.propose(down))[0]).toMatchObject({kind: 'node-down', durationMs: 830})
})

test('buckets without a replica wait for their master, are lost with it, and can begin empty', () => {
  const leader = new Leader(7, 90)
  expect(leader.gain(() => leader.propose(DOWN))).toMatchObject([
    {kind: 'node-down', buckets: '90-99', text: expect.stringContaining('No replica can take over 10 buckets')},
    {kind: 'failover', buckets: '0-89'},
  ])
  expect(leader.gain(() => leader.propose({type: 'removed', node: nodeId(1)}, 'ann@here'))).toMatchObject([
    {kind: 'node-left', cause: 'removed', by: 'ann@here'},
    {kind: 'buckets-lost', ...OF_NODE, buckets: '90-99'},
  ])
  const accept = {type: 'accept-loss', node: nodeId(2), buckets: '90-99'} as const
  expect(leader.gain(() => leader.propose(accept, 'bob@there'))).toMatchObject([
    {kind: 'buckets-restored', cause: 'accept-loss', bucketCount: 10, by: 'bob@there'},
  ])
})

test('buckets that wait for a restarted master are not reported as an outage', () => {
  const leader = new Leader(7, 90)
  const entry = {type: 'returned', member: member(1, 2), previous: member(1).incarnation, whole: '0-99'} as const
  const [died] = leader.gain(() => leader.propose(entry))
  expect(died).toMatchObject({kind: 'node-down', cause: 'restarted', buckets: '90-99'})
  expect(died!.text).toMatch(/Its new process is recovering 10 buckets$/)
})

test('a move of many entries is one event, when it has ended', () => {
  const leader = new Leader()
  const during = leader.gain(() => {
    for (let bucket = 0; bucket < 5; bucket++)
      leader.carryOut({type: 'target', node: nodeId(0), buckets: String(bucket)}, 'ann@here')
  })
  expect(during).toEqual([])
  expect(leader.gain(() => leader.pass(1_000))).toMatchObject([
    {kind: 'move', cause: 'order', buckets: '0-4', durationMs: 250, by: 'ann@here'},
  ])
})

test('elections and disk trouble are reported once each, also if proposals are lost or repeated', () => {
  const leader = new Leader()
  const events = leader.gain(() => {
    leader.losesProposals = true
    leader.raft.term = 2
    leader.disk.problem = 'no space left on device'
    leader.pass(100)
    leader.disk.problem = ''
    leader.losesProposals = false
    for (let i = 0; i < 5; i++) leader.pass(300)
    leader.propose(parseEntry(leader.log.at(-1)!)!)
  })
  expect(events.map(({text}) => text)).toEqual([
    '10.0.0.0:7000 was elected leader in term 2',
    '10.0.0.0:7000 cannot write to its disk: no space left on device',
    '10.0.0.0:7000 can write to its disk again',
  ])
})

test('a setting is an event when it is set and when it is unset', () => {
  const leader = new Leader()
  const textsOf = (change: object): string[] => {
    const {version} = leader.map.catalog
    const entry = {version, token: member(0, version).incarnation, ...change} as MapEntry
    return leader.gain(() => leader.propose(entry, 'ann@here')).map(eventLine)
  }
  const added = [{name: 'timeout', value: '9', token: 't'}]
  expect(textsOf({type: 'settings', removed: ['timeout'], added})).toEqual([
    'Set timeout to 9 for the cluster (by ann@here)',
  ])
  expect(textsOf({type: 'settings', removed: ['timeout'], added})).toEqual([])
  expect(textsOf({type: 'settings', removed: ['timeout'], added: []})).toEqual([
    'Unset timeout for the cluster (by ann@here)',
  ])
  expect(textsOf({type: 'database-events', bits: 0})).toEqual([
    'Unset notify-keyspace-events of the databases for the cluster (by ann@here)',
  ])
})

test('a flood of one kind pushes out no other kind, and fills neither the snapshot nor the Raft log', () => {
  const leader = new Leader()
  leader.propose(DOWN)
  const entriesBefore = leader.log.length
  for (let i = 1; i <= 2_000; i++) {
    leader.events.report({kind: 'long-script', text: `Script ${i}`})
    leader.pass(5)
  }
  leader.pass(1_000)
  expect(leader.kept('failover')).toHaveLength(1)
  expect(leader.kept('long-script').length).toBeGreaterThan(WAITING_PER_KIND_MAX)
  expect(leader.map.toSnapshot().length).toBeLessThan(KIND_BYTES_MAX + 10_000)
  expect(leader.log.length - entriesBefore).toBeLessThanOrEqual(45)
  expect(leader.events.counts.get('long-script')).toBe(2_000)
})

test('a node that replays the log later gets the same history, and logs none of it again', () => {
  const leader = new Leader()
  leader.propose(DOWN)
  const later = new Events({cluster: null, effects: {time: START + 1e6}, diskProblem: ''}, START + 1e6)
  let map = new ClusterMap()
  for (const text of leader.log) {
    later.apply(map, parseEntry(text)!)
    if (text.includes('"events"')) map = ClusterMap.fromSnapshot(map.toSnapshot())
  }
  expect(map.toSnapshot()).toBe(leader.map.toSnapshot())
  expect(map.history.lastId).toBeGreaterThan(4)
  expect(later.counts.size).toBe(0)
})

test("a client's bytes cannot steer a terminal or fill the history", () => {
  const leader = new Leader()
  leader.events.report({kind: 'backup', text: `\x1b[2J\n${'x'.repeat(9_000)}`, by: '\x07@here'})
  const [event] = leader.gain(() => leader.pass(1_000))
  expect(event).toMatchObject({text: expect.stringMatching(/^\\x1b\[2J\\x0ax{386}\.\.\.$/), by: '\\x07@here'})
})
