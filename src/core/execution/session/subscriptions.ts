/**
 * The subscriptions of one session. A session without any has no such object, so that the request path needs only one
 * null check.
 */

export const CHANNEL = 0
export const PATTERN = 1
/** A sharded channel. It belongs to a bucket, and clients must subscribe on that bucket's master. */
export const SHARD = 2
export type Kind = typeof CHANNEL | typeof PATTERN | typeof SHARD
/** The command that subscribes, by kind. */
export const SUBSCRIBE_COMMANDS = ['subscribe', 'psubscribe', 'ssubscribe'] as const

export class Subscriptions {
  readonly names: readonly [Set<string>, Set<string>, Set<string>] = [new Set(), new Set(), new Set()]

  /** The subscription count that replies report. Channels and patterns are counted together. */
  count(kind: Kind): number {
    const [channels, patterns, shard] = this.names
    return kind === SHARD ? shard.size : channels.size + patterns.size
  }

  get isEmpty(): boolean {
    return this.names.every((names) => names.size === 0)
  }
}

const EVENT_PREFIX = '__key'

/** True if the channel or pattern may get the keyspace notification of a client's write. */
export function hearsWrites(kind: number, name: string): boolean {
  if (kind === SHARD || /^__keyevent@.{1,4}__:(expired|evicted)$/.test(name)) return false
  const wildcardAt = kind === PATTERN ? name.search(/[*?[\\]/) : -1
  return name.startsWith(EVENT_PREFIX) || (wildcardAt >= 0 && EVENT_PREFIX.startsWith(name.slice(0, wildcardAt)))
}
