/**
 * Records what this node has denied, for ACL LOG and the counters. A denial that repeats within a minute is counted in
 * its existing entry.
 */

/** The default of acllog-max-len: how many entries ACL LOG keeps. */
const ACL_LOG_LENGTH_DEFAULT = 128

export const REASONS = ['auth', 'command', 'key', 'channel', 'database'] as const
export type Reason = (typeof REASONS)[number]

export interface Denial {
  readonly reason: Reason
  readonly context: 'toplevel' | 'multi' | 'lua'
  /** The command, key, channel or database. */
  readonly object: string
  readonly user: string
  /** The client, in the format of CLIENT INFO. */
  readonly client: string
  /** Unix ms. */
  readonly at: number
}

export interface LoggedDenial extends Denial {
  readonly id: number
  readonly count: number
  readonly firstAt: number
}

const GROUP_MS = 60_000
/** A new denial is compared with this many of the newest entries, to find one that it repeats. */
const GROUP_ENTRIES = 10

export class DenialLog {
  /** The newest first. */
  entries: LoggedDenial[] = []
  readonly counts = new Map<Reason, number>()
  /** The most entries to keep. A lower limit takes effect at the next denial. */
  lengthMax = ACL_LOG_LENGTH_DEFAULT
  /** The number of entries ever created, which is also the id of the next one. */
  created = 0

  add(denial: Denial): void {
    const {entries} = this
    const {reason, context, object, user, at} = denial
    this.counts.set(reason, (this.counts.get(reason) ?? 0) + 1)
    const isAlike = (one: Denial): boolean =>
      one.reason === reason && one.context === context && one.object === object && one.user === user
    const index = entries.slice(0, GROUP_ENTRIES).findIndex((one) => isAlike(one) && Math.abs(at - one.at) <= GROUP_MS)
    const {id, count, firstAt} = index < 0 ? {id: this.created++, count: 0, firstAt: at} : entries.splice(index, 1)[0]!
    entries.unshift({...denial, id, count: count + 1, firstAt})
    entries.splice(this.lengthMax)
  }
}
