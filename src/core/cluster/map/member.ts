/** A member of the cluster map. */
import type {CorePlace} from '../../../base/core-place.ts'

/** Whether masters wait for a data-log node. */
export type LogMode = 'async' | 'sync'

export interface MemberInfo {
  /** 40 hex digits. */
  readonly id: string
  /** Hex digits, others at each start of the process. */
  readonly incarnation: string
  readonly host: string
  readonly port: number
  readonly peerHost: string
  readonly peerPort: number
  /** Holds no buckets. */
  readonly isVoterOnly: boolean
  /** A data-log node: is it to be waited for? Absent: it is none. */
  readonly log?: LogMode
  /** Of its kv; absent: older than 0.2. Whatever somebody says of itself: for people only. */
  readonly version?: string
  /** What fails together with it; see base/zone.ts. Absent: its host. */
  readonly zone?: string
  readonly standalonePort?: number
  readonly sentinelPort?: number
  /** A second standalone port, which calls itself a replica. */
  readonly replicaPort?: number
  /** A second client port, which speaks only TLS. */
  readonly tlsPort?: number
  readonly core?: CorePlace
  /** It keeps its id, its vote and its buckets when it restarts. Absent: it does not, or is older than 0.8. */
  readonly hasDataDir?: boolean
}

export const STOPS = ['restart', 'leave', 'cluster', 'drained'] as const

/** What a member had before a planned stop (stops.ts). It lasts until the member has that again, or the wait ends. */
export interface Absence {
  /** Bucket ranges. */
  readonly copies: string
  readonly masters: string
  readonly waitMs: number
  /** Unix ms: when it went away, or came back. Absent: it is still stopping. */
  readonly since?: number
  /** It hands over its copies too, because writes need all of them. */
  readonly copiesFirst?: boolean
}

export interface Member extends MemberInfo {
  /** Its place in the map's list, one byte. Snapshots and JSON call it `slot`. */
  readonly index: number
  isDown: boolean
  /** Back with what it has on its disk, and down until it is decided who goes on with that (returning-members.ts). */
  isRecovering?: boolean
  isLeaving: boolean
  /** It cannot write what it holds to its disk; absent: it can. */
  hasBadDisk?: boolean
  /** A synchronous data-log node that every master waits for: never while it is down or leaving. */
  isLogOn: boolean
  /** How this process stops; absent: it does not. */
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

/** A member as it begins. */
export function newcomer(member: MemberInfo, index: number): Member {
  return {...member, index, isDown: false, isLeaving: false, isLogOn: false}
}

export function sameAddress(a: MemberInfo, b: MemberInfo): boolean {
  return a.host === b.host && a.port === b.port && a.peerHost === b.peerHost && a.peerPort === b.peerPort
}
