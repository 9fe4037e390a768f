/** The redirections and errors for a command whose keys this node does not serve. */
import {BUCKET_COUNT} from '../../../constants.ts'
import {IS_READ_ONLY} from '../command/command.ts'
import {ROLE_FOREIGN} from '../../cluster/replication/roles.ts'
import {COPY_WHOLE} from '../../cluster/replication/copy-state.ts'
import {declaresNoWrites} from '../script/no-writes.ts'
import type {Context} from '../context.ts'
import type {ClusterPort} from '../ports.ts'
import type {Session} from '../session/session.ts'
import type {MemberInfo} from '../../cluster/map/member.ts'

/**
 * True if this replica may answer: the session sent READONLY, the command only reads, and this node has a complete copy
 * of the bucket. The data may be slightly stale.
 */
export function readsReplica(c: Context): boolean {
  const {engine, bucket, session, command} = c
  const {cluster} = engine
  if (cluster === null || !session.isReadonly) return false
  if ((command.bits & IS_READ_ONLY) === 0 && !declaresNoWrites(engine, c)) return false
  return cluster.replica.copy[bucket] === COPY_WHOLE && !cluster.replica.isApplying(bucket)
}

/** Returns `MOVED` to the bucket's master in the cluster map, or `CLUSTERDOWN`. */
export function movedError({cluster, roles}: ClusterPort, bucket: number, session: Session): string {
  if (!cluster?.isAdmitted && !cluster?.isGone) return 'CLUSTERDOWN The cluster is down'
  const master = cluster.map.members[cluster.map.master[bucket]!]
  if (!master || roles.role[bucket] !== ROLE_FOREIGN) return 'CLUSTERDOWN Hash slot not served'
  return movedTo(master, bucket, session)
}

export function movedTo(master: MemberInfo, bucket: number, session: Session): string {
  return `MOVED ${bucket} ${master.host}:${portFor(session, master)}`
}

/**
 * The port to redirect a client to. A client that connected to --tls-port may be unable to reach other ports. A node
 * without a TLS port accepts TLS on its usual port, if it has a certificate.
 */
export function portFor({isOfTlsPort}: Pick<Session, 'isOfTlsPort'>, {port, tlsPort = port}: MemberInfo): number {
  return isOfTlsPort ? tlsPort : port
}

export const WRITE_REFUSALS = ['memory', 'min-replicas', 'disk'] as const
type WriteRefusal = (typeof WRITE_REFUSALS)[number]

const ERR_NO_REPLICAS = 'NOREPLICAS Not enough good replicas to write.'
/** The error of a Redis server that cannot write its AOF. The operating system's message follows. */
const DISK_FAILS = 'MISCONF Errors writing to the AOF file: '

/**
 * Returns the error for a write to a bucket that this node serves, or null if the write is allowed. Bucket -1 checks
 * all served buckets.
 */
export function writeRefusal(engine: ClusterPort, bucket: number): string | null {
  if (engine.tuning.minReplicas > 0 && lacksReplicas(engine, bucket)) return ERR_NO_REPLICAS
  const disk = engine.cluster?.disk
  return disk && disk.problem !== '' && lacksDisk(engine, bucket) ? DISK_FAILS + disk.problem : null
}

/** The reasons for which this node refuses some or all writes now. */
export function refusedWrites(engine: ClusterPort): WriteRefusal[] {
  if (engine.roles.servingCount === 0) return []
  const isDiskBad = (engine.cluster?.disk?.problem ?? '') !== ''
  const refusals: Readonly<Record<WriteRefusal, boolean>> = {
    memory: engine.eviction.isExhausted,
    'min-replicas': engine.tuning.minReplicas > 0 && lacksReplicas(engine, -1),
    disk: isDiskBad && lacksDisk(engine, -1),
  }
  return WRITE_REFUSALS.filter((reason) => refusals[reason])
}

/** True if this error text comes from `writeRefusal`. */
export function isRefusal(problem: string): boolean {
  return problem === ERR_NO_REPLICAS || problem.startsWith(DISK_FAILS)
}

/**
 * True if this node's disk is failing, and no other disk would get a change of the bucket in time. Bucket -1 checks all
 * served buckets.
 */
function lacksDisk({cluster, roles}: ClusterPort, bucket: number): boolean {
  const {disk, map, selfIndex, now} = cluster!
  if (bucket >= 0) return disk!.refuses(bucket, map, selfIndex, now)
  for (let one = 0; one < BUCKET_COUNT; one++) {
    if (roles.isServing(one) && disk!.refuses(one, map, selfIndex, now)) return true
  }
  return false
}

/** True if the bucket has fewer in-sync replicas than `minReplicas`. Bucket -1 checks all served buckets. */
function lacksReplicas({cluster, tuning, roles}: ClusterPort, bucket: number): boolean {
  const {minReplicas} = tuning
  if (!cluster) return true
  if (bucket >= 0) return cluster.map.copyCount(bucket) <= minReplicas
  for (let one = 0; one < BUCKET_COUNT; one++) {
    if (roles.isServing(one) && cluster.map.copyCount(one) <= minReplicas) return true
  }
  return false
}
