/**
 * Keyspace notifications: what happened to which key, published to subscribers of this node (CONFIG SET
 * notify-keyspace-events).
 *
 *   __keyspace@0__:<key>    carries the event          __keyevent@0__:<event>    carries the key
 *
 * Databases have their own, cluster-wide setting. Their events carry the database index and the key without its tag,
 * and reach the standalone port of all nodes.
 *
 * Commands name their events as Redis does (`Context.notify`). Events for expiry, eviction and new keys come from
 * effects.ts. Only a master executes commands, so replicas publish nothing. While notifications are off, `mask` is 0
 * and a command checks nothing else.
 */
import {NO_TAG} from '../../../base/database-tag.ts'
import {hiddenBytes, ownerOf, type Spread} from '../../../base/spread.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'

export const EVENT_GENERIC = 4
export const EVENT_STRING = 8
export const EVENT_LIST = 16
export const EVENT_SET = 32
export const EVENT_HASH = 64
export const EVENT_SORTED_SET = 128
export const EVENT_EXPIRED = 256
export const EVENT_EVICTED = 512
export const EVENT_STREAM = 1024
export const EVENT_MISS = 2048
/** The events of JSON documents and Bloom filters. */
export const EVENT_MODULE = 8192
export const EVENT_NEW = 16_384
const BY_KEY = 1
const BY_EVENT = 2

/** Letters of the setting, in the order in which Redis gives them back. */
const CLASSES: readonly (readonly [letter: string, bit: number])[] = [
  ['g', EVENT_GENERIC],
  ['$', EVENT_STRING],
  ['l', EVENT_LIST],
  ['s', EVENT_SET],
  ['h', EVENT_HASH],
  ['z', EVENT_SORTED_SET],
  ['x', EVENT_EXPIRED],
  ['e', EVENT_EVICTED],
  ['t', EVENT_STREAM],
  ['d', EVENT_MODULE],
  ['n', EVENT_NEW],
]
const OTHERS: readonly (readonly [letter: string, bit: number])[] = [
  ['K', BY_KEY],
  ['E', BY_EVENT],
  ['m', EVENT_MISS],
]
/**
 * The classes that the letter `A` stands for. `n` is not among them, but as in Redis, CONFIG GET omits `n` when it
 * shows `A`.
 */
const ALL = CLASSES.reduce((bits, [, bit]) => bits | bit, 0) & ~EVENT_NEW

/**
 * The catalog's value for "an operator has turned events off", from feature level 7 on. In the catalog, 0 means that
 * the cluster has no setting.
 */
export const EVENTS_OFF = 1 << 30

/** Parses a setting such as `KEA` into bits. Returns null if it has an unknown letter. */
export function parseEvents(text: string): number | null {
  let bits = 0
  for (const letter of text) {
    const bit = letter === 'A' ? ALL : [...CLASSES, ...OTHERS].find(([known]) => known === letter)?.[1]
    if (bit === undefined) return null
    bits |= bit
  }
  return bits
}

/** Formats the setting as CONFIG GET shows it. */
export function formatEvents(bits: number): string {
  const classes = (bits & ALL) === ALL ? 'A' : lettersOf(CLASSES, bits)
  return classes + lettersOf(OTHERS, bits)
}

function lettersOf(table: readonly (readonly [string, number])[], bits: number): string {
  return table.map(([letter, bit]) => ((bits & bit) !== 0 ? letter : '')).join('')
}

function classesOf(bits: number): number {
  return (bits & (BY_KEY | BY_EVENT)) === 0 ? 0 : bits & ~(BY_KEY | BY_EVENT)
}

/** True if a client's write may cause a notification under this setting. */
export function reportsWrites(bits: number): boolean {
  return (classesOf(bits) & ~(EVENT_EXPIRED | EVENT_EVICTED | EVENT_MISS)) !== 0
}

export interface KeyEventListener {
  /**
   * Publishes to the subscribers of standalone ports if `isOfDatabase`, otherwise to those of this node's cluster port.
   */
  publish(channel: Buffer, message: Buffer, isOfDatabase: boolean): void
  /** The index of the database that has this tag. */
  indexOf(tag: number): number
}

export class KeyEvents {
  #setting = 0
  #databaseSetting = 0
  /** The setting from the node's configuration. The databases use it while the cluster has no setting. */
  startSetting = 0
  /** The classes of events that are published under either setting. 0 means that notifications are off. */
  mask = 0
  spread: Spread | null = null
  readonly listener: KeyEventListener

  constructor(listener: KeyEventListener) {
    this.listener = listener
  }

  get setting(): number {
    return this.#setting
  }

  set setting(bits: number) {
    this.#setting = bits
    this.mask = classesOf(bits) | classesOf(this.#databaseSetting)
  }

  get databaseSetting(): number {
    return this.#databaseSetting
  }

  set databaseSetting(bits: number) {
    this.#databaseSetting = bits
    this.mask = classesOf(bits) | classesOf(this.#setting)
  }

  /**
   * Publishes `event`, of the class `kind`, for the key `bytes[from, from + length)`. The caller has already checked
   * `mask`.
   */
  emit(kind: number, event: string, bytes: Buffer, from: number, length: number): void {
    if (isReceiptKey(bytes, from, length)) return
    const key = Buffer.from(bytes.subarray(from, from + length))
    if ((this.#setting & kind) !== 0) this.#publish(event, key, 0, false)
    const tag = (this.#databaseSetting & kind) === 0 ? NO_TAG : ownerOf(this.spread, key)
    if (tag !== NO_TAG) this.#publish(event, key.subarray(hiddenBytes(tag, key)), this.listener.indexOf(tag), true)
  }

  #publish(event: string, key: Buffer, index: number, isOfDatabase: boolean): void {
    const bits = isOfDatabase ? this.#databaseSetting : this.#setting
    if ((bits & BY_KEY) !== 0)
      this.listener.publish(
        Buffer.concat([Buffer.from(`__keyspace@${index}__:`), key]),
        Buffer.from(event),
        isOfDatabase,
      )
    if ((bits & BY_EVENT) !== 0) this.listener.publish(Buffer.from(`__keyevent@${index}__:${event}`), key, isOfDatabase)
  }
}
