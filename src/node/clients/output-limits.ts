/**
 * `client-output-buffer-limit`: how much unread output a client may have before it is disconnected, because that output
 * takes memory here. The classes, the syntax and the `pubsub` values are Redis'. A subscriber cannot control how fast
 * messages arrive, so its limit is smaller. `normal` clients get only what they ask for.
 */
import {UNREAD_REPLY_BYTES_MAX} from '../../constants.ts'
import {DEFAULT_CLIENT_LIMITS, type OutputLimit} from '../../protocol/client-limits.ts'
import {parseBytes} from '../../core/commands/server/config/setting-value.ts'
import type {Session} from '../../core/execution/session/session.ts'

/** `slave`, `replica` and `master` are accepted and ignored, because peers use a separate port. */
const CLASSES = ['normal', 'pubsub', 'slave', 'replica', 'master']

export class OutputLimits {
  normal = DEFAULT_CLIENT_LIMITS.normal
  pubsub = DEFAULT_CLIENT_LIMITS.pubsub

  of({subscriptions}: Session): OutputLimit {
    return subscriptions === null ? this.normal : this.pubsub
  }

  get text(): string {
    return `normal ${words(this.normal)} pubsub ${words(this.pubsub)}`
  }

  /**
   * Parses one or more groups of `<class> <hard limit> <soft limit> <soft seconds>`. Returns Redis' error text for an
   * invalid value, otherwise null.
   */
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
      // A hard limit of 0 is unlimited in Redis. kv applies its own maximum, so one client cannot use all memory.
      const limit = {hardBytes: hardBytes || UNREAD_REPLY_BYTES_MAX, softBytes, softMs: Number(seconds) * 1000}
      limits.set(name.toLowerCase(), limit)
    }
    this.normal = limits.get('normal') ?? this.normal
    this.pubsub = limits.get('pubsub') ?? this.pubsub
    return null
  }
}

function words({hardBytes, softBytes, softMs}: OutputLimit): string {
  return `${hardBytes} ${softBytes} ${softMs / 1000}`
}
