/** Counters for INFO and metrics. They only grow, until CONFIG RESETSTAT sets them to zero as it does in Redis. */
import {BucketStats} from './bucket-stats.ts'
import {HotKeys} from './hot-keys.ts'
import {LatencyMonitor} from './latency.ts'
import {CommandLog, LARGE_BYTES_DEFAULT, SLOW_US_DEFAULT} from './slowlog.ts'
import type {HostFacts} from '../host.ts'

/**
 * The host's counters that CONFIG RESETSTAT resets. The host keeps counting, so the values at the last reset are
 * subtracted.
 */
type HostCounter =
  | 'connectionsReceived'
  | 'connectionsRejected'
  | 'connectionsTooSlow'
  | 'connectionsEvicted'
  | 'bytesIn'
  | 'bytesOut'
  | 'loopCycles'
  | 'loopBusyUs'

const ERR = 'ERR'
/** Error codes are limited in number and length, because scripts can invent them. */
const CODES_MAX = 128
const CODE_CHARS_MAX = 32

export class EngineStats {
  readonly buckets = new BucketStats()
  readonly hotKeys = new HotKeys()
  readonly latency = new LatencyMonitor()
  readonly slowlog = new CommandLog(SLOW_US_DEFAULT)
  readonly largeRequests = new CommandLog(LARGE_BYTES_DEFAULT)
  readonly largeReplies = new CommandLog(LARGE_BYTES_DEFAULT)
  /** Commands since the start. CONFIG RESETSTAT does not reset this. */
  commandsEver = 0
  #commandsBefore = 0
  keyspaceHits = 0
  keyspaceMisses = 0
  errorReplies = 0
  /** The number of errors for each error code, which is the first word. */
  readonly errors = new Map<string, number>()
  /** The most bytes that keys and values took at any tick. CONFIG RESETSTAT does not reset this. */
  usedBytesPeak = 0
  #before: HostFacts | null = null

  get commandsProcessed(): number {
    return this.commandsEver - this.#commandsBefore
  }

  /** Takes a command out of `commandsProcessed`, because another node counts it. */
  uncountCommand(): void {
    this.#commandsBefore++
  }

  /** `text`: the error as the client gets it, without the `-`. */
  countError(text: string): void {
    const end = text.indexOf(' ')
    const word = end < 0 || end > CODE_CHARS_MAX ? ERR : text.slice(0, end)
    const code = this.errors.has(word) || (this.errors.size < CODES_MAX && /^\w+$/.test(word)) ? word : ERR
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1)
    this.errorReplies++
  }

  /** The value of a host counter since the last reset. */
  since(facts: HostFacts, name: HostCounter): number {
    return facts[name] - (this.#before?.[name] ?? 0)
  }

  reset(facts: HostFacts): void {
    this.#commandsBefore = this.commandsEver
    this.keyspaceHits = 0
    this.keyspaceMisses = 0
    this.errorReplies = 0
    this.errors.clear()
    this.#before = facts
  }
}
