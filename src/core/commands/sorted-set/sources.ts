/** The sources from which a new sorted set is built in steps: ranges of another set (here), or a combination of keys (combine.ts). */
import type {Context} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'
import type {Ranks} from './range.ts'

/** Members that are copied between two looks at the budget. */
const PORTION = 100

/** Takes a member into the set that is being made. */
export interface Source {
  readonly isDone: boolean
  /** Adds some members to the set `target`, which is a large one; returns what that cost. */
  step(target: number): number
}

/** A parked key: its node is found again at each step, because nodes move. */
export class KeyOfSet {
  readonly keyspace: Keyspace
  readonly #bucket: number
  readonly #key: Buffer
  readonly #hash: number

  /** Argument `i`. */
  constructor(c: Context, i: number) {
    this.keyspace = c.keyspace
    this.#bucket = c.bucket
    this.#key = c.copy(i)
    this.#hash = c.keyspace.hash(this.#key, 0, this.#key.length)
  }

  /** The key's node, 0 = there is none. */
  find(): number {
    return this.keyspace.find(this.#bucket, this.#hash, this.#key, 0, this.#key.length)
  }
}

/** Members of one sorted set, by their ranks. */
export class RanksSource implements Source {
  readonly #set: KeyOfSet
  readonly #ranks: Ranks[]
  #done = 0

  /** Of the set that is key argument `i`. */
  constructor(c: Context, i: number, ranks: readonly Ranks[]) {
    this.#set = new KeyOfSet(c, i)
    this.#ranks = ranks.filter(({count}) => count > 0)
  }

  get isDone(): boolean {
    return this.#ranks.length === 0
  }

  step(target: number): number {
    const {sortedSets} = this.#set.keyspace.types
    const {rank, count, step} = this.#ranks[0]!
    const portion = Math.min(PORTION, count - this.#done)
    const add: MemberVisitor = (bytes, off, len, score) => sortedSets.large.set(target, bytes, off, len, score)
    sortedSets.walk(this.#set.find(), rank + this.#done * step, portion, step, add)
    this.#done += portion
    if (this.#done === count) {
      this.#ranks.shift()
      this.#done = 0
    }
    return 2 * portion
  }
}
