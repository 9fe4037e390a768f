/**
 * What one session is subscribed to. A session without subscriptions has no such object, so that the request path
 * checks with one load.
 */

export const CHANNEL = 0
export const PATTERN = 1
/** Of one bucket: who is subscribed must ask that bucket's master. */
export const SHARD = 2
export type Kind = typeof CHANNEL | typeof PATTERN | typeof SHARD

export class Subscriptions {
  readonly names: readonly [Set<string>, Set<string>, Set<string>] = [new Set(), new Set(), new Set()]

  /** What clients are told that they have: channels and patterns are counted together. */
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
