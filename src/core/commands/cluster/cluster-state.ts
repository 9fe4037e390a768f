/**
 * The cluster's state as JSON, for kv's own tools. A joining node first asks `CLUSTER PEERS`. `kv cluster status` and
 * related commands use `CLUSTER STATE`. Both are internal, and may gain fields with `version`.
 *
 * `CLUSTER STATE PLAN` adds what a rebalance would do. It runs the planner on a copy of the map, one round per tick,
 * because a round visits every bucket.
 */
import {awaitedNodes} from '../../cluster/events/awaited-nodes.ts'
import {memberLags} from '../../cluster/log-duty.ts'
import {levelOf} from '../../../base/feature-level.ts'
import {zoneOf} from '../../../base/zone.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {ClusterMap} from '../../cluster/map/cluster-map.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {isWaiting, needsOf} from '../../execution/topology/bucket-health.ts'
import {describeBalance, plan} from '../../cluster/planner/planner.ts'
import {portFor} from '../../execution/admission/redirects.ts'
import {viewOf} from '../../execution/topology/view.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import {room, roomFields} from './cluster-room.ts'
import {differingUsers} from '../../execution/acl/users-file.ts'
import type {ClusterPort} from '../../execution/ports.ts'
import type {Context} from '../../execution/context.ts'
import type {Wait, Answer} from '../../execution/waiting/waits.ts'
import {isAway, type Member} from '../../cluster/map/member.ts'
import type {Session} from '../../execution/session/session.ts'

/** The most planner rounds that are simulated to show what a rebalance would do. */
const PLAN_ROUNDS_MAX = 50
const VERSION = 1
/** Heavy buckets move one at a time, so a rehearsal simulates up to this many extra rounds per tick for them. */
const HEAVY_ROUNDS_MAX = 5
/** A column of the map that names no node for any bucket. */
const NOBODY = Buffer.alloc(BUCKET_COUNT, NO_NODE)

export function peers(c: Context): void {
  const {cluster, bootstrap} = c.engine
  if (cluster) cluster.expectsJoin = true
  const members = bootstrap ? [] : viewOf(c.engine).members
  const waitsAt = cluster?.isAdmitted === false ? cluster.self : undefined
  const {level} = viewOf(c.engine).map
  c.out.bulkString(
    JSON.stringify({...head(c.engine), level, members: members.map(memberJson), waitsAt, waiter: bootstrap?.waiter}),
  )
}

function head(engine: ClusterPort): object {
  const {map} = viewOf(engine)
  const {cluster} = engine
  return {
    version: VERSION,
    clusterId: map.clusterId,
    self: engine.nodeId,
    revision: map.revision,
    leader: cluster?.raft.leader ?? null,
    isAdmitted: cluster !== null && cluster.isAdmitted && !cluster.isGone,
    ...(map.givenUp.length > 0 && {givenUp: map.givenUp}),
  }
}

export function memberJson(member: Member): object {
  const {id, host, port, peerHost, peerPort, isVoterOnly, isDown, isLeaving, log, isLogOn} = member
  // A data-log node, and whether masters wait for it.
  const logging = log === undefined ? {} : {log, isLogOn}
  return {
    id,
    host,
    port,
    peerHost,
    peerPort,
    zone: zoneOf(member),
    isVoterOnly,
    isDown,
    isLeaving,
    ...logging,
    ...stopJson(member),
  }
}

function stopJson(member: Member): object {
  const {stop, absence, isDown} = member
  if (isAway(member)) return {isAway: true, awayUntil: (absence!.since ?? 0) + absence!.waitMs}
  if (isDown) return {}
  return stop ? {stop: stop === 'drained' ? 'cluster' : stop} : absence ? {isReturning: true} : {}
}

export function state(c: Context): void {
  if (c.argc === 2) return c.out.bulkString(JSON.stringify(describeCluster(c.engine, c.session)))
  if (c.is(2, 'ROOM')) return room(c)
  if (c.argc !== 3 || !c.is(2, 'PLAN')) return c.fail(ERR_SYNTAX)
  c.answerWhen(new Rehearsal(c.engine, c.session))
}

