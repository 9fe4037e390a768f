/** The settings that limit a client's connection. A node applies them to its clients, and `kv proxy` to its own. */
import {
  REQUEST_BYTES_MAX,
  UNREAD_MESSAGE_BYTES_MAX,
  UNREAD_MESSAGE_BYTES_SOFT,
  UNREAD_MESSAGE_SOFT_MS,
  UNREAD_REPLY_BYTES_MAX,
} from '../constants.ts'

/** One class of `client-output-buffer-limit`. */
export interface OutputLimit {
  /** A client with more unread bytes is disconnected at once. */
  readonly hardBytes: number
  /** A client that has more unread bytes for `softMs` is disconnected too; 0: no such limit. */
  readonly softBytes: number
  readonly softMs: number
}

export interface ClientLimits {
  readonly normal: OutputLimit
  readonly pubsub: OutputLimit
  /** `timeout` and `maxmemory-clients`; 0: no limit. */
  readonly idleMs: number
  readonly totalBytes: number
  /** `client-query-buffer-limit`. */
  readonly inputBytes: number
}

export const DEFAULT_CLIENT_LIMITS: ClientLimits = {
  normal: {hardBytes: UNREAD_REPLY_BYTES_MAX, softBytes: 0, softMs: 0},
  pubsub: {hardBytes: UNREAD_MESSAGE_BYTES_MAX, softBytes: UNREAD_MESSAGE_BYTES_SOFT, softMs: UNREAD_MESSAGE_SOFT_MS},
  idleMs: 0,
  totalBytes: 0,
  inputBytes: REQUEST_BYTES_MAX,
}

/** Decides whether one client has too much unread output. */
export class OutputLimiter {
  readonly #nowMs: () => number
  /** When the client passed its soft limit; null: it is below that. */
  #sinceMs: number | null = null

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Call this before adding to the unread `bytes`, so that one reply or message may be larger than the limit. */
  isExceeded(limit: OutputLimit, bytes: number): boolean {
    return bytes > limit.hardBytes || this.isSoftExceeded(limit, bytes)
  }

  /** Unlike `isExceeded`, this may be called at any time. */
  isSoftExceeded({softBytes, softMs}: OutputLimit, bytes: number): boolean {
    if (softBytes === 0 || bytes <= softBytes) {
      this.#sinceMs = null
      return false
    }
    const nowMs = this.#nowMs()
    return nowMs - (this.#sinceMs ??= nowMs) > softMs
  }
}
