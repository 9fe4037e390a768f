/** Returns random members of a sorted set, in steps. */
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {beginMembers, countOf, replyMember} from './access.ts'
import {KeyOfSet} from './sources.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

/** To find a member by its rank costs so much. */
const PICK_COST = 5
/** To pass one over. */
const PASS_COST = 0.1

abstract class RandomJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  protected readonly engine: DataPort
  /** Members of the set. */
  protected readonly all: number
  readonly #set: KeyOfSet
  readonly #wanted: number
  readonly #hasScores: boolean
  readonly #reply: LongReply
  #given = 0

  /** Of the set that is key argument 1 and was opened. */
  constructor(c: Context, wanted: number, hasScores: boolean) {
    this.bucket = c.bucket
    this.engine = c.engine
    this.all = countOf(c)
    this.#set = new KeyOfSet(c, 1)
    this.#wanted = wanted
    this.#hasScores = hasScores
    this.#reply = new LongReply(c.session.proto)
  }

  /** The rank of the next member to give, for which `left` are still to come; -1: this look gave none. */
  protected abstract next(left: number): number
  protected abstract get cost(): number

  step(budget: number): number {
    const node = this.#set.find()
    let left = budget
    while (this.#given < this.#wanted && left > 0) {
      left -= this.cost
      const rank = this.next(this.#wanted - this.#given)
      if (rank < 0) continue
      left -= PICK_COST
      this.#give(node, rank)
    }
    if (this.#given === this.#wanted) {
      this.isDone = true
      this.#reply.begin((out) => beginMembers(out, this.#given, this.#hasScores))
    }
    return left
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  #give(node: number, rank: number): void {
    this.#given++
    this.engine.keyspace.types.sortedSets.walk(node, rank, 1, 1, (bytes, off, len, score) => {
      replyMember(this.#reply.out, bytes, off, len, score, this.#hasScores)
    })
    this.#reply.flush()
  }
}

/** Members that may repeat. */
export class PickJob extends RandomJob {
  protected get cost(): number {
    return 0
  }

  protected next(): number {
    return Math.floor(this.engine.chance() * this.all)
  }
}

/** Different members of a set that has many more: ranks are drawn until enough differ. */
export class DrawJob extends RandomJob {
  readonly #drawn = new Set<number>()

  protected get cost(): number {
    return 0
  }

  protected next(): number {
    const rank = Math.floor(this.engine.chance() * this.all)
    const isNew = !this.#drawn.has(rank)
    this.#drawn.add(rank)
    return isNew ? rank : -1
  }
}

/** Different members: each is taken with the chance that leaves exactly enough (Knuth, The Art of Computer Programming 2, algorithm S). */
export class SampleJob extends RandomJob {
  #rank = 0

  constructor(c: Context, wanted: number, hasScores: boolean) {
    super(c, Math.min(wanted, countOf(c)), hasScores)
  }

  protected get cost(): number {
    return PASS_COST
  }

  protected next(left: number): number {
    const rank = this.#rank++
    return this.engine.chance() * (this.all - rank) < left ? rank : -1
  }
}