/** The reply of CLUSTER STATE. */
export function describeCluster(engine: ClusterPort, asker = {isOfTlsPort: false}): object {
  const view = viewOf(engine)
  const {cluster} = engine
  const {map} = view
  const {wantedCopies, lost, down, underReplicated} = needsOf(view)
  const moves = movesUnderWay(map)
  return {
    ...head(engine),
    replicas: map.replicas,
    level: map.level,
    databaseTags: map.catalog.databaseTags,
    ...(map.catalog.spread && {spread: map.catalog.spread}),
    ...(map.catalog.migration && {migration: map.catalog.migration}),
    ...(map.catalog.restore && {restore: map.catalog.restore}),
    fsync: map.syncMode,
    wantsPassword: map.wantsPassword,
    ...(map.catalog.users.length > 0 && {hasUsers: true}),
    term: cluster?.raft.term ?? 0,
    hasLease: cluster?.isInTouch ?? true,
    joinProblem: cluster?.joinProblem ?? '',
    diskProblem: engine.diskProblem,
    ownDiskProblem: cluster?.disk?.problem ?? '',
    lacks: lacksOf(engine),
    ...(hasOtherUsersFile(engine) && {hasOtherUsersFile: true, hasUserDirectives: engine.host.usersFile!.isDirectives}),
    ...waitsOf(engine, map),
    members: view.members.map((member) => membersLine(engine, {...member, port: portFor(asker, member)}, moves)),
    ...{wantedCopies, lost: formatBuckets(lost), down: formatBuckets(down)},
    underReplicated: formatBuckets(underReplicated),
    isBalancing: map.isBalancing,
    moves,
    ...heavyOf(map),
    ...(lost.length > 0 && cluster && {staleCopies: cluster.bucketRoles.stale.positionsOf(lost)}),
    ...roomFields(engine),
    logLags: cluster ? memberLags(cluster) : [],
    waiting: {
      copies: cluster?.master.copier.count ?? 0,
      masters: cluster?.master.waitingCount ?? 0,
      requests: engine.parking.waitingCount,
    },
    // First, last, master's index (-1: lost), indexes of the replicas.
    ranges: view.ranges.map(({first, last, group: {master, replicas}}) => [
      ...[first, last, master === NO_NODE ? -1 : master],
      replicas,
    ]),
  }
}

/** The map of a node that is not admitted may be empty, and name no node that could help. */
function waitsOf(engine: ClusterPort, map: ClusterMap): object {
  const awaited = awaitedNodes(map)
  if (!isWaiting(engine)) return awaited.length > 0 ? {awaited} : {}
  const {othersAt = [], hasLeft} = engine.host.facts()
  return {waitsFor: othersAt, ...(hasLeft && {hasLeft})}
}

function heavyOf({weights}: ClusterMap): object {
  return weights.size === 0 ? {} : {heavy: [...weights.values()].map(({bucket, bytes}) => ({bucket, bytes}))}
}

/** The protections that this node lacks although other machines can reach it. */
function lacksOf({host, users}: ClusterPort): readonly string[] {
  const {isReachable, hasSecret, tls} = host.facts()
  if (!isReachable) return []
  return [...(users.isOpen ? ['password'] : []), ...(hasSecret || tls?.isOnly ? [] : ['secret'])]
}

/** True if the node's --acl-file differs from the users that the cluster has agreed on. */
function hasOtherUsersFile({host: {usersFile}, users, table, cluster}: ClusterPort): boolean {
  return !!usersFile && cluster?.isAdmitted === true && differingUsers(usersFile, users, table).length > 0
}

function membersLine(engine: ClusterPort, member: Member, moves: readonly Move[]): object {
  const {cluster, nodeId} = engine
  const {masters, copies} = viewOf(engine)
  const {id, index, incarnation, version, standalonePort, sentinelPort, replicaPort, tlsPort, core} = member
  const isVoter = (cluster?.raft.config.voters ?? [id]).includes(id)
  const link = cluster?.links.state(index)
  return {
    ...memberJson(member),
    slot: index,
    incarnation,
    ...(version !== undefined && {version}),
    ...(standalonePort !== undefined && {standalonePort}),
    ...(sentinelPort !== undefined && {sentinelPort}),
    ...(replicaPort !== undefined && {replicaPort}),
    ...(tlsPort !== undefined && {tlsPort}),
    ...(core && {core}),
    hasDataDir: member.hasDataDir === true,
    level: levelOf(incarnation),
    role: cluster?.raft.leader === id ? 'leader' : isVoter ? 'voter' : 'learner',
    isVoter,
    masters: masters[index]!,
    copies: copies[index]!,
    syncing: moves.reduce((sum, {kind, to, count}) => sum + (kind === 'copy' && to === id ? count : 0), 0),
    isConnected: id === nodeId || (link?.isConnected ?? false),
    unackedBytes: link?.unackedBytes ?? 0,
  }
}

/** The moves in progress according to the map: replicas being made, and handoffs. */
function movesUnderWay(map: ClusterMap): Move[] {
  // Dashboards ask every second, and mostly nothing moves.
  if (NOBODY.equals(map.syncing) && NOBODY.equals(map.target)) return []
  const copies = new Moves()
  const masters = new Moves()
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const master = map.master[bucket]!
    if (map.syncing[bucket] !== NO_NODE) copies.add(master, map.syncing[bucket]!, bucket)
    if (map.target[bucket] !== NO_NODE) masters.add(master, map.target[bucket]!, bucket)
  }
  return [...copies.list('copy', map), ...masters.list('master', map)]
}

