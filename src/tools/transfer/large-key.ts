/**
 * A key of an import that takes several requests. It is built under another name in the same bucket, and renamed when
 * it is complete. Until then it expires after a day, so that a killed import leaves nothing for ever.
 */
import {keyBucket} from '../../base/crc16.ts'
import {ReplyError} from '../../client/errors.ts'
import {Change, NO_EXPIRY, RecordWriter} from '../../record/codec.ts'
import * as op from '../../record/op.ts'
import {REQUEST_BYTES, REQUEST_CHANGES, changesIn} from './key-sizes.ts'
import type {LoadMode} from './load-mode.ts'
import type {ReplayTarget} from '../replay/target.ts'

const UNFINISHED_MS = 24 * 3_600_000

/** A hash tag for each bucket, computed on demand. */
const TAGS = new Map<number, string>()
let nextTag = 0

function tagFor(bucket: number): string {
  while (!TAGS.has(bucket)) {
    const tag = Buffer.from(`{${nextTag++}}`)
    TAGS.set(keyBucket(tag, 0, tag.length), tag.toString())
  }
  return TAGS.get(bucket)!
}

export class LargeKey {
  isDone = false
  /** The key existed, and stays as it was. */
  isKept = false
  /** The size of the records that wait to be sent. */
  pendingBytes = 0
  readonly #target: ReplayTarget
  readonly #mode: LoadMode
  readonly #name: Buffer
  readonly #aside: Buffer
  readonly #change = new Change()
  readonly #writer = new RecordWriter()
  readonly #requests: Buffer[] = []
  #changes = 0
  #expireAt = NO_EXPIRY
  #hasBegun = false
  #isComplete = false

  constructor(target: ReplayTarget, {bucket, key, keyOff, keyLen}: Change, mode: LoadMode) {
    this.#target = target
    this.#mode = mode
    this.#name = Buffer.from(key.subarray(keyOff, keyOff + keyLen))
    this.#aside = Buffer.from(`kv:import:${tagFor(bucket)}${mode.suffix()}`)
    Object.assign(this.#change, {bucket, epoch: 0, seq: 0, time: 0}).setKey(this.#aside, 0, this.#aside.length)
    this.#write(op.OP_DELETE)
  }

  add(change: Change): void {
    const own = this.#change
    const hasKeyExpiry = change.op === op.OP_SET || change.op === op.OP_PARTS || change.op === op.OP_EXPIRE_AT
    if (hasKeyExpiry) this.#expireAt = change.at
    if (change.op === op.OP_EXPIRE_AT || this.isKept) return
    if (change.op === op.OP_SET) return this.#addString(change)
    own.type = change.type
    own.setPart(change.part, change.partOff, change.partLen)
    own.setValue(change.value, change.valueOff, change.valueLen)
    this.#write(change.op, hasKeyExpiry ? NO_EXPIRY : change.at)
    this.#changes += changesIn(change)
    if (this.#changes >= REQUEST_CHANGES || this.#writer.pendingBytes >= REQUEST_BYTES) this.#endRequest()
  }

  /** Writes the string from its end to its start, so that the node allocates it once. */
  #addString({value, valueOff, valueLen}: Change): void {
    const offset = Buffer.alloc(op.RANGE_OFFSET_BYTES)
    this.#change.setPart(offset, 0, offset.length)
    let end = valueLen
    do {
      const from = Math.max(0, end - REQUEST_BYTES)
      offset.writeUInt32LE(from)
      this.#change.setValue(value, valueOff + from, end - from)
      this.#write(op.OP_SET_RANGE)
      this.#endRequest()
      end = from
    } while (end > 0)
  }

  /** Call this when all of the key's changes have been added. */
  end(): void {
    this.#endRequest(this.#expireAt)
    this.#isComplete = true
  }

  #write(code: number, at = NO_EXPIRY): void {
    this.#change.op = code
    this.#change.at = at
    this.#writer.write(this.#change)
  }

  #endRequest(expireAt = Date.now() + UNFINISHED_MS): void {
    this.#write(expireAt === NO_EXPIRY ? op.OP_PERSIST : op.OP_EXPIRE_AT, expireAt)
    this.#requests.push(Buffer.from(this.#writer.frame()))
    this.pendingBytes += this.#requests.at(-1)!.length
    this.#changes = 0
  }

  #call(...args: (string | Buffer)[]): Promise<unknown> {
    return this.#target.call(args, this.#name)
  }

  /** Takes the pending requests, and returns the function that sends them in order. Errors: as `ReplayTarget.call`. */
  takePending(): () => Promise<void> {
    this.pendingBytes = 0
    return this.#send.bind(this, this.#requests.splice(0), this.#isComplete)
  }

  async #send(requests: readonly Buffer[], isLast: boolean): Promise<void> {
    if (!this.#hasBegun) this.isKept = !this.#mode.replaces && (await this.#call('EXISTS', this.#name)) === 1
    this.#hasBegun = true
    for (const records of this.isKept ? [] : requests) await this.#call('KVLOAD', this.#aside, 'REPLACE', records)
    if (isLast && !this.isKept) await this.#rename()
    this.isDone = isLast
  }

  async #rename(): Promise<void> {
    try {
      this.isKept = (await this.#call(...this.#mode.rename(this.#aside, this.#name))) === 0
      if (this.isKept) await this.#call('DEL', this.#aside)
    } catch (error) {
      // The key has expired meanwhile, or a request whose reply was lost has renamed it.
      if (!(error instanceof ReplyError && error.message.includes('no such key'))) throw error
      if (this.#expireAt > Date.now() && (await this.#call('EXISTS', this.#name)) === 0) throw error
    }
  }

  /** Never throws. */
  async discard(): Promise<void> {
    if (this.#hasBegun && !this.isDone) await this.#call('DEL', this.#aside).catch(() => undefined)
  }
}
