/** SET and GET of a value that is too large to be copied in one turn. Other clients wait only for its key meanwhile. */
import {SHARED_READ_BYTES} from '../../../constants.ts'
import {Change, LongFrame} from '../../../record/codec.ts'
import {OP_SET} from '../../../record/op.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {BYTES_PER_COST, LongString} from '../../storage/types/string/long-string.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Context} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Job} from '../../execution/waiting/parking.ts'

const CRLF = Buffer.from('\r\n')

/**
 * True if the command should copy this many bytes in a job. In a transaction or a script its record is copied into their group anyway, and a
 * replica would abandon it at the bucket's next record.
 */
export function takesSteps(c: Context, valueBytes: number): boolean {
  if (valueBytes <= c.keyspace.longValueBytes) return false
  return !c.session.inTransaction && c.spend === null && c.engine.roles.isServing(c.bucket)
}

export interface LongSet {
  /** Which argument is the value. The key is argument 1. */
  readonly valueAt: number
  /** The key's new expiry. */
  readonly at: number
  /** The command gave that expiry, so there is an `expire` event. */
  readonly isExpirySet?: boolean
  /** The reply is 1 instead of OK. */
  readonly repliesOne?: boolean
}

/** Builds the key's node and its record side by side. Both take effect in the last step. */
export class SetValueJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #effects: Effects
  readonly #how: LongSet
  readonly #change = new Change()
  readonly #value: LongString
  /** Null: nothing listened to the bucket when the job began. */
  readonly #frame: LongFrame | null

  constructor(c: Context, how: LongSet) {
    const {buf, off, len} = c.request
    const {valueAt} = how
    const change = this.#change
    const key = c.copy(1)
    this.bucket = change.bucket = c.bucket
    this.#effects = c.effects
    this.#how = how
    change.op = OP_SET
    change.at = how.at
    change.setKey(key, 0, key.length)
    // A larger request has a buffer of its own.
    if (buf.length > SHARED_READ_BYTES) change.setValue(buf, off[valueAt]!, len[valueAt]!)
    else change.setValue(c.copy(valueAt), 0, len[valueAt]!)
    this.#value = new LongString(c.keyspace, change)
    this.#frame = c.effects.listener(c.bucket) === null ? null : LongFrame.of(change)
  }

  step(budget: number): number {
    const copies = this.#frame === null ? 1 : 2
    const bytes = this.#value.copy(budget / copies)
    this.#frame?.add(bytes)
    if (this.#value.isComplete) this.#end()
    return budget - Math.ceil((copies * bytes.length) / BYTES_PER_COST)
  }

  reply(out: ReplyWriter): void {
    if (this.#how.repliesOne) out.integer(1)
    else out.ok()
  }

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    if (!this.isDone) this.#value.drop()
  }

  #end(): void {
    this.isDone = true
    this.#value.aim()
    this.#effects.applyBuilt(this.#change, this.#value, this.#frame)
    this.#notify(EVENT_STRING, 'set')
    if (this.#how.isExpirySet) this.#notify(EVENT_GENERIC, 'expire')
  }

  #notify(kind: number, event: string): void {
    const {events} = this.#effects
    if ((events.mask & kind) !== 0) events.emit(kind, event, this.#change.key, 0, this.#change.keyLen)
  }
}

/** Copies the string that is key argument 1 into the pieces of a reply. */
export class GetValueJob implements Job {
  readonly bucket: number
  readonly isReadOnly = true
  isDone = false
  readonly #keyspace: Keyspace
  readonly #key: Buffer
  readonly #bytes: number
  #pieces: Buffer[]
  #copied = 0

  constructor(c: Context, bytes: number) {
    this.bucket = c.bucket
    this.#keyspace = c.keyspace
    this.#key = c.copy(1)
    this.#bytes = bytes
    this.#pieces = [Buffer.from(`$${bytes}\r\n`)]
  }

  step(budget: number): number {
    const keyspace = this.#keyspace
    const key = this.#key
    const node = keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    if (node === 0) return this.#expired(budget)
    const end = Math.min(this.#bytes, this.#copied + Math.ceil(budget * BYTES_PER_COST))
    const piece = Buffer.from(stringBytes(keyspace.memory, node).subarray(this.#copied, end))
    this.#pieces.push(piece)
    this.#copied = end
    this.isDone = end === this.#bytes
    if (this.isDone) this.#pieces.push(CRLF)
    return budget - Math.ceil(piece.length / BYTES_PER_COST)
  }

  /** A command without keys, such as SCAN, has met the key after its expiry and deleted it. */
  #expired(budget: number): number {
    this.isDone = true
    this.#pieces = []
    return budget
  }

  reply(out: ReplyWriter): void {
    if (this.#pieces.length === 0) out.null()
    for (const piece of this.#pieces) out.raw(piece)
  }

  pieces(): readonly Buffer[] {
    return this.#pieces
  }
}
