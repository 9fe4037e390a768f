/** A temporary sorted set that a job builds. It is in no index, and always has the large encoding. */
import {Change} from '../../../record/codec.ts'
import type {Context} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Source} from './sources.ts'

export class Result {
  readonly keyspace: Keyspace
  /** Names the key that it is for. */
  readonly change = new Change()
  /** 0: it was given away, or let go. */
  node: number
  readonly #source: Source

  /** For key argument `i`; `at`: when it expires. */
  constructor(c: Context, i: number, source: Source, at: number) {
    this.keyspace = c.keyspace
    const key = c.copy(i)
    this.change.bucket = c.bucket
    this.change.hash = c.keyspace.hash(key, 0, key.length)
    this.change.setKey(key, 0, key.length)
    this.change.at = at
    this.node = c.types.sortedSets.large.make(this.change)
    this.#source = source
  }

  get isFilled(): boolean {
    return this.#source.isDone
  }

  get count(): number {
    return this.keyspace.types.sortedSets.count(this.node)
  }

  /** Goes on making it; returns what is left of the budget. */
  fill(budget: number): number {
    let left = budget
    while (!this.#source.isDone && left > 0) left -= this.#source.step(this.node)
    return left
  }

  drop(): void {
    if (this.node !== 0) this.keyspace.dropDetached(this.node)
    this.node = 0
  }
}
