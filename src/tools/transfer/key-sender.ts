/**
 * Sends the keys of an import with KVLOAD. Small keys are gathered, sorted by bucket and sent many to a request. A key
 * that is too large for one request is built aside (large-key.ts). So no client sees half of a key, and an import that
 * is run again finds each key complete or missing.
 */
import {Change, RecordCursor, RecordWriter, walkSealed} from '../../record/codec.ts'
import {OP_DELETE, OP_SET} from '../../record/op.ts'
import {sendAll} from '../cluster/bulk-writer.ts'
import {REQUEST_BYTES, REQUEST_CHANGES} from './key-sizes.ts'
import {LargeKey} from './large-key.ts'
import type {LoadMode} from './load-mode.ts'
import type {ReplayTarget} from '../replay/target.ts'
import type {KeySink} from '../../redis-files/key-reader.ts'

/** Up to this many bytes are gathered while the previous batch is in flight. */
const GATHERED_BYTES = 4 * 1024 * 1024

export class KeySender implements KeySink {
  /** Keys that were sent and answered, and those of them that existed and were kept. */
  done = 0
  kept = 0
  readonly #target: ReplayTarget
  readonly #mode: LoadMode
  readonly #largePlaces: ReadonlySet<number>
  readonly #small = new RecordWriter()
  readonly #request = new RecordWriter()
  readonly #deletion = Object.assign(new Change(), {op: OP_DELETE, epoch: 0, seq: 0, time: 0})
  /** The large keys that have records to send. The last one may still be growing. */
  #large: LargeKey[] = []
  #current: LargeKey | null = null
  #keys = 0
  #sending: Promise<unknown> = Promise.resolve()

  /** `largePlaces`: as `KeySizes` has found them. */
  constructor(target: ReplayTarget, mode: LoadMode, largePlaces: ReadonlySet<number>) {
    this.#target = target
    this.#mode = mode
    this.#largePlaces = largePlaces
  }

  write(change: Change, isFirst: boolean): void {
    if (isFirst) this.#begin(change)
    if (this.#current) this.#current.add(change)
    else this.#small.write(change)
  }

  #begin(change: Change): void {
    this.#current?.end()
    this.#current = this.#largePlaces.has(++this.#keys) ? new LargeKey(this.#target, change, this.#mode) : null
    if (this.#current) return void this.#large.push(this.#current)
    if (change.op === OP_SET) return
    this.#deletion.bucket = change.bucket
    this.#deletion.setKey(change.key, change.keyOff, change.keyLen)
    this.#small.write(this.#deletion)
  }

  /** Call this between steps of reading the file. Errors: as `ReplayTarget.call`. */
  sendIfFull(): Promise<void> | undefined {
    const bytes = this.#large.reduce((sum, key) => sum + key.pendingBytes, this.#small.pendingBytes)
    return bytes < GATHERED_BYTES ? undefined : this.#send(false)
  }

  /** After the last key. Errors: as `ReplayTarget.call`. */
  async finish(): Promise<void> {
    this.#current?.end()
    await this.#send(true)
    await this.#sending
  }

  /** Call this after an error. Waits for the requests in flight, and deletes the temporary keys of large values. */
  async abandon(): Promise<void> {
    await this.#sending.catch(() => undefined)
    for (const key of this.#large) await key.discard()
  }

  async #send(isLast: boolean): Promise<void> {
    const requests = this.#takeRequests(isLast || this.#current !== null)
    await this.#sending
    this.#large = this.#large.filter(({isDone}) => !isDone)
    const small = requests.map(({key, records, keys}) => async () => {
      const kept = await this.#target.call(this.#mode.load(key, records), key)
      this.#count(keys, Number(kept))
    })
    const large = this.#large.map((key) => {
      const send = key.takePending()
      return () => send().then(() => key.isDone && this.#count(1, Number(key.isKept)))
    })
    this.#sending = sendAll([...small, ...large], (send) => send(), {atOnce: Infinity})
    // A failure surfaces when this promise is awaited, before the next send.
    this.#sending.catch(() => undefined)
  }

  #count(keys: number, kept: number): void {
    this.done += keys
    this.kept += kept
  }

  /** `isComplete`: the last small key has all of its records. Otherwise it stays for the next time. */
  #takeRequests(isComplete: boolean): {key: Buffer; records: Buffer; keys: number}[] {
    const frames = Buffer.from(this.#small.frame())
    const keys = keysIn(frames)
    if (!isComplete) keys.pop()?.copyTo(this.#small)
    return [...Map.groupBy(keys, ({bucket}) => bucket).values()].flatMap((ofBucket) => {
      const requests = []
      for (let next = 0; next < ofBucket.length;) {
        const first = next
        for (let changes = 0; next < ofBucket.length && changes < REQUEST_CHANGES; next++) {
          if (this.#request.pendingBytes >= REQUEST_BYTES) break
          ofBucket[next]!.copyTo(this.#request)
          changes += ofBucket[next]!.changes
        }
        requests.push({key: ofBucket[first]!.name(), records: Buffer.from(this.#request.frame()), keys: next - first})
      }
      return requests
    })
  }
}

/** The records of one key among sealed frames. */
class GatheredKey {
  readonly bucket: number
  changes = 0
  /** Where each record begins and ends. */
  readonly bounds: number[] = []
  readonly #frames: Buffer
  readonly #keyOff: number
  readonly #keyLen: number

  constructor({buf, bucket, keyOff, keyLen}: RecordCursor) {
    this.bucket = bucket
    this.#frames = buf
    this.#keyOff = keyOff
    this.#keyLen = keyLen
  }

  name(): Buffer {
    return this.#frames.subarray(this.#keyOff, this.#keyOff + this.#keyLen)
  }

  copyTo(writer: RecordWriter): void {
    for (let i = 0; i < this.bounds.length; i += 2) writer.append(this.#frames, this.bounds[i], this.bounds[i + 1])
  }
}

function keysIn(frames: Buffer): GatheredKey[] {
  const keys: GatheredKey[] = []
  walkSealed(frames, new RecordCursor(), (record) => {
    if (record.op === OP_SET || record.op === OP_DELETE) keys.push(new GatheredKey(record))
    const key = keys.at(-1)!
    key.changes += record.changes
    key.bounds.push(record.recordOff, record.recordEnd)
  })
  return keys
}
