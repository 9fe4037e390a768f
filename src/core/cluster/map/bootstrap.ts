/** The first entry of a cluster's Raft log. */
import {levelOf} from '../../../base/feature-level.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {CatalogContent} from '../../../record/catalog.ts'
import type {StoredSetting} from './catalog.ts'
import type {MapEntry} from './entry.ts'
import type {MemberInfo} from './member.ts'

/** The choices of the node that creates a cluster. */
export interface Founding {
  readonly buckets?: readonly number[] | undefined
  /** The feature level to begin at, if it is not the newest. Only the simulator sets it. */
  readonly level?: number | undefined
  readonly fsync?: FsyncMode | undefined
  readonly catalog?: CatalogContent | undefined
  readonly settings?: readonly StoredSetting[]
}

export function genesisOf(clusterId: string, replicas: number, member: MemberInfo, founding: Founding): MapEntry {
  const {buckets, level = levelOf(member.incarnation), fsync, catalog, settings = []} = founding
  const some = {...(buckets && {buckets: formatBuckets(buckets)}), ...(fsync && {fsync}), ...(catalog && {catalog})}
  const kept = settings.length > 0 && {settings}
  return {type: 'genesis', clusterId, replicas, member, ...some, ...kept, level}
}
