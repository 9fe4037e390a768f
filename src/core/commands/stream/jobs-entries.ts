/** Returns very many entries: XRANGE XREVRANGE XREAD. The keys are parked meanwhile, so the streams do not change, but their nodes may move. */
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {EntryWalk} from './entries.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Range} from './entries.ts'

export interface StreamRange {
  readonly key: Buffer
  readonly range: Range
}

export class EntriesJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #engine: DataPort
  readonly #ranges: readonly StreamRange[]
  readonly #hasKeys: boolean
  readonly #tagBytes: number
  readonly #reply: LongReply
  /** Of the stream that is being given. */
  #part: LongReply
  #walk: EntryWalk
  #next = 0
  #isTooLarge = false

  /** `hasKeys`: the reply names each stream, as XREAD does; else it is the entries of the only one. */
  constructor(c: Context, ranges: readonly StreamRange[], hasKeys: boolean) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#ranges = ranges
    this.#hasKeys = hasKeys
    this.#tagBytes = c.tagBytes
    this.#reply = new LongReply(c.session.proto)
    this.#part = new LongReply(c.session.proto)
    this.#walk = new EntryWalk(c.types.streams, ranges[0]!.range)
  }

  step(budget: number): number {
    const {keyspace} = this.#engine
    const {key} = this.#ranges[this.#next]!
    const node = keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    // A little at a time, so that no piece becomes large.
    const some = Math.min(budget, 100)
    const left = this.#walk.step(node, this.#part.out, some)
    this.#part.flush()
    if (left > 0) this.#endPart(key)
    return budget - (some - left)
  }

  #endPart(key: Buffer): void {
    const head = (out: ReplyWriter): void => {
      if (this.#hasKeys && out.proto === 2) out.array(2)
      if (this.#hasKeys) out.bulkBuffer(key.subarray(this.#tagBytes))
      out.array(this.#walk.given)
    }
    if (this.#part.pieces?.length === 0) this.#copyPart(head)
    else this.#movePart(head)
    const next = this.#ranges[++this.#next]
    if (next && !this.#isTooLarge) {
      this.#walk = new EntryWalk(this.#engine.keyspace.types.streams, next.range)
      return
    }
    this.#reply.begin((out) => {
      if (!this.#hasKeys) return
      if (out.proto === 3) out.map(this.#next)
      else out.array(this.#next)
    })
    this.isDone = true
  }

  /** A short part is copied: with pieces of its own, each stream of the request would keep two buffers. */
  #copyPart(head: (out: ReplyWriter) => void): void {
    const {out} = this.#part
    head(this.#reply.out)
    this.#reply.out.raw(out.buf.subarray(0, out.pos))
    this.#reply.flush()
    out.clear()
  }

  #movePart(head: (out: ReplyWriter) => void): void {
    this.#part.begin(head)
    const {pieces} = this.#part
    if (pieces === null) this.#isTooLarge = true
    else this.#part = new LongReply(this.#reply.out.proto)
    for (const piece of pieces ?? []) this.#reply.add(piece)
  }

  reply(out: ReplyWriter): void {
    if (this.#isTooLarge) this.#part.give(out)
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#isTooLarge ? null : this.#reply.pieces
  }
}
