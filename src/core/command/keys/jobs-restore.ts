/**
 * RESTORE as a job: all of the payload is checked first, then the value is built, then it takes its place. All or
 * nothing, and nothing is seen before the end.
 */
import {SHARED_READ_BYTES} from '../../../constants.ts'
import {EVENT_GENERIC} from '../../changes/events.ts'
import {PARTS_AT_ONCE_MAX} from '../../types/registry.ts'
import {Change, NO_EXPIRY, RecordCursor, readFrame} from '../../../record/codec.ts'
import {OP_DELETE, OP_EXPIRE_AT} from '../../../record/op.ts'
import {isPayloadFoot, payloadCrc, payloadFramesEnd} from '../../../record/payload.ts'
import type {Context} from '../context.ts'
import type {DataPort} from '../../ports.ts'
import type {KeyType} from '../../types/type.ts'
import type {Job} from '../../waiting/parking.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const ERR_PAYLOAD = 'ERR DUMP payload version or checksum are wrong'
/** To check a record costs less than to build a part from it; so many bytes cost as much to check as a part to build. */
const CHECK_COST = 0.25
const CHECK_BYTES_PER_COST = 16 * 1024
const BYTES_PER_COST = 1024

export interface RestoreOptions {
  /** When the key expires; NO_EXPIRY, or a time that is past: then it is not made at all. */
  readonly until: number
  /** Seconds since it was used; -1 = not given. */
  readonly idle: number
  /** Its LFU counter; absent or -1 = not given. */
  readonly frequency?: number
  /** What subscribers are told; absent: `restore`. */
  readonly event?: string
}

const CHECK = 0
const BUILD = 1

export class RestoreJob implements Job {
  readonly bucket: number
  readonly isReadOnly = false
  isDone = false
  readonly #engine: DataPort
  readonly #now: number
  readonly #options: RestoreOptions
  /** Names the key; then it is what is being done to it. */
  readonly #change = new Change()
  readonly #payload: Buffer
  readonly #framesEnd: number
  readonly #cursor = new RecordCursor()
  #phase = CHECK
  /** Where the next frame begins. */
  #at = 0
  #crc = 0
  /** What the records make; null before the first. */
  #type: KeyType | null = null
  #records = 0
  #hasLive = false
  /** The large value that is being built. */
  #value = 0
  #error: string | null = null