interface Move {
  readonly kind: 'copy' | 'master' | 'drop'
  /** Node ids; null: no node. */
  readonly from: string | null
  readonly to: string | null
  readonly buckets: string
  readonly count: number
}

/** Buckets gathered by where they come from and go to. */
class Moves {
  readonly #buckets = new Map<number, number[]>()

  add(from: number, to: number, bucket: number): void {
    const key = from * (NO_NODE + 1) + to
    const list = this.#buckets.get(key)
    if (list) list.push(bucket)
    else this.#buckets.set(key, [bucket])
  }

  list(kind: Move['kind'], {members}: ClusterMap): Move[] {
    return [...this.#buckets]
      .sort(([a], [b]) => a - b)
      .map(([key, list]) => ({
        kind,
        from: members[Math.floor(key / (NO_NODE + 1))]?.id ?? null,
        to: members[key % (NO_NODE + 1)]?.id ?? null,
        buckets: formatBuckets(list),
        count: list.length,
      }))
  }
}

/** A rebalance on a copy of the map: every order is carried out at once. */
class Rehearsal implements Wait {
  readonly #engine: ClusterPort
  readonly #asker: Session
  readonly #before: ClusterMap
  readonly #after: ClusterMap
  #rounds = 0
  /** The last round wanted a copy that did not fit. */
  #lacksRoom = false

  constructor(engine: ClusterPort, asker: Session) {
    this.#asker = asker
    this.#engine = engine
    const {map} = viewOf(engine)
    this.#before = copyOf(map)
    this.#after = copyOf(map)
    this.#after.isBalancing = map.revision > 0
  }

  look(): Answer | null {
    const map = this.#after
    if (map.isBalancing && this.#rounds++ < PLAN_ROUNDS_MAX) {
      for (let i = 0; i <= Math.min(map.weights.size, HEAVY_ROUNDS_MAX) && map.isBalancing; i++) {
        const memory = this.#engine.cluster?.memory.reports.budget(map) ?? null
        const entries = plan(map, {moving: BUCKET_COUNT, memory})
        this.#lacksRoom = memory?.isDenied ?? false
        // The planner would wait for new reports.
        if (entries.length === 0 && this.#lacksRoom) map.isBalancing = false
        for (const entry of entries) map.apply(entry)
        carryOut(map)
      }
      return null
    }
    const planned = {...difference(this.#before, map), ...(this.#lacksRoom && {lacksRoom: true})}
    const answer = JSON.stringify({...describeCluster(this.#engine, this.#asker), plan: planned})
    return (out) => out.bulkString(answer)
  }
}

function copyOf(map: ClusterMap): ClusterMap {
  const copy = new ClusterMap()
  copy.clusterId = map.clusterId
  copy.replicas = map.replicas
  copy.level = map.level
  copy.weights = map.weights
  copy.revision = map.revision
  copy.isBalancing = map.isBalancing
  // The balance waits for nodes that restart. The rehearsal does not.
  for (const member of map.members) {
    const {absence: _, ...rest} = member ?? {}
    copy.members.push(member && (rest as Member))
  }
  for (const name of ['epoch', 'master', 'inSync', 'syncing', 'target'] as const) copy[name].set(map[name])
  return copy
}

/** Completes all pending copies and handoffs in this map at once. */
function carryOut(map: ClusterMap): void {
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const master = map.master[bucket]!
    if (master === NO_NODE || map.members[master]?.isDown !== false) continue
    const coming = map.syncing[bucket]!
    if (coming !== NO_NODE) map.setCopies(bucket, master, [...map.copies(bucket), coming])
    map.endSyncing(bucket)
    const target = map.target[bucket]!
    if (target !== NO_NODE && map.isInSync(bucket, target)) map.setCopies(bucket, target, map.copies(bucket))
    map.target[bucket] = NO_NODE
  }
}

/** The moves from `before` to `after`, and each member's final bucket counts. */
function difference(before: ClusterMap, after: ClusterMap): object {
  const masterMoves = new Moves()
  const newCopies = new Moves()
  const drops = new Moves()
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const from = before.master[bucket]!
    const to = after.master[bucket]!
    if (from !== to) masterMoves.add(from, to, bucket)
    for (const index of after.copies(bucket)) if (!before.isInSync(bucket, index)) newCopies.add(from, index, bucket)
    for (const index of before.copies(bucket)) if (!after.isInSync(bucket, index)) drops.add(index, NO_NODE, bucket)
  }
  const moves = [
    ...masterMoves.list('master', before),
    ...newCopies.list('copy', before),
    ...drops.list('drop', before),
  ]
  const members = describeBalance(after).map(({id, masters, copies}) => ({id, masters, copies}))
  return {moves, members}
}
