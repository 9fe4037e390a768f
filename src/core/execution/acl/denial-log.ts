/**
 * Records what this node has denied, for ACL LOG and the counters. A denial that repeats within a minute is counted in
 * its existing entry.
 */

/** Entries of ACL LOG, unless acllog-max-len says otherwise. */
const ACL_LOG_LENGTH_DEFAULT = 128

export const REASONS = ['auth', 'command', 'key', 'channel', 'database'] as const
export type Reason = (typeof REASONS)[number]

export interface Denial {
  readonly reason: Reason
  readonly context: 'toplevel' | 'multi' | 'lua'
  /** The command, key, channel or database. */
  readonly object: string
  readonly user: string
  /** As CLIENT INFO says it. */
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
/** So many of the newest entries are looked at for one that is alike. */
const GROUP_ENTRIES = 10

export class DenialLog {
  /** The newest first. */
  entries: LoggedDenial[] = []
  readonly counts = new Map<Reason, number>()
  /** A smaller one holds from the next denial on. */
  lengthMax = ACL_LOG_LENGTH_DEFAULT
  #nextId = 0

  add(denial: Denial): void {
    const {entries} = this
    const {reason, context, object, user, at} = denial
    this.counts.set(reason, (this.counts.get(reason) ?? 0) + 1)
    const isAlike = (one: Denial): boolean =>
      one.reason === reason && one.context === context && one.object === object && one.user === user
    const index = entries.slice(0, GROUP_ENTRIES).findIndex((one) => isAlike(one) && Math.abs(at - one.at) <= GROUP_MS)
    const {id, count, firstAt} = index < 0 ? {id: this.#nextId++, count: 0, firstAt: at} : entries.splice(index, 1)[0]!
    entries.unshift({...denial, id, count: count + 1, firstAt})
    entries.splice(this.lengthMax)
  }
}
