/**
 * Union, intersection and difference of sorted sets. Plain sets may be among the inputs, and their members have the
 * score 1. It reads keys only through the common type interface (type.ts), so it does not know how a set is stored.
 */
import {copyBytes, viewOf} from '../../../base/bytes.ts'
import {Change} from '../../../record/codec.ts'
import {TYPE_SORTED_SET, typeOf} from '../../storage/keyspace/node.ts'
import {isCheaperToExclude} from '../../storage/types/set/combined-sets.ts'
import {scoreIn} from '../../storage/types/sorted-set/member-record.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import type {Context} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'
import type {Steps} from '../../execution/running/generator-job.ts'

export const UNION = 'union'
export const INTERSECTION = 'inter'
export const DIFFERENCE = 'diff'
export type Operation = typeof UNION | typeof INTERSECTION | typeof DIFFERENCE

export const SUM = 'SUM'
export const MIN = 'MIN'
export const MAX = 'MAX'
/** As SUM, with every score taken as 1. */
export const TALLY = 'COUNT'
export type Aggregate = typeof SUM | typeof MIN | typeof MAX | typeof TALLY

/** The number of members that are read between two checks of the budget. */
const PORTION = 100
const NAMES_BYTES = 2048

export interface Combination {
  readonly operation: Operation
  /** The index of the first key argument, and the number of keys. */
  readonly first: number
  readonly count: number
  readonly weights: readonly number[] | null
  readonly aggregate: Aggregate
  /** The operation stops after this many members. */
  readonly limit: number
}

interface Input {
  readonly key: LockedKey
  readonly weight: number
  /** The number of members; 0 if the key is missing. */
  readonly count: number
  /** The key's node, valid only during the step `foundIn`. */
  node: number
  foundIn: number
}

interface Waiting {
  /** The position of the member's name in `#names`. */
  readonly from: number
  readonly length: number
  readonly value: number
}

export class CombinedMembers {
  #isDone = false
  readonly #keyspace: Keyspace
  readonly #combination: Combination
  readonly #expiredAt: number
  /** Sorted by size, the smallest first, except for a difference. */
  readonly #inputs: readonly Input[]
  /** A difference that copies the first key, then deletes the members of the others. */
  readonly #excludes: boolean
  #step = 0
  #at = 0
  #cursor = 0
  /** Members of an intersection or difference so far. */
  taken = 0
  /** Members of the first key that were not looked for in the others yet, and whether these are its last. */
  readonly #waiting: Waiting[] = []
  #isRead = false
  /** One buffer for all their names: a buffer for each takes longer than the lookups. */
  #names = Buffer.allocUnsafe(NAMES_BYTES)
  readonly #member = new Change()

  constructor(c: Context, combination: Combination) {
    this.#keyspace = c.keyspace
    this.#combination = combination
    this.#expiredAt = c.expiredAt
    const {operation, first, count: keys, weights} = combination
    const inputs: Input[] = []
    for (let i = 0; i < keys; i++) {
      const key = new LockedKey(c, first + i)
      // On a replica an expired key still exists, and `peek` hides it.
      const node = c.peek(first + i)
      const count = node === 0 ? 0 : c.types.of(node).parts!.count(node)
      inputs.push({key, count, node, foundIn: 0, weight: weights === null ? 1 : weights[i]!})
    }
    if (operation !== DIFFERENCE) inputs.sort((a, b) => a.count - b.count)
    this.#inputs = inputs
    this.#excludes = operation === DIFFERENCE && isCheaperToExclude(inputs)
    this.#isDone = operation !== UNION && inputs[0]!.count === 0
  }

  /** Adds the members to a large set. `target` 0: the members of an intersection are only counted. */
  *fill(target: number): Steps {
    while (!this.#isDone) {
      this.#step++
      yield this.#combination.operation === UNION || this.#excludes ? this.#walk(target) : this.#choose(target)
    }
  }

  /**
   * 0: there is no such key. Nodes move between steps, and a step looks up only the keys that it uses: there may be a
   * million.
   */
  #nodeOf(input: Input): number {
    if (input.count === 0) return 0
    if (input.foundIn !== this.#step) input.node = input.key.find()
    input.foundIn = this.#step
    return input.node
  }

