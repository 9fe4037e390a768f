/** What one session is subscribed to. A session without subscriptions has no such object, so that the request path checks with one load. */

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