  /** Of the key that is argument 1, looked up last, and the payload that is argument 3. */
  constructor(c: Context, options: RestoreOptions) {
    this.bucket = c.bucket
    this.#engine = c.engine
    this.#now = c.now
    this.#options = options
    const key = c.copy(1)
    this.#change.bucket = c.bucket
    this.#change.hash = c.hash
    this.#change.setKey(key, 0, key.length)
    const {buf, off, len} = c.request
    const payload = buf.subarray(off[3], off[3]! + len[3]!)
    // A large argument has its buffer for itself, and may be kept.
    this.#payload = payload.length <= SHARED_READ_BYTES ? Buffer.from(payload) : payload
    this.#framesEnd = payloadFramesEnd(this.#payload, 0, this.#payload.length)
    if (this.#framesEnd < 0) this.#refuse()
  }

  step(budget: number): number {
    let left = budget
    while (!this.isDone && left > 0) left -= this.#phase === CHECK ? this.#checkFrame() : this.#buildPart()
    this.#engine.effects.stepLong(this.bucket)
    return left
  }

  reply(out: ReplyWriter): void {
    if (this.#error === null) out.ok()
    else out.error(this.#error)
  }

  pieces(): readonly Buffer[] {
    return []
  }

  cancel(): void {
    const {effects, keyspace} = this.#engine
    effects.cancelLong(this.bucket)
    if (this.#value !== 0) keyspace.dropDetached(this.#value)
  }

  /** These return what they cost. */
  #refuse(): number {
    this.#error = ERR_PAYLOAD
    this.isDone = true
    return 1
  }

  #checkFrame(): number {
    const verdict = readFrame(this.#payload, this.#at, this.#framesEnd)
    if (verdict.kind !== 'ok') return this.#refuse()
    const {frame} = verdict
    const cursor = this.#cursor
    cursor.openFrame(this.#payload, frame)
    while (cursor.next()) {
      if (cursor.keyLen !== 0 || cursor.bucket !== 0 || !this.#belongs()) return this.#refuse()
      if (cursor.expireAt > this.#now) this.#hasLive = true
    }
    if (cursor.fault !== null) return this.#refuse()
    this.#crc = payloadCrc(this.#payload.subarray(frame.start, frame.end), this.#crc)
    this.#at = frame.end
    if (this.#at === this.#framesEnd) this.#endOfCheck()
    return 1 + frame.count * CHECK_COST + (frame.end - frame.start) / CHECK_BYTES_PER_COST
  }

  /** The record makes the same value as those before it. */
  #belongs(): boolean {
    const {op, type, expireAt} = this.#cursor
    const made = this.#engine.keyspace.types.madeBy(op, type)
    if (made === null || (this.#type !== null && this.#type !== made)) return false
    this.#type = made
    this.#records++
    return made.parts !== null || (this.#records === 1 && expireAt === NO_EXPIRY)
  }

  #endOfCheck(): void {
    if (this.#records === 0 || !isPayloadFoot(this.#payload, this.#payload.length, this.#crc)) {
      this.#refuse()
      return
    }
    this.#at = 0
    const isWanted = this.#hasLive && this.#options.until > this.#now
    if (!isWanted || this.#records <= PARTS_AT_ONCE_MAX) return this.#buildSmall(isWanted)
    this.#engine.effects.beginLong(this.bucket)
    if (this.#target() !== 0) this.#record(OP_DELETE)
    this.#change.at = this.#options.until
    this.#value = this.#type!.parts!.make(this.#change)
    this.#phase = BUILD
    this.#openFrame()
  }

  #target(): number {
    const {hash, key, keyLen} = this.#change
    return this.#engine.keyspace.find(this.bucket, hash, key, 0, keyLen)
  }

  #record(op: number): void {
    this.#change.op = op
    this.#engine.effects.record(this.#change)
  }

  #openFrame(): void {
    const verdict = readFrame(this.#payload, this.#at, this.#framesEnd)
    if (verdict.kind !== 'ok') throw new Error('the payload was checked')
    this.#cursor.openFrame(this.#payload, verdict.frame)
    this.#at = verdict.frame.end
  }

  /** One part of a large value; expired ones are left out. */
  #buildPart(): number {
    const record = this.#cursor
    if (!record.next()) {
      if (this.#at < this.#framesEnd) this.#openFrame()
      else this.#end()
      return 1
    }
    if (record.expireAt <= this.#now) return 1
    const change = this.#change
    change.readPart(record)
    this.#engine.effects.record(change)
    this.#type!.parts!.add(this.#value, change)
    return 2 + (record.fieldLen + record.valueLen) / BYTES_PER_COST
  }

  #end(): void {
    const {effects} = this.#engine
    this.#change.at = this.#options.until
    if (this.#options.until !== NO_EXPIRY) this.#record(OP_EXPIRE_AT)
    effects.put(this.bucket, this.#target(), this.#value)
    effects.endLong(this.bucket)
    this.#use(this.#value)
    this.#notify()
    this.isDone = true
  }

  /** What has few parts or none, or nothing at all if its time is past: in one go. */
  #buildSmall(isWanted: boolean): void {
    const {effects} = this.#engine
    const {until} = this.#options
    const isWhole = this.#type!.parts === null
    const change = this.#change
    effects.beginGroup()
    const target = this.#target()
    if (target !== 0) effects.delete(this.bucket, target)
    change.node = 0
    while (isWanted && this.#at < this.#framesEnd) {
      this.#openFrame()
      while (this.#cursor.next()) {
        if (this.#cursor.expireAt <= this.#now) continue
        change.readPart(this.#cursor)
        if (isWhole) change.at = until
        change.node = effects.apply(change)
      }
    }
    let {node} = change
    if (node !== 0 && until !== NO_EXPIRY && !isWhole) node = effects.setExpiry(this.bucket, node, until)
    effects.endGroup()
    if (node !== 0) this.#use(node)
    if (node !== 0) this.#notify()
    else if (target !== 0) this.#notify('del')
    this.isDone = true
  }

  #notify(event = this.#options.event ?? 'restore'): void {
    const {events} = this.#engine.effects
    if ((events.mask & EVENT_GENERIC) !== 0) events.emit(EVENT_GENERIC, event, this.#change.key, 0, this.#change.keyLen)
  }

  #use(node: number): void {
    const {idle, frequency = -1} = this.#options
    this.#engine.keyspace.usage.restore(node, idle, frequency)
  }
}
