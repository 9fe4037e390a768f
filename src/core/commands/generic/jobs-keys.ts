/**
 * KEYS as a job, which goes bucket by bucket while other commands run. A bucket of ordinary size is listed in one step. A very large one is listed with its
 * table's cursor, which may return a key twice if the bucket shrinks meanwhile.
 *
 * KEYS of a database parks its bucket, so the reply is that of one moment, as on a single Redis.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {LongReply} from '../../execution/waiting/long-reply.ts'
import {isMatch} from './scan-options.ts'
import type {Database} from '../../execution/database/databases.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {Holder, Job} from '../../execution/waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const WHOLE_BUCKET_MAX = 1000
const SLOT_COST = 0.25
/** So many bytes of names cost as much to match as a key to find. */
const BYTES_PER_COST = 64

export class KeysJob implements Job {
  readonly bucket: number
  readonly holdsBucket = true
  readonly isReadOnly = true
  isDone = false
  readonly #engine: CommandPort
  readonly #pattern: Buffer | null
  readonly #reply: LongReply
  readonly #database: Database | null
  #bucket = 0
  #cursor = 0
  #cost = 0
  #found = 0
  /** The hold that it is part of, if any. */
  readonly #holder: Holder | null
  /** It began in a transaction that is no hold yet. If that becomes one, it takes all buckets. */
  readonly #isInNewTransaction: boolean

  /** `pattern`: null for all keys. */
  constructor(c: Context, pattern: Buffer | null) {
    this.#database = c.database
    this.bucket = c.database?.bucket ?? -1
    this.#engine = c.engine
    this.#pattern = pattern
    this.#holder = c.engine.parking.stepping
    this.#isInNewTransaction = c.session.inTransaction && this.#holder === null
    this.#reply = new LongReply(c.session.proto)
  }

  /** It waits while another's hold has a bucket that it has not passed, even one that is empty for the moment. */
  get isIdle(): boolean {
    const {parking, roles} = this.#engine
    if (this.#database !== null || this.#isInNewTransaction) return false
    for (const [bucket, holder] of parking.holders)
      if (holder !== this.#holder && bucket >= this.#bucket && roles.isServing(bucket)) return true
    return false
  }

  step(budget: number): number {
    const {keyspace} = this.#engine
    if (this.isIdle) return 0
    this.#cost = 0
    while (this.#cost < budget) {
      const bucket = this.#nextBucket()
      if (bucket < 0) {
        this.isDone = true
        this.#reply.begin((out) => out.array(this.#found))
        break
      }
      if (bucket !== this.#bucket) this.#cursor = 0
      if (this.#database === null && !this.#engine.roles.isServing(bucket)) {
        this.#bucket = bucket + 1
        this.#cursor = 0
        this.#cost += SLOT_COST
        continue
      }
      this.#bucket = bucket
      this.#cost += 1
      if (this.#cursor === 0 && keyspace.bucketCount(bucket) <= WHOLE_BUCKET_MAX) this.#visitBucket()
      else this.#visitSlot()
    }
    return budget - this.#cost
  }

  reply(out: ReplyWriter): void {
    this.#reply.give(out)
  }

  pieces(): readonly Buffer[] | null {
    return this.#reply.pieces
  }

  /** -1: there is none. */
  #nextBucket(): number {
    if (this.#database !== null) return this.#bucket > this.bucket ? -1 : this.bucket
    return this.#bucket < BUCKET_COUNT ? this.#engine.keyspace.nextBucket(this.#bucket) : -1
  }

  #visitBucket(): void {
    const {dict} = this.#engine.keyspace
    const table = this.#engine.keyspace.table(this.#bucket)
    const slots = dict.slots(table)
    for (let slot = 0; slot < slots; slot++) dict.visit(table, slot, this.#visit)
    this.#cost += slots * SLOT_COST
    this.#bucket++
  }

  #visitSlot(): void {
    const {keyspace} = this.#engine
    this.#cursor = keyspace.dict.scan(keyspace.table(this.#bucket), this.#cursor, this.#visit)
    if (this.#cursor === 0) this.#bucket++
  }

  readonly #visit = (node: number): void => {
    const {keyspace, now} = this.#engine
    const {memory} = keyspace
    const bytes = pageBytes(memory, node)
    const hidden = this.#database?.prefix.length ?? 0
    const from = keyOffset(memory, node) + hidden
    const length = keyLength(memory, node) - hidden
    this.#cost += 1 + length / BYTES_PER_COST
    const {tags} = keyspace
    if (this.#database === null ? tags.isReceipt(node) : tags.of(node) !== this.#database.tag) return
    if (keyspace.isExpired(node, now) || !isMatch(this.#pattern, bytes, from, length)) return
    this.#found++
    this.#reply.out.bulk(bytes, from, length)
    this.#reply.flush()
  }
}
