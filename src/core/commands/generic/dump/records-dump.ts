/** Dumps a value in kv's own form (record/payload.ts): for MOVE and COPY between nodes, and for DUMP while the cluster may have nodes of kv 0.6. */
import {Change, NO_EXPIRY, RecordWriter} from '../../../../record/codec.ts'
import {isLarge} from '../../../storage/keyspace/node.ts'
import {payloadCrc, payloadFoot} from '../../../../record/payload.ts'
import {LongReply} from '../../../execution/waiting/long-reply.ts'
import type {Context} from '../../../execution/context.ts'
import type {DataPort} from '../../../execution/ports.ts'
import type {Job} from '../../../execution/waiting/parking.ts'
import type {PartVisitor} from '../../../storage/types/type.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'

const CRLF = Buffer.from('\r\n')
/** Frames are taken from the writer when they have so many bytes: always at the same records, however the job is stepped. */
const FRAMES_BYTES = 64 * 1024
const SLOT_COST = 0.25
const BYTES_PER_COST = 1024

export class DumpJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #engine: DataPort
  readonly #now: number
  readonly #reply: LongReply
  readonly #writer = new RecordWriter()
  readonly #key: Buffer
  /** Names no key, at no time: the payload is the same wherever it comes from. */
  readonly #change = new Change()
  #cursor = 0
  #cost = 0
  #crc = 0
  #bytes = 0

  /** Of the key that is argument 1. */
  constructor(c: Context) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#now = c.expiredAt
    this.#reply = new LongReply(c.session.proto)
    this.#key = c.copy(1)
    this.#change.epoch = 0
    this.#change.seq = 0
    this.#change.time = 0
  }

  step(budget: number): number {
    const {memory, types} = this.#engine.keyspace
    const node = this.#find()
    const type = types.of(node)
    this.#cost = 0
    if (isLarge(memory, node)) {
      do {
        this.#cursor = type.parts!.scan(node, this.#cursor, this.#change, this.#writePart)
        this.#cost += SLOT_COST
      } while (this.#cursor !== 0 && this.#cost < budget)
    } else type.each(node, this.#change, type.parts === null ? this.#writeWhole : this.#writePart)
    if (this.#cursor === 0) this.#end(node)
    return budget - this.#cost
  }

  #find(): number {
    const {keyspace} = this.#engine
    const key = this.#key
    return keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  /** When the key expires is not part of it. */
  readonly #writeWhole: PartVisitor = (value) => {
    value.at = NO_EXPIRY
    this.#writePart(value)
  }

  readonly #writePart: PartVisitor = (part) => {
    this.#cost += 1 + (part.partLen + part.valueLen) / BYTES_PER_COST
    if (part.at <= this.#now) return
    this.#writer.write(part)
    if (this.#writer.pendingBytes >= FRAMES_BYTES) this.#takeFrames()
  }

  #takeFrames(): void {
    const frames = Buffer.from(this.#writer.frame())
    if (frames.length === 0) return
    this.#crc = payloadCrc(frames, this.#crc)
    this.#bytes += frames.length
    this.#reply.add(frames)
  }

  #end(node: number): void {
    this.isDone = true
    this.#takeFrames()
    const {effects, keyspace} = this.#engine
    if (this.#bytes === 0) {
      // It has only parts whose time has come.
      keyspace.types.of(node).parts!.expireAll(effects, this.bucket, node)
      return this.#reply.begin((out) => out.null())
    }
    const foot = payloadFoot(this.#crc)
    this.#reply.out.raw(foot)
    this.#reply.out.raw(CRLF)
    this.#reply.begin((out) => out.raw(Buffer.from(`$${this.#bytes + foot.length}\r\n`)))
  }
}
