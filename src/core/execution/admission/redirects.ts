/** The redirections and errors for a command whose keys this node does not serve. */
import {LEVEL_FIRST} from '../../../base/feature-level.ts'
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
 * True if the session said READONLY, the command only reads, and a whole copy of the bucket is here: it may be a little
 * old.
 */
export function readsReplica(c: Context): boolean {
  const {engine, bucket, session, command} = c
  const {cluster} = engine
  if (cluster === null || !session.isReadonly) return false
  if ((command.bits & IS_READ_ONLY) === 0 && !declaresNoWrites(engine, c)) return false
  return cluster.replica.copy[bucket] === COPY_WHOLE && !cluster.replica.isApplying(bucket)
}

/** `MOVED` to the bucket's master as the agreed map has it, or `CLUSTERDOWN`. */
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
 * A client that came by --tls-port may reach no other. A node without one speaks TLS on its usual port, if it has a
 * certificate.
 */
export function portFor({isOfTlsPort}: Pick<Session, 'isOfTlsPort'>, {port, tlsPort = port}: MemberInfo): number {
  return isOfTlsPort ? tlsPort : port
}

export const WRITE_REFUSALS = ['memory', 'min-replicas', 'disk'] as const
type WriteRefusal = (typeof WRITE_REFUSALS)[number]

const ERR_NO_REPLICAS = 'NOREPLICAS Not enough good replicas to write.'
/** As Redis says it of a server with appendonly: what follows are the system's words. */
const DISK_FAILS = 'MISCONF Errors writing to the AOF file: '

/**
 * Why a write to the bucket, or with -1 to any bucket of ours, is refused though it is served here; null: it is not.
 */
export function writeRefusal(engine: ClusterPort, bucket: number): string | null {
  if (engine.minReplicas > 0 && lacksReplicas(engine, bucket)) return ERR_NO_REPLICAS
  const disk = engine.cluster?.disk
  return disk && disk.problem !== '' && lacksDisk(engine, bucket) ? DISK_FAILS + disk.problem : null
}

/** The reasons for which this node refuses some or all writes now. */
export function refusedWrites(engine: ClusterPort): WriteRefusal[] {
  if (engine.roles.servingCount === 0) return []
  const isDiskBad = (engine.cluster?.disk?.problem ?? '') !== ''
  const refusals: Readonly<Record<WriteRefusal, boolean>> = {
    memory: engine.eviction.isExhausted,
    'min-replicas': engine.minReplicas > 0 && lacksReplicas(engine, -1),
    disk: isDiskBad && lacksDisk(engine, -1),
  }
  return WRITE_REFUSALS.filter((reason) => refusals[reason])
}

/** Why nothing may be written that needs this feature level, or null. */
export function levelRefusal({cluster}: ClusterPort, level: number): string | null {
  if (level === LEVEL_FIRST || !cluster || cluster.map.level >= level) return null
  return `ERR this needs feature level ${level}, and the cluster is at ${cluster.map.level}: see kv cluster upgrade`
}

/** True for the words of `writeRefusal`. */
export function isRefusal(problem: string): boolean {
  return problem === ERR_NO_REPLICAS || problem.startsWith(DISK_FAILS)
}

/** True if this node's disk fails, and a change of the bucket would be on no other in time. */
function lacksDisk({cluster, roles}: ClusterPort, bucket: number): boolean {
  const {disk, map, selfIndex, now} = cluster!
  if (bucket >= 0) return disk!.refuses(bucket, map, selfIndex, now)
  for (let one = 0; one < BUCKET_COUNT; one++) {
    if (roles.isServing(one) && disk!.refuses(one, map, selfIndex, now)) return true
  }
  return false
}

/**
 * True if the bucket, or with -1 any bucket of ours, has fewer in-sync copies beside the master's than a write needs
 * here.
 */
function lacksReplicas({cluster, minReplicas, roles}: ClusterPort, bucket: number): boolean {
  if (!cluster) return true
  if (bucket >= 0) return cluster.map.copyCount(bucket) <= minReplicas
  for (let one = 0; one < BUCKET_COUNT; one++) {
    if (roles.isServing(one) && cluster.map.copyCount(one) <= minReplicas) return true
  }
  return false
}
