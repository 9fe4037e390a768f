/** Combines several sorted sets into a temporary set, in steps, and returns it to the client. */
import {NO_EXPIRY} from '../../../record/codec.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {beginMembers, replyMember} from './access.ts'
import {Result} from './result.ts'
import type {Context} from '../../execution/context.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Source} from './sources.ts'

/** Members that are given between two looks at the budget. */
const PORTION = 100

export class GiveJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #result: Result
  readonly #long: LongReply
  readonly #hasScores: boolean
  #given = 0

  constructor(c: Context, source: Source, hasScores: boolean) {
    this.#hasScores = hasScores
    this.bucket = c.bucket
    this.#result = new Result(c, 1, source, NO_EXPIRY)
    this.#long = new LongReply(c.session.proto)
  }

  step(budget: number): number {
    let left = this.#result.fill(budget)
    if (this.#result.isFilled) left = this.#give(left)
    if (this.isDone) this.#result.drop()
    return left
  }

  reply(out: ReplyWriter): void {
    this.#long.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#long.pieces
  }

  cancel(): void {
    this.#result.drop()
  }

  #give(budget: number): number {
    const {count, keyspace, node} = this.#result
    let left = budget
    do {
      const portion = Math.min(PORTION, count - this.#given)
      keyspace.types.sortedSets.walk(node, this.#given, portion, 1, (bytes, off, len, score) => {
        replyMember(this.#long.out, bytes, off, len, score, this.#hasScores)
      })
      this.#long.flush()
      this.#given += portion
      left -= portion
    } while (this.#given < count && left > 0)
    if (this.#given < count) return left
    this.isDone = true
    this.#long.begin((out) => beginMembers(out, count, this.#hasScores))
    return left
  }
}
