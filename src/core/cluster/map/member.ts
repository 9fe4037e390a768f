/** A member of the cluster map. */
import type {CorePlace} from '../../../base/core-place.ts'

/** Whether masters wait for a data-log node. */
export type LogMode = 'async' | 'sync'

export interface MemberInfo {
  /** 40 hex digits. */
  readonly id: string
  /** Hex digits that change at each start of the process. */
  readonly incarnation: string
  readonly host: string
  readonly port: number
  readonly peerHost: string
  readonly peerPort: number
  /** True if the member holds no buckets. */
  readonly isVoterOnly: boolean
  /** Present only for a data-log node. With `sync`, masters are to wait for it. */
  readonly log?: LogMode
  /** The member's kv version, absent before 0.2. It is self-reported, and only for display. */
  readonly version?: string
  /** The member's failure zone (base/zone.ts). The default is its host. */
  readonly zone?: string
  readonly standalonePort?: number
  readonly sentinelPort?: number
  /** A second standalone port, which reports itself to clients as a replica. */
  readonly replicaPort?: number
  /** A second client port, which accepts only TLS. */
  readonly tlsPort?: number
  readonly core?: CorePlace
  /** True if the member keeps its id, vote and buckets across restarts. Absent if it does not, or is older than 0.8. */
  readonly hasDataDir?: boolean
}

export const STOPS = ['restart', 'leave', 'cluster', 'drained'] as const

/** The buckets that a member had before a planned stop (stops.ts). Kept until it has them back, or the wait ends. */
export interface Absence {
  /** `copies` and `masters` are bucket ranges in text form. */
  readonly copies: string
  readonly masters: string
  readonly waitMs: number
  /** When the member went away or came back, in Unix ms. Absent while it is still stopping. */
  readonly since?: number
  /** True if the member hands over its replicas as well as its masters, because writes need every configured copy. */
  readonly copiesFirst?: boolean
}

export interface Member extends MemberInfo {
  /** The member's position in the map's list, which fits one byte. Snapshots and JSON call it `slot`. */
  readonly index: number
  isDown: boolean
  /**
   * True if the member has restarted from its disk, and counts as down until the leader has chosen its buckets' masters
   * (returning-members.ts).
   */
  isRecovering?: boolean
  isLeaving: boolean
  /** True if the member cannot write its buckets to disk. Absent if it can. */
  hasBadDisk?: boolean
  /** True for a synchronous data-log node that every master waits for. Never true while it is down or leaving. */
  isLogOn: boolean
  /** The kind of planned stop that this process is in. Absent if it is not stopping. */
  stop?: (typeof STOPS)[number]
  absence?: Absence
}

/** True if the member has stopped on purpose, and the cluster waits for it. */
export function isAway({isDown, absence}: Member): boolean {
  return isDown && absence !== undefined
}

export function isInClusterStop({stop}: Member): boolean {
  return stop === 'cluster' || stop === 'drained'
}

/** Returns the initial state of a member that has just joined. */
export function newcomer(member: MemberInfo, index: number): Member {
  return {...member, index, isDown: false, isLeaving: false, isLogOn: false}
}

export function sameAddress(a: MemberInfo, b: MemberInfo): boolean {
  return a.host === b.host && a.port === b.port && a.peerHost === b.peerHost && a.peerPort === b.peerPort
}