  /** One step of a union, or of a difference by exclusion: reads the keys one after the other. Returns the cost. */
  #walk(target: number): number {
    const {sortedSets} = this.#keyspace.types
    const input = this.#inputs[this.#at]!
    const isExcluding = this.#excludes && this.#at > 0
    let cost = 1
    this.#readPortion(input, (bytes, off, len, value) => {
      cost += 2
      if (isExcluding) return sortedSets.large.delete(target, bytes, off, len)
      const score = this.#weighted(value, input.weight)
      const isThere = this.#at > 0 && sortedSets.get(target, bytes, off, len)
      sortedSets.large.set(target, bytes, off, len, isThere ? this.#together(sortedSets.score, score) : score)
    })
    if (this.#cursor === 0) this.#at++
    this.#isDone = this.#at === this.#inputs.length
    return cost
  }

  /**
   * Visits the input's next members; `#cursor` is 0 after the last. A sorted set is read in its order: the result's
   * tree then grows in one place, which is several times faster than at random places.
   */
  #readPortion(input: Input, visit: MemberVisitor): void {
    const {types} = this.#keyspace
    const node = this.#nodeOf(input)
    if (node === 0) this.#cursor = 0
    else if (this.#isScored(node)) {
      const portion = Math.min(PORTION, input.count - this.#cursor)
      types.sortedSets.walk(node, this.#cursor, portion, 1, visit)
      this.#cursor = (this.#cursor + portion) % input.count
    } else
      this.#cursor = types.scan(node, this.#cursor, PORTION, ({part, partOff, partLen, at}) => {
        if (at > this.#expiredAt) visit(part, partOff, partLen, 1)
      })
  }

  /**
   * One step of an intersection or difference: looks up members of the first key in the other keys. It takes few
   * members at a time, because there may be thousands of keys.
   */
  #choose(target: number): number {
    if (this.#waiting.length === 0) this.#readOn()
    let cost = 1
    for (; this.#waiting.length > 0 && cost < PORTION; cost += this.#inputs.length + 1) {
      const waiting = this.#waiting.pop()!
      const score = this.#scoreOf(waiting)
      if (Number.isNaN(score)) continue
      if (target !== 0)
        this.#keyspace.types.sortedSets.large.set(target, this.#names, waiting.from, waiting.length, score)
      if (++this.taken === this.#combination.limit) this.#isDone = true
      if (this.#isDone) return cost
    }
    this.#isDone = this.#isRead && this.#waiting.length === 0
    return cost
  }

  #readOn(): void {
    let from = 0
    this.#readPortion(this.#inputs[0]!, (bytes, off, length, value) => {
      if (from + length > this.#names.length) this.#names = Buffer.concat([this.#names], 2 * (from + length))
      copyBytes(this.#names, viewOf(this.#names), from, bytes, off, length, null)
      this.#waiting.push({from, length, value})
      from += length
    })
    this.#isRead = this.#cursor === 0
  }

  /** The resulting score of a member of the first key; NaN if the member is not in the result. */
  #scoreOf({from, length, value}: Waiting): number {
    const isDifference = this.#combination.operation === DIFFERENCE
    let score = this.#weighted(value, this.#inputs[0]!.weight)
    for (let i = 1; i < this.#inputs.length; i++) {
      const input = this.#inputs[i]!
      const node = this.#nodeOf(input)
      const other = node === 0 ? Number.NaN : this.#valueOf(node, from, length)
      if (Number.isNaN(other) !== isDifference) return Number.NaN
      if (!isDifference) score = this.#together(score, this.#weighted(other, input.weight))
    }
    return score
  }

  #together(a: number, b: number): number {
    const {aggregate} = this.#combination
    if (aggregate === SUM || aggregate === TALLY) return Number.isNaN(a + b) ? 0 : a + b
    return aggregate === MIN ? Math.min(a, b) : Math.max(a, b)
  }

  /** The member's score in this key, or 1 in a plain set. NaN if it is not a member. */
  #valueOf(node: number, from: number, length: number): number {
    const member = this.#member
    member.setPart(this.#names, from, length)
    if (!this.#keyspace.types.of(node).read(node, member)) return Number.NaN
    return this.#isScored(node) ? scoreIn(member) : member.at > this.#expiredAt ? 1 : Number.NaN
  }

  #isScored(node: number): boolean {
    return typeOf(this.#keyspace.memory, node) === TYPE_SORTED_SET
  }

  #weighted(value: number, weight: number): number {
    const score = this.#combination.aggregate === TALLY ? weight : value * weight
    return Number.isNaN(score) ? 0 : score
  }
}
