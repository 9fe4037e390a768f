/**
 * A pattern of BY or GET. Its first `*` stands for the element, a following `->field` names a field of a hash, and `#`
 * alone is the element itself.
 */
import {keyBucket} from '../../../../base/crc16.ts'
import {KEY_BYTES_MAX} from '../../../../constants.ts'
import {EVENT_MISS} from '../../../storage/changes/events.ts'
import {TYPE_HASH, TYPE_STRING, typeOf} from '../../../storage/keyspace/node.ts'
import {stringBytes} from '../../../storage/types/string/string-store.ts'
import {nameRefusal} from '../../../execution/database/spread-buckets.ts'
import type {Spread} from '../../../../base/spread.ts'
import type {Context, CommandPort} from '../../../execution/context.ts'

const ARROW = '->'

export class Pattern {
  readonly isElement: boolean
  readonly #engine: CommandPort
  readonly #bucket: number
  /** Expiry is checked against the time at which the command began. */
  readonly #now: number
  /** Null unless the command is for the spread database. */
  readonly #spread: Spread | null
  readonly #touches: boolean
  readonly #text: Buffer
  readonly #star: number
  /** Where the key's name ends. */
  readonly #end: number

  /** The pattern is argument `i`. */
  constructor(c: Context, i: number) {
    const text = c.database === null ? c.copy(i) : Buffer.concat([c.database.prefix, c.copy(i)])
    this.isElement = c.is(i, '#')
    this.#engine = c.engine
    this.#bucket = c.bucket
    this.#spread = c.database?.isSpread ? c.engine.databases.spread : null
    this.#now = c.expiredAt
    this.#touches = !c.session.isNoTouch
    this.#text = text
    this.#star = text.indexOf('*')
    const arrow = text.indexOf(ARROW, this.#star + 1)
    this.#end = arrow >= 0 && arrow + ARROW.length < text.length ? arrow : text.length
  }

  get readsKeys(): boolean {
    return this.#star >= 0
  }

  get bytes(): number {
    return this.#text.length
  }

  /**
   * True if all keys that the pattern forms are in the command's bucket. As in Valkey, no special character of a glob
   * may come before the end of the hash tag.
   */
  get staysInBucket(): boolean {
    const text = this.#text
    const open = text.indexOf('{')
    const close = open < 0 ? -1 : text.indexOf('}', open)
    const deciding = close > open + 1 ? text.subarray(0, close + 1) : text
    if ([...'*?[\\'].some((special) => deciding.includes(special))) return false
    return keyBucket(deciding, 0, deciding.length) === this.#bucket
  }

  /** The value that the pattern selects for this element, or null. It may be a view of the keyspace. */
  valueFor(element: Buffer): Buffer | null {
    if (this.isElement) return element
    if (!this.readsKeys || element.length > KEY_BYTES_MAX) return null
    const text = this.#text
    const {memory, types} = this.#engine.keyspace
    const node = this.#find(
      Buffer.concat([text.subarray(0, this.#star), element, text.subarray(this.#star + 1, this.#end)]),
    )
    if (node === 0) return null
    if (this.#end === text.length) return typeOf(memory, node) === TYPE_STRING ? stringBytes(memory, node) : null
    const {hashes} = types
    const field = this.#end + ARROW.length
    if (typeOf(memory, node) !== TYPE_HASH || !hashes.get(node, text, field, text.length - field)) return null
    return hashes.expireAt > this.#now ? hashes.bytes.subarray(hashes.offset, hashes.offset + hashes.length) : null
  }

  /**
   * The error if the spread database cannot have keys with such names, or null. Only for a pattern that stays in the
   * bucket, whose hash tag is fixed.
   */
  get refusal(): string | null {
    return this.#spread && nameRefusal(this.#spread, this.#text)
  }

  /**
   * Like `Context.lookupRead`, but does not delete an expired key, because the job may be in the middle of writing its
   * own records.
   */
  #find(key: Buffer): number {
    const {keyspace, effects, stats, roles} = this.#engine
    const node = keyspace.find(this.#bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    if (node !== 0 && !keyspace.isExpired(node, this.#now) && !keyspace.tags.isReceipt(node)) {
      stats.keyspaceHits++
      if (this.#touches) keyspace.usage.touch(node)
      return node
    }
    stats.keyspaceMisses++
    const {events} = effects
    if ((events.mask & EVENT_MISS) !== 0 && roles.isServing(this.#bucket))
      events.emit(EVENT_MISS, 'keymiss', key, 0, key.length)
    return 0
  }
}
