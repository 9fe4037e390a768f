/**
 * `client-output-buffer-limit`: how much unread output a client may have before it is disconnected, because that output takes memory here. The classes, the
 * syntax and the `pubsub` values are Redis'. A subscriber cannot control how fast messages arrive, so its limit is smaller. `normal` clients get only what they
 * ask for.
 */
import {
  UNREAD_MESSAGE_BYTES_MAX,
  UNREAD_MESSAGE_BYTES_SOFT,
  UNREAD_MESSAGE_SOFT_MS,
  UNREAD_REPLY_BYTES_MAX,
} from '../../constants.ts'
import {parseBytes} from '../../core/commands/server/config/setting-value.ts'
import type {Session} from '../../core/execution/session.ts'

export interface OutputLimit {
  /** More than this is too much at once. */
  readonly hardBytes: number
  /** More than this is too much if it stays so for `softMs`; 0: no such limit. */
  readonly softBytes: number
  readonly softMs: number
}

/** `slave`, `replica` and `master` are taken and mean nothing: peers have a port of their own. */
const CLASSES = ['normal', 'pubsub', 'slave', 'replica', 'master']

export class OutputLimits {
  #normal: OutputLimit = {hardBytes: UNREAD_REPLY_BYTES_MAX, softBytes: 0, softMs: 0}
  #pubsub: OutputLimit = {
    hardBytes: UNREAD_MESSAGE_BYTES_MAX,
    softBytes: UNREAD_MESSAGE_BYTES_SOFT,
    softMs: UNREAD_MESSAGE_SOFT_MS,
  }

  of({subscriptions}: Session): OutputLimit {
    return subscriptions === null ? this.#normal : this.#pubsub
  }

  get text(): string {
    return `normal ${words(this.#normal)} pubsub ${words(this.#pubsub)}`
  }

  /** `<class> <hard limit> <soft limit> <soft seconds>`, one group or several. Says what is wrong with it, in Redis' words, or null. */
  set(value: string): string | null {
    const parts = value.trim().split(/\s+/)
    if (parts.length % 4 !== 0) return 'Wrong number of arguments in buffer limit configuration.'
    const limits = new Map<string, OutputLimit>()
    for (let i = 0; i < parts.length; i += 4) {
      const [name, hard, soft, seconds] = parts.slice(i, i + 4) as [string, string, string, string]
      if (!CLASSES.includes(name.toLowerCase())) return 'Invalid client class specified in buffer limit configuration.'
      const [hardBytes, softBytes] = [parseBytes(hard), parseBytes(soft)]
      if (Number.isNaN(hardBytes) || Number.isNaN(softBytes) || !/^[0-9]{1,9}$/.test(seconds)) {
        return 'Error in hard, soft or soft_seconds setting in buffer limit configuration.'
      }
      // "No limit" is ours: one client must not take the memory of all.
      const limit = {hardBytes: hardBytes || UNREAD_REPLY_BYTES_MAX, softBytes, softMs: Number(seconds) * 1000}
      limits.set(name.toLowerCase(), limit)
    }
    this.#normal = limits.get('normal') ?? this.#normal
    this.#pubsub = limits.get('pubsub') ?? this.#pubsub
    return null
  }
}

function words({hardBytes, softBytes, softMs}: OutputLimit): string {
  return `${hardBytes} ${softBytes} ${softMs / 1000}`
}

/** Whether one client is too far behind; remembers since when it is above its soft limit. */
export class OutputLimiter {
  readonly #limits: OutputLimits
  readonly #session: Session
  #sinceMs = 0

  constructor(limits: OutputLimits, session: Session) {
    this.#limits = limits
    this.#session = session
  }

  /** To be asked before more is added to the `bytes` that the client has not read yet: so one reply or message may be larger than the limit. */
  isExceeded(bytes: number): boolean {
    return bytes > this.#limits.of(this.#session).hardBytes || this.isSoftExceeded(bytes)
  }

  /** To be asked at any time. */
  isSoftExceeded(bytes: number): boolean {
    const {softBytes, softMs} = this.#limits.of(this.#session)
    if (softBytes === 0 || bytes <= softBytes) {
      this.#sinceMs = 0
      return false
    }
    const nowMs = performance.now()
    if (this.#sinceMs === 0) this.#sinceMs = nowMs
    return nowMs - this.#sinceMs > softMs
  }
}
