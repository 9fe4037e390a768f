/**
 * WAIT and WAITAOF. On the standalone port both are about the selected database. On the cluster port they are about the
 * buckets that the connection has written (written-buckets.ts), or about all buckets of this master if it has written
 * none. The count is that of the bucket with the fewest replicas.
 *
 * A replica counts only if it is in sync, is connected, and has acknowledged the writes. The commands wait for missing
 * replicas, but not for more than the cluster would ever make: Redisson asks for as many as INFO lists, which on the
 * cluster port is every node that has a copy of any bucket of this one.
 */
import {viewOf} from '../../execution/topology/view.ts'
import {waitsOnMasters} from '../database/spread/whole.ts'
import {isDurable} from '../../cluster/replication/disk-syncs.ts'
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Copies} from '../../execution/session/written-buckets.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

/** In ms; negative if the error is written. */
function timeoutArgument(c: Context, i: number): number {
  const timeout = c.integer(i)
  if (Number.isNaN(timeout)) c.fail('ERR timeout is not an integer or out of range')
  else if (timeout < 0) c.fail('ERR timeout is negative')
  return Number.isNaN(timeout) ? -1 : timeout
}

/** As in Redis, a transaction or script does not wait. */
function mayBlock({session, spend, effects}: Context): boolean {
  return !session.inTransaction && spend === null && effects.uncommitted === null
}

/** Caps the requested number of replicas at what a bucket can have once all members are up. */
function attainable({map}: Cluster, replicas: number): number {
  const dataNodes = map.members.filter((member) => member && !member.isVoterOnly).length
  return Math.max(0, Math.min(replicas, map.replicas, dataNodes - 1))
}

export function wait(c: Context): void {
  const asked = c.integer(1)
  if (Number.isNaN(asked)) return c.fail(ERR_NOT_INTEGER)
  const timeout = timeoutArgument(c, 2)
  if (timeout < 0 || waitsOnMasters(c)) return
  const {cluster} = c.engine
  if (!cluster) return c.out.integer(0)
  const wanted = {replicas: attainable(cluster, asked), disks: 0}
  const writes = new Writes(c, cluster, wanted)
  if (!mayBlock(c)) return c.out.integer(writes.fewestReplicas())
  const look = (): Progress => {
    const count = writes.areAcknowledged() ? writes.fewestReplicas() : -1
    return {isReached: count >= wanted.replicas, write: (out) => out.integer(Math.max(0, count))}
  }
  answerWhenReached(c, wanted, timeout, look)
}

export function waitaof(c: Context): void {
  const [local, asked] = [c.integer(1), c.integer(2)]
  if (Number.isNaN(local)) return c.fail(ERR_NOT_INTEGER)
  if (local !== 0 && local !== 1) return c.fail('ERR value is out of range, value must between 0 and 1')
  if (!(asked >= 0)) return c.fail('ERR value is out of range, must be positive')
  const timeout = timeoutArgument(c, 3)
  if (timeout < 0 || waitsOnMasters(c)) return
  const {engine} = c
  const {cluster} = engine
  if (local === 1 && !cluster?.journal?.isOn)
    return c.fail('ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.')
  if (!cluster || !mayBlock(c)) return writeDisks(c.out, 0, 0)
  const replicas = attainable(cluster, asked)
  const wanted = {replicas, disks: replicas}
  const count = diskCounter(cluster, new Writes(c, cluster, wanted))
  const look = (): Progress => {
    const [own, others] = count()
    return {isReached: own >= local && others >= replicas, write: (out) => writeDisks(out, own, others)}
  }
  answerLater(c, wanted, timeout, look)
}

function writeDisks(out: ReplyWriter, local: number, replicas: number): void {
  out.array(2)
  out.integer(local)
  out.integer(replicas)
}

/** Returns a function that counts the disks with the writes: this node's, and those of replicas. */
function diskCounter({syncs, journal, links, selfIndex}: Cluster, writes: Writes): () => readonly [number, number] {
  let mark: number | undefined
  let question: number | undefined
  const hasSynced = (index: number): boolean => {
    // The bucket has moved since, and this node is one of its replicas.
    if (index === selfIndex) return isDurable(journal, mark!)
    const link = links.ofMember(index)
    return link !== null && question !== undefined && syncs.isAnswered(link, question)
  }
  return () => {
    if (writes.areAcknowledged()) question ??= syncs.newQuestion()
    mark ??= journal?.sync() ?? 0
    return [Number(isDurable(journal, mark)), writes.fewestReplicas(hasSynced)]
  }
}

