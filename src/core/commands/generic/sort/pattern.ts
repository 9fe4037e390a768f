/**
 * A pattern of BY or GET. Its first `*` stands for the element, a following `->field` names a field of a hash, and `#`
 * alone is the element itself.
 */
import {KEY_BYTES_MAX} from '../../../../constants.ts'
import {EVENT_MISS} from '../../../storage/changes/events.ts'
import {TYPE_HASH, TYPE_STRING, typeOf} from '../../../storage/keyspace/node.ts'
import {stringBytes} from '../../../storage/types/string/string-store.ts'
import {nameRefusal} from '../../../execution/database/spread-buckets.ts'
import {isReceiptKey} from '../../../../base/receipt-key.ts'
import {patternParts, staysInBucket} from '../../../../protocol/sort-patterns.ts'
import type {Spread} from '../../../../base/spread.ts'
import type {Context, CommandPort} from '../../../execution/context.ts'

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
  readonly #field: Buffer | null
  /** True if the pattern names a temporary hash, which has each element's value (routing/crossing/sort-plan.ts). */
  readonly #isFetched: boolean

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
    const {star, keyEnd, field} = patternParts(text)
    this.#star = star
    this.#end = keyEnd
    this.#field = field
    this.#isFetched = c.isOfBranch && isReceiptKey(text)
  }

  get readsKeys(): boolean {
    return this.#star >= 0 || this.#isFetched
  }

  get bytes(): number {
    return this.#text.length
  }

  get staysInBucket(): boolean {
    return staysInBucket(this.#text, this.#bucket)
  }

  /** The value that the pattern selects for this element, or null. It may be a view of the keyspace. */
  valueFor(element: Buffer): Buffer | null {
    if (this.isElement) return element
    if (!this.readsKeys || element.length > KEY_BYTES_MAX) return null
    const text = this.#text
    const {keyspace} = this.#engine
    const {memory, types} = keyspace
    const node = this.#isFetched
      ? keyspace.find(this.#bucket, keyspace.hash(text, 0, text.length), text, 0, text.length)
      : this.#find(Buffer.concat([text.subarray(0, this.#star), element, text.subarray(this.#star + 1, this.#end)]))
    const field = this.#isFetched ? element : this.#field
    if (node === 0) return null
    if (field === null) return typeOf(memory, node) === TYPE_STRING ? stringBytes(memory, node) : null
    const {hashes} = types
    if (typeOf(memory, node) !== TYPE_HASH || !hashes.get(node, field, 0, field.length)) return null
    return hashes.expireAt > this.#now ? hashes.bytes.subarray(hashes.offset, hashes.offset + hashes.length) : null
  }

  /**
   * The error if the spread database cannot have keys with such names, or null. Only for a pattern that stays in the
   * bucket, whose hash tag is fixed.
   */
  get refusal(): string | null {
    return this.#spread && !this.#isFetched ? nameRefusal(this.#spread, this.#text) : null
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
