/** Returns many members of a large sorted set, in steps. */
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {beginMembers, replyMember} from './access.ts'
import {KeyOfSet} from './sources.ts'
import type {Context} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'
import type {Ranks} from './range.ts'

/** Members that are given between two looks at the budget. */
const PORTION = 100
const BYTES_PER_COST = 1024

export interface RangeFormat {
  /** Writes what comes before so many members. */
  readonly head: (out: ReplyWriter, count: number) => void
  readonly give: (out: ReplyWriter, bytes: Buffer, off: number, len: number, score: number) => void
}

/** As ranges are given. */
export function rangeFormat(hasScores: boolean): RangeFormat {
  return {
    head: (out, count) => beginMembers(out, count, hasScores),
    give: (out, bytes, off, len, score) => replyMember(out, bytes, off, len, score, hasScores),
  }
}

export class RangeJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #set: KeyOfSet
  readonly #ranks: Ranks
  readonly #format: RangeFormat
  readonly #reply: LongReply
  #given = 0
  #cost = 0

  /** Of the set that is key argument `i`; the key is parked, so that its ranks stay as they are. */
  constructor(c: Context, i: number, ranks: Ranks, format: RangeFormat) {
    this.bucket = c.bucket
    this.#set = new KeyOfSet(c, i)
    this.#ranks = ranks
    this.#format = format
    this.#reply = new LongReply(c.session.proto)
  }

  step(budget: number): number {
    const {rank, count, step} = this.#ranks
    const {types} = this.#set.keyspace
    const node = this.#set.find()
    this.#cost = 0
    while (this.#given < count && this.#cost < budget) {
      const portion = Math.min(PORTION, count - this.#given)
      types.sortedSets.walk(node, rank + this.#given * step, portion, step, this.#give)
      this.#given += portion
      this.#reply.flush()
    }
    if (this.#given === count) {
      this.isDone = true
      this.#reply.begin((out) => this.#format.head(out, count))
    }
    return budget - this.#cost
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  readonly #give: MemberVisitor = (bytes, off, len, score) => {
    this.#cost += 1 + len / BYTES_PER_COST
    this.#format.give(this.#reply.out, bytes, off, len, score)
  }
}