interface Progress {
  readonly isReached: boolean
  readonly write: Answer
}

function answerWhenReached(c: Context, wanted: Copies, timeoutMs: number, look: () => Progress): void {
  const {isReached, write} = look()
  if (!isReached) return answerLater(c, wanted, timeoutMs, look)
  if (wanted.replicas > 0) c.session.written?.confirm(wanted)
  write(c.out)
}

/**
 * Checks the progress at the end of each turn. A node that has left its cluster learns of no new replica, so it replies
 * at once.
 */
function answerLater(c: Context, wanted: Copies, timeoutMs: number, look: () => Progress): void {
  const {session, engine} = c
  const cluster = engine.cluster!
  const deadline = timeoutMs === 0 ? Infinity : cluster.now + timeoutMs
  const wait = (): Answer | null => {
    const {isReached, write} = look()
    if (!isReached && cluster.now < deadline && !cluster.isGone) return null
    if (isReached && wanted.replicas > 0) session.written?.confirm(wanted)
    return write
  }
  c.answerWhen({look: wait}, 'turn')
}

/** The changes made until now to the buckets that a wait is about. */
class Writes {
  readonly #engine: CommandPort
  readonly #cluster: Cluster
  /** Null: all buckets of this master. */
  readonly #buckets: readonly number[] | null
  #unacknowledged: (readonly [bucket: number, ticket: number])[] = []
  #replicas: {readonly revision: number; readonly lists: readonly (readonly number[])[]} | null = null

  constructor({engine, database, session}: Context, cluster: Cluster, wanted: Copies) {
    this.#engine = engine
    this.#cluster = cluster
    this.#buckets = database && !database.isSpread ? [database.bucket] : (session.written?.list(wanted) ?? null)
    const {ticketOf} = engine.effects
    for (const bucket of this.#buckets ?? ticketOf.keys()) {
      const ticket = ticketOf[bucket]!
      if (this.#isPending(bucket, ticket)) this.#unacknowledged.push([bucket, ticket])
    }
  }

  /**
   * A bucket moves only when its changes are acknowledged. If it fails over instead, the gate closes the connections
   * that wait for them.
   */
  #isPending(bucket: number, ticket: number): boolean {
    const {map, selfIndex, sets} = this.#cluster
    return ticket !== 0 && map.master[bucket] === selfIndex && !sets.isClean(bucket, ticket, false)
  }

  /** True if every replica that is still in sync has the changes. */
  areAcknowledged(): boolean {
    this.#unacknowledged = this.#unacknowledged.filter(([bucket, ticket]) => this.#isPending(bucket, ticket))
    return this.#unacknowledged.length === 0
  }

  fewestReplicas(counts: (index: number) => boolean = () => true): number {
    const {map, links, selfIndex} = this.#cluster
    const isPresent = (index: number): boolean =>
      map.members[index]?.isDown === false && (index === selfIndex || links.state(index).isConnected)
    if (this.#replicas?.revision !== map.revision)
      this.#replicas = {revision: map.revision, lists: this.#replicaLists()}
    const sizes = this.#replicas.lists.map(
      (indexes) => indexes.filter((index) => isPresent(index) && counts(index)).length,
    )
    return sizes.length === 0 ? 0 : Math.min(...sizes)
  }

  /** The different sets of in-sync replicas that the buckets have. */
  #replicaLists(): (readonly number[])[] {
    const {map, selfIndex} = this.#cluster
    if (this.#buckets === null)
      return viewOf(this.#engine).groups.flatMap(({master, replicas}) => (master === selfIndex ? [replicas] : []))
    const lists = this.#buckets.map((bucket) => map.copies(bucket).filter((index) => index !== map.master[bucket]))
    return [...new Map(lists.map((indexes) => [indexes.join(), indexes])).values()]
  }
}
