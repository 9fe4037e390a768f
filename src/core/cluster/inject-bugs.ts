/** Injects the bugs of base/injected-bugs.ts into a node's cluster and engine. */
import {BUCKET_COUNT} from '../../constants.ts'
import {PartsReader, type Change} from '../../record/codec.ts'
import {OP_PARTS, OP_PART_DELETE, OP_PART_SET, OP_PERSIST, OP_SET} from '../../record/op.ts'
import {PART_OF_LIST} from '../storage/types/list/list-labels.ts'
import {ENTRY, GROUPS, KIND_AT, OF_GROUP, OF_PENDING} from '../storage/types/stream/part-name.ts'
import {PART_OF_STREAM} from '../storage/types/stream/part-value.ts'
import {NO_NODE} from './map/cluster-map.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import type {Types} from '../storage/types/registry.ts'
import type {Effects} from '../storage/changes/effects.ts'
import type {MemberInfo} from './map/member.ts'
import type {ClusterMap} from './map/cluster-map.ts'
import type {Master} from './replication/master.ts'
import type {Replica} from './replication/replica.ts'
import type {Recorder} from './replication/recorder.ts'
import type {Journal} from './replication/journal.ts'
import type {MapEntry} from './map/entry.ts'
import type {Gate} from './replication/gate.ts'
import type {ReplicaSets} from './replication/replica-sets.ts'
import type {BucketRoles} from './bucket-roles.ts'
import type {ClusterEngine} from './engine-port.ts'
import {UndoLog} from '../storage/changes/undo-log.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

/** The parts of `Cluster` that bugs are injected into. */
interface BuggyCluster {
  readonly self: MemberInfo
  readonly map: ClusterMap
  readonly gate: Gate
  readonly sets: ReplicaSets
  readonly master: Master
  readonly replica: Replica
  readonly recorder: Recorder | null
  readonly journal: Journal | null
  readonly bucketRoles: BucketRoles
  readonly memory: {isIgnored: boolean}
  logsLate: boolean
  fillsLost: boolean
  propose(entry: MapEntry): void
}

/**
 * Switches the named bugs on. `lease-before-read` and `sleep-unnoticed` are in the driver, `forget-vote` in Raft,
 * `forward-twice` in the batch sender, `forward-rereads` in the batch runner, `second-cluster` in the bootstrap rule,
 * `promote-on-reset` in the leader, `failed-sync-counts` and `unfinished-image-counts` in the simulator's disks, and
 * those of lanes in the lane sender.
 */
export function injectBugs(names: InjectedBugs, cluster: BuggyCluster, engine: ClusterEngine): void {
  injectQueueBugs(names, engine)
  if (names.has('first-part-only')) applyFirstPartOnly(engine.effects.keyspace.types)
  injectSearchBugs(names, engine)
  engine.parking.showsHolds = names.has('half-transaction')
  engine.effects.undoesNothing = names.has('script-twice')
  engine.effects.keyspace.receipts.dropsNothing = names.has('receipt-outlives-copy')
  const {gate, replica, master, sets} = cluster
  gate.isAckEarly = names.has('ack-before-replica')
  gate.isReadDirty = names.has('dirty-read')
  gate.isLeaseIgnored = names.has('read-without-lease')
  replica.isFenceIgnored = names.has('skip-epoch-check')
  replica.copyIgnoresDeletes = names.has('copy-ignores-delete')
  replica.promotesHalf = names.has('promote-half-applied')
  replica.skipsInCatchUp = names.has('catch-up-skips')
  replica.history.isIgnored = names.has('any-past')
  replica.applier.restartsTtl = names.has('relative-ttl')
  master.skipsAgreement = names.has('skip-agreement')
  master.servesAfterHandoff = names.has('serve-after-handoff')
  master.shrinksEarly = names.has('early-shrink')
  if (names.has('drop-tail')) replica.dropTailEvery = 20
  master.copier.joinsEarly = names.has('early-join')
  sets.acksMajority = names.has('ack-majority')
  if (names.has('log-skip-record') && cluster.recorder) cluster.recorder.skipEvery = 30
  cluster.logsLate = names.has('log-ack-before-fsync')
  cluster.bucketRoles.keepsSeat = names.has('keep-seat')
  cluster.memory.isIgnored = names.has('handover-evicts')
  cluster.map.injectedBugs = names
  if (cluster.journal) {
    cluster.journal.acksEarly = names.has('sync-after-ack')
    cluster.journal.renewsLate = names.has('renewal-drops')
  }
  cluster.fillsLost = names.has('lost-is-empty')
  if (names.has('drop-replica')) dropReplicas(cluster)
  if (names.has('drop-record')) sets.dropEvery = 50
  if (names.has('forget-epoch')) replica.learn = () => true
}

