/**
 * WAIT and WAITAOF. Both are about the selected database on the standalone port, and about all buckets of this master on the cluster port. There
 * the count of replicas is that of the bucket with the fewest.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {levelRefusal} from '../../cluster/route.ts'
import {viewOf} from '../../cluster/view.ts'
import {LEVEL_FSYNC} from '../../peer/message.ts'
import {isDurable} from '../../replication/disk-syncs.ts'
import {replicasOfEach} from '../cluster/cluster-role.ts'
import {ERR_NOT_INTEGER, WAITING} from '../context.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {CommandPort, Context} from '../context.ts'

/** How many disks have the changes: this node's, and those of replicas. */
type Disks = readonly [local: number, replicas: number]

const NO_DISKS: Disks = [0, 0]

/** In ms; negative if the error is written. */
function timeoutArgument(c: Context, i: number): number {
  const timeout = c.integer(i)
  if (Number.isNaN(timeout)) c.fail('ERR timeout is not an integer or out of range')
  else if (timeout < 0) c.fail('ERR timeout is negative')
  return Number.isNaN(timeout) ? -1 : timeout
}

/** What was answered before is on all in-sync replicas already, so waiting would bring no more. */
export function wait(c: Context): void {
  if (Number.isNaN(c.integer(1))) return c.fail(ERR_NOT_INTEGER)
  if (timeoutArgument(c, 2) >= 0) c.out.integer(replicasOfEach(c))
}

export function waitaof(c: Context): void {
  const [local, replicas] = [c.integer(1), c.integer(2)]
  if (Number.isNaN(local)) return c.fail(ERR_NOT_INTEGER)
  if (local !== 0 && local !== 1) return c.fail('ERR value is out of range, value must between 0 and 1')
  if (!(replicas >= 0)) return c.fail('ERR value is out of range, must be positive')
  const timeout = timeoutArgument(c, 3)
  if (timeout < 0) return
  const {session, engine} = c
  const {cluster} = engine
  if (local === 1 && !cluster?.journal?.isOn)
    return c.fail('ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.')
  const refusal = replicas > 0 ? levelRefusal(engine, LEVEL_FSYNC) : null
  if (refusal !== null) return c.fail(refusal)
  // As in Redis, a transaction or script does not wait.
  if (!cluster || session.inTransaction || c.spend !== null || c.effects.held !== null) return reply(c.out, NO_DISKS)
  const count = counterOf(engine, cluster, c.database?.bucket ?? null)
  const deadline = timeout === 0 ? Infinity : cluster.now + timeout
  c.verdict = WAITING
  cluster.syncs.wait(() => {
    if (session.isGone) return true
    const disks = count()
    if ((disks[0] < local || disks[1] < replicas) && cluster.now < deadline) return false
    engine.host.complete(session, (out) => reply(out, disks))
    return true
  })
}

function reply(out: ReplyWriter, disks: Disks): void {
  out.array(disks.length)
  for (const count of disks) out.integer(count)
}

/** Returns a function that counts the disks with all changes made until now, of one bucket or (null) of all. */
function counterOf(engine: CommandPort, cluster: Cluster, only: number | null): () => Disks {
  const {sets, syncs, journal, links} = cluster
  const {ticketOf} = engine.effects
  let unacknowledged: (readonly [bucket: number, ticket: number])[] = []
  for (let bucket = only ?? 0; bucket <= (only ?? BUCKET_COUNT - 1); bucket++) {
    const ticket = ticketOf[bucket]!
    if (ticket !== 0 && !sets.isClean(bucket, ticket, false)) unacknowledged.push([bucket, ticket])
  }
  let mark: number | undefined
  let question: number | undefined
  const hasSynced = (slot: number): boolean => {
    const link = links.ofSlot(slot)
    return link !== null && question !== undefined && syncs.isAnswered(link, question)
  }
  return () => {
    unacknowledged = unacknowledged.filter(([bucket, ticket]) => !sets.isClean(bucket, ticket, false))
    if (unacknowledged.length === 0 && cluster.map.level >= LEVEL_FSYNC) question ??= syncs.newQuestion()
    mark ??= journal?.sync() ?? 0
    const counts = replicaLists(engine, cluster, only).map((slots) => slots.filter(hasSynced).length)
    return [Number(isDurable(journal, mark)), counts.length === 0 ? 0 : Math.min(...counts)]
  }
}

/** The different sets of in-sync replicas that the buckets have now. */
function replicaLists(engine: CommandPort, {map, selfSlot}: Cluster, only: number | null): (readonly number[])[] {
  if (only !== null) return [map.copies(only).filter((slot) => slot !== selfSlot)]
  return viewOf(engine).groups.flatMap(({master, replicas}) => (master === selfSlot ? [replicas] : []))
}
