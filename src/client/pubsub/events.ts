/** The events that a subscription delivers. */

export interface MessageEvent {
  readonly type: 'message'
  readonly channel: string
  /** The payload as text. */
  readonly message: string
  /** The payload as bytes. */
  readonly bytes: Buffer
  /** The pattern that matched, if it was one. */
  readonly pattern: string | undefined
}

/** Messages may be missing before this point. */
export interface GapEvent {
  readonly type: 'gap'
  /** `lost`: there was no connection for a while. `overflow`: the reader was too slow. */
  readonly reason: 'lost' | 'overflow'
  /** Why the connection was lost, or how many messages were dropped. */
  readonly detail: string
}

export type SubscriptionEvent = MessageEvent | GapEvent