const DROP_EVERY_MS = 20_000

function dropReplicas(cluster: BuggyCluster): void {
  const {master} = cluster
  const tick = master.tick.bind(master)
  let dueAt: number | undefined
  master.tick = (now) => {
    tick(now)
    if (now < (dueAt ??= now + DROP_EVERY_MS)) return
    dueAt = now + DROP_EVERY_MS
    const {map, self} = cluster
    const replica = map.members.find((member) => member !== null && member.id !== self.id)
    for (let bucket = 0; replica && bucket < BUCKET_COUNT; bucket++)
      if (master.masterEpoch[bucket] !== 0 && map.isInSync(bucket, replica.index))
        master.proposals.want('out-of-sync', bucket, replica.index)
  }
}

function applyFirstPartOnly(types: Types): void {
  const apply = types.apply.bind(types)
  types.apply = (change) => {
    if (change.op === OP_PARTS) new PartsReader().open(change).next(change)
    return apply(change)
  }
}

/** Injected bug `lost-is-empty`: restarts every lost bucket, empty, on this node. */
export function fillLost(cluster: BuggyCluster): void {
  const lost: number[] = []
  const {epoch, master} = cluster.map
  // Take only buckets that once had a master, because the simulator starts with most buckets lost.
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (master[bucket] === NO_NODE && epoch[bucket]! > 1) lost.push(bucket)
  }
  if (lost.length > 0) cluster.propose({type: 'accept-loss', node: cluster.self.id, buckets: formatBuckets(lost)})
}

/** For each of these bugs, a test for the changes that it withholds from the replicas. */
const UNRECORDED: Readonly<Record<string, (change: Change) => boolean>> = {
  'pop-unrecorded': ({op, type}) => op === OP_PART_DELETE && type === PART_OF_LIST,
  'entry-unrecorded': ({op, type, part, partOff}) =>
    op === OP_PART_SET && type === PART_OF_STREAM && part[partOff] === ENTRY,
  'group-unrecorded': (change) => isOfGroup(change, OP_PART_SET, OF_GROUP) && hasRead(change),
  'pending-unrecorded': (change) => isOfGroup(change, OP_PART_SET, OF_PENDING),
  'xack-unrecorded': (change) => isOfGroup(change, OP_PART_DELETE, OF_PENDING),
}

function isOfGroup({op, type, part, partOff}: Change, wanted: number, kind: number): boolean {
  return op === wanted && type === PART_OF_STREAM && part[partOff] === GROUPS && part[partOff + KIND_AT] === kind
}

/**
 * True if the consumer group has read entries. Its value begins with that count, so its creation is still replicated.
 */
function hasRead({value, valueOff}: Change): boolean {
  return value.readBigInt64BE(valueOff) > 0n
}

function injectSearchBugs(names: InjectedBugs, {search, effects}: ClusterEngine): void {
  search.isUngated = names.has('search-ungated')
  search.asksOnce = names.has('search-asks-once')
  if (!names.has('index-misses-undo')) return
  const {keyspace} = effects
  const useUndo = effects.useUndo.bind(effects)
  effects.useUndo = (undo) => {
    useUndo(undo)
    if (undo === null) return
    undo.rollBack = (budget) => {
      const {watcher} = keyspace
      keyspace.watcher = null
      const left = UndoLog.prototype.rollBack.call(undo, budget)
      keyspace.watcher = watcher
      return left
    }
  }
}

/** Bugs of lists and streams, and of clients that wait for them. */
function injectQueueBugs(names: InjectedBugs, {effects, blocking}: ClusterEngine): void {
  blocking.givesTwice = names.has('give-twice')
  blocking.servesGone = names.has('serve-gone')
  const unrecorded = [...names].flatMap((name) => UNRECORDED[name] ?? [])
  if (unrecorded.length === 0) return
  const open = effects as unknown as {write(writer: unknown, change: Change): void}
  const write = open.write.bind(effects)
  open.write = (writer, change) => {
    const {op} = change
    // Replace the change with PERSIST, which does nothing because the key has no expiry.
    if (unrecorded.some((isIt) => isIt(change))) change.op = OP_PERSIST
    write(writer, change)
    change.op = op
  }
}

/** Injected bug `split-transaction`: disables groups, and sends earlier changes before each new one. */
export function splitTransactions(effects: Effects, flush: () => void): void {
  effects.beginGroup = () => undefined
  effects.endGroup = () => undefined
  effects.beginTentative = effects.endTentative = () => undefined
  const apply = effects.apply.bind(effects)
  const written = effects.written.bind(effects)
  effects.apply = (change) => {
    if (change.op === OP_SET) flush()
    return apply(change)
  }
  effects.written = (bucket, node) => {
    flush()
    written(bucket, node)
  }
}
