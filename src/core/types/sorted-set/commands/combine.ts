/**
 * Several keys together: union, intersection and difference. Sets may stand among sorted sets; each of their members has the score 1. What is asked
 * of a key is what every type answers (type.ts), so that nothing here knows how a set is kept.
 */
import {Change} from '../../../../record/codec.ts'
import {TYPE_SORTED_SET, typeOf} from '../../../keyspace/node.ts'
import {scoreIn} from '../member-record.ts'
import {KeyOfSet} from './sources.ts'
import type {Context} from '../../../command/context.ts'
import type {Keyspace} from '../../../keyspace/keyspace.ts'
import type {PartVisitor} from '../../type.ts'
import type {Source} from './sources.ts'

export const UNION = 'union'
export const INTERSECTION = 'inter'
export const DIFFERENCE = 'diff'
export type Operation = typeof UNION | typeof INTERSECTION | typeof DIFFERENCE

export const SUM = 'SUM'
export const MIN = 'MIN'
export const MAX = 'MAX'
export type Aggregate = typeof SUM | typeof MIN | typeof MAX

/** Members that are looked at between two looks at the budget. */
const PORTION = 100

export interface Combination {
  readonly operation: Operation
  /** Arguments with the keys. */
  readonly first: number
  readonly count: number
  readonly weights: readonly number[] | null
  readonly aggregate: Aggregate
  /** Members after which it ends. */
  readonly limit: number
}

interface Input {
  readonly key: KeyOfSet
  readonly weight: number
  /** Members; 0: there is no such key. */
  readonly size: number
  /** Its node during this step, 0 = there is none. */
  node: number
}

interface Waiting {
  readonly name: Buffer
  readonly value: number
}

export class CombineSource implements Source {
  isDone = false
  readonly #keyspace: Keyspace
  readonly #combination: Combination
  /** The smallest ones first, but for a difference. */
  readonly #inputs: readonly Input[]
  #at = 0
  #cursor = 0
  #taken = 0
  /** Members of the first key that were not looked for in the others yet, and whether these are its last. */
  readonly #waiting: Waiting[] = []
  #isRead = false
  readonly #member = new Change()

  constructor(c: Context, combination: Combination) {
    this.#keyspace = c.keyspace
    this.#combination = combination
    const {operation, first, count, weights} = combination
    const inputs: Input[] = []
    for (let i = 0; i < count; i++) {
      const key = new KeyOfSet(c, first + i)
      // On a copy a key whose time has come is still there, and hidden.
      const node = c.peek(first + i)
      const size = node === 0 ? 0 : c.types.of(node).parts!.count(node)
      inputs.push({key, size, node, weight: weights === null ? 1 : weights[i]!})
    }
    if (operation !== DIFFERENCE) inputs.sort((a, b) => a.size - b.size)
    this.#inputs = inputs
    this.isDone = operation !== UNION && inputs[0]!.size === 0
  }

  step(target: number): number {
    for (const input of this.#inputs) input.node = input.size === 0 ? 0 : input.key.find()
    return (
      this.#inputs.length / 4 + (this.#combination.operation === UNION ? this.#unite(target) : this.#choose(target))
    )
  }

  /** Goes on over one key after the other. */
  #unite(target: number): number {
    const {sortedSets} = this.#keyspace.types
    const {size, node, weight} = this.#inputs[this.#at]!
    let cost = 1
    const isScored = size > 0 && this.#isScored(node)
    const visit: PartVisitor = (member) => {
      cost += 2
      const {part, partOff, partLen} = member
      const score = weighted(isScored ? scoreIn(member) : 1, weight)
      const isThere = sortedSets.get(target, part, partOff, partLen)
      sortedSets.large.set(target, part, partOff, partLen, isThere ? this.#together(sortedSets.score, score) : score)
    }
    if (size > 0) this.#cursor = this.#keyspace.types.scan(node, this.#cursor, PORTION, visit)
    if (this.#cursor === 0) this.#at++
    this.isDone = this.#at === this.#inputs.length
    return cost
  }

  /** Goes on over the first key, and looks for its members in the others: few at a time, since those may be thousands. */
  #choose(target: number): number {
    if (this.#waiting.length === 0) this.#readOn()
    let cost = 1
    for (; this.#waiting.length > 0 && cost < PORTION; cost += this.#inputs.length + 1) {
      const {name, value} = this.#waiting.pop()!
      const score = this.#scoreOf(name, value)
      if (Number.isNaN(score)) continue
      this.#keyspace.types.sortedSets.large.set(target, name, 0, name.length, score)
      if (++this.#taken === this.#combination.limit) this.isDone = true
      if (this.isDone) return cost
    }
    this.isDone = this.#isRead && this.#waiting.length === 0
    return cost
  }

  #readOn(): void {
    const {node} = this.#inputs[0]!
    const isScored = this.#isScored(node)
    this.#cursor = this.#keyspace.types.scan(node, this.#cursor, PORTION, (member) => {
      const {part, partOff, partLen} = member
      const name = Buffer.from(part.subarray(partOff, partOff + partLen))
      this.#waiting.push({name, value: isScored ? scoreIn(member) : 1})
    })
    this.#isRead = this.#cursor === 0
  }

  /** The score in the result of a member of the first key; NaN: it is not in it. */
  #scoreOf(name: Buffer, value: number): number {
    const isDifference = this.#combination.operation === DIFFERENCE
    let score = weighted(value, this.#inputs[0]!.weight)
    for (let i = 1; i < this.#inputs.length; i++) {
      const {node, weight} = this.#inputs[i]!
      const other = node === 0 ? Number.NaN : this.#valueOf(node, name)
      if (Number.isNaN(other) !== isDifference) return Number.NaN
      if (!isDifference) score = this.#together(score, weighted(other, weight))
    }
    return score
  }

  #together(a: number, b: number): number {
    const {aggregate} = this.#combination
    if (aggregate === SUM) return Number.isNaN(a + b) ? 0 : a + b
    return aggregate === MIN ? Math.min(a, b) : Math.max(a, b)
  }

  /** What the key has for this member; NaN if it is not there. */
  #valueOf(node: number, name: Buffer): number {
    const member = this.#member
    member.setPart(name, 0, name.length)
    if (!this.#keyspace.types.of(node).read(node, member)) return Number.NaN
    return this.#isScored(node) ? scoreIn(member) : 1
  }

  #isScored(node: number): boolean {
    return typeOf(this.#keyspace.memory, node) === TYPE_SORTED_SET
  }
}

function weighted(value: number, weight: number): number {
  const score = value * weight
  return Number.isNaN(score) ? 0 : score
}
