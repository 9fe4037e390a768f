/**
 * The content of one large bucket: numbered values, of which the oldest are taken as new ones are added, so that what
 * it must hold is always known.
 */
import {keyBucket} from '../../../src/base/crc16.ts'
import {Router} from '../../../src/client/routing/router.ts'
import {isError, isList, type Reply} from '../../../src/client/protocol/reply.ts'

const TAG = '{large}'
export const BUCKET = keyBucket(Buffer.from(TAG), 0, TAG.length)
const VALUES = 200_000
const VALUE_BYTES_MIN = 4_000
/** In flight at a time: while the bucket is filled or read, and under load. */
export const BULK_BYTES = 1024 * 1024
export const LOAD_BYTES = 32 * 1024

/** One list, or one key for each value under one hash tag. */
export type Shape = 'list' | 'keys'

export class LargeContent {
  readonly count: number
  readonly valueBytes: number
  readonly #shape: Shape
  /** Number of the oldest value, and of the next one. */
  #head = 0
  #tail = 0
  #client: Router | null = null

  constructor(shape: Shape, bytes: number) {
    this.#shape = shape
    this.valueBytes = Math.max(VALUE_BYTES_MIN, Math.ceil(bytes / VALUES))
    this.count = Math.ceil(bytes / this.valueBytes)
  }

  async connect(port: number): Promise<void> {
    this.close()
    this.#client = await Router.connect([{host: '127.0.0.1', port}], {replyTimeoutMs: 0})
  }

  close(): void {
    this.#client?.cut()
  }

  async fill(): Promise<void> {
    while (this.#tail < this.count) await this.#add(Math.min(this.#countOf(BULK_BYTES), this.count - this.#tail))
  }

  /** Adds about so many bytes and takes as many. Errors: what was taken is not the oldest. */
  async turn(bytes: number): Promise<void> {
    const count = this.#countOf(bytes)
    await this.#add(count)
    const taken =
      this.#shape === 'list'
        ? this.call('LPOP', TAG, count)
        : Promise.all(keysFrom(this.#head, count).map((key) => this.call('GETDEL', key)))
    this.#expect(await taken, this.#head, count)
    this.#head += count
  }

  /** Reads everything. Errors: a value is missing, too many, or another. */
  async check(): Promise<void> {
    const isQueue = this.#shape === 'list'
    const found = await (isQueue ? this.call('LLEN', TAG) : this.call('CLUSTER', 'COUNTKEYSINSLOT', BUCKET))
    if (found !== this.count) throw new Error(`the bucket has ${JSON.stringify(found)} values, not ${this.count}`)
    for (let at = 0; at < this.count;) {
      const count = Math.min(this.#countOf(BULK_BYTES), this.count - at)
      const request = isQueue ? ['LRANGE', TAG, at, at + count - 1] : ['MGET', ...keysFrom(this.#head + at, count)]
      this.#expect(await this.call(...request), this.#head + at, count)
      at += count
    }
  }

  /** Asks the bucket's master. Errors: its error. */
  async call(...request: readonly (string | number | Buffer)[]): Promise<Reply> {
    const reply = await this.#client!.send(request, TAG)
    if (isError(reply)) throw new Error(reply.text)
    return reply
  }

  async #add(count: number): Promise<void> {
    const values = Array.from({length: count}, (_, i) => this.#value(this.#tail + i))
    if (this.#shape === 'list') await this.call('RPUSH', TAG, ...values)
    else await this.call('MSET', ...keysFrom(this.#tail, count).flatMap((key, i) => [key, values[i]!]))
    this.#tail += count
  }

  #expect(reply: Reply, first: number, count: number): void {
    for (let i = 0; i < count; i++) {
      const value = isList(reply) ? reply[i] : null
      if (!Buffer.isBuffer(value) || !value.equals(this.#value(first + i)))
        throw new Error(`value ${first + i} is wrong`)
    }
  }

  #value(number: number): Buffer {
    return Buffer.allocUnsafe(this.valueBytes).fill(`${number} `)
  }

  #countOf(bytes: number): number {
    return Math.ceil(bytes / this.valueBytes)
  }
}

function keysFrom(first: number, count: number): string[] {
  return Array.from({length: count}, (_, i) => `${TAG}${first + i}`)
}
