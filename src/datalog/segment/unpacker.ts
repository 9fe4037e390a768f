/**
 * Reads a compressed segment as a stream, so that only a few pieces of it are in memory. Reading backwards begins the
 * stream again.
 */
import {Readable, pipeline} from 'node:stream'
import {createZstdDecompress} from 'node:zlib'

const PIECE_BYTES = 256 * 1024
const PIECE_BYTES_MIN = 4096

/** Reads up to `length` bytes of the file, starting at `offset`. */
type ReadFile = (offset: number, length: number) => Promise<Buffer>

export class Unpacker {
  readonly #readFile: ReadFile
  readonly #packedBytes: number
  readonly #plainBytesMax: number
  #stream: AsyncIterator<Buffer> | null = null
  /** Decompressed bytes that may still be requested, and their range in the segment. */
  #pieces: Buffer[] = []
  #from = 0
  #to = 0
  /** An error of the disk, as opposed to one of zstd. */
  #failure: {readonly error: unknown} | null = null

  /** `packedBytes`: the size of the zstd frame. `plainBytesMax`: the plain size according to the FOOT, or Infinity. */
  constructor(readFile: ReadFile, packedBytes: number, plainBytesMax: number) {
    this.#readFile = readFile
    this.#packedBytes = packedBytes
    this.#plainBytesMax = plainBytesMax
  }

  /** Like `SegmentSource.read`. The data ends at any damage, so the caller finds the later blocks missing. */
  async read(offset: number, length: number, into?: Buffer): Promise<Buffer> {
    if (offset < this.#from) await this.close()
    this.#stream ??= this.#begin()
    do {
      while (this.#pieces.length > 0 && this.#from + this.#pieces[0]!.length <= offset)
        this.#from += this.#pieces.shift()!.length
    } while (this.#to < offset + length && (await this.#unpackMore(this.#stream)))
    const size = Math.max(0, Math.min(length, this.#to - offset))
    const bytes = into && size <= into.length ? into.subarray(0, size) : Buffer.allocUnsafeSlow(size)
    let at = this.#from - offset
    for (const piece of this.#pieces) {
      if (at < size) piece.copy(bytes, Math.max(0, at), Math.max(0, -at))
      at += piece.length
    }
    return bytes
  }

  async close(): Promise<void> {
    await this.#stream?.return?.()
    this.#stream = null
    this.#pieces = []
    this.#from = this.#to = 0
  }

  #begin(): AsyncIterator<Buffer> {
    const zstd = createZstdDecompress({
      chunkSize: Math.max(PIECE_BYTES_MIN, Math.min(this.#plainBytesMax, PIECE_BYTES)),
    })
    // Errors reach the reader of `zstd`.
    pipeline(Readable.from(this.#packed(), {highWaterMark: 1}), zstd, () => undefined)
    return zstd[Symbol.asyncIterator]() as AsyncIterator<Buffer>
  }

  async *#packed(): AsyncGenerator<Buffer> {
    try {
      for (let at = 0; at < this.#packedBytes; at += PIECE_BYTES)
        yield await this.#readFile(at, Math.min(PIECE_BYTES, this.#packedBytes - at))
    } catch (error) {
      if (error instanceof Error && 'syscall' in error) this.#failure = {error}
      throw error
    }
  }

  async #unpackMore(stream: AsyncIterator<Buffer>): Promise<boolean> {
    // Stop at the expected size, so that a damaged file cannot take longer to read than an intact one.
    if (this.#to > this.#plainBytesMax) return false
    const next = await stream.next().catch(() => {
      if (this.#failure) throw this.#failure.error
      return null
    })
    if (next === null || next.done === true) return false
    this.#pieces.push(next.value)
    this.#to += next.value.length
    return true
  }
}
