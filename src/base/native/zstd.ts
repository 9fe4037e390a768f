/**
 * Compresses single values with Node.js' own zstd and a dictionary.
 *
 * The functions `zstdCompressSync` and `zstdDecompressSync` prepare the dictionary again for each value, which takes
 * ten times as long as the value itself. So this file keeps one stream for each direction, and writes to its handle,
 * as those functions do. The handle is the same on every platform, but is no public API: test/base/native/zstd.test.ts
 * fails if it changes.
 */
// eslint-disable-next-line no-restricted-imports -- The streams are only used synchronously, as pure functions.
import {constants, createZstdCompress, createZstdDecompress, zstdCompressSync} from 'node:zlib'
import {assert} from '../assert.ts'

interface Stream {
  readonly _handle: {
    writeSync(flush: number, from: Buffer, off: number, len: number, to: Buffer, at: number, room: number): void
  }
  /** After a write: the room that is left in the output, and the bytes that are left of the input. */
  readonly _writeState: Uint32Array
  close(): void
}

/** The bytes before the blocks in a frame that `compress` has written, and in one that `decompress` reads. */
export const WRITTEN_HEAD_BYTES = 6
export const READ_HEAD_BYTES = 9

const FRAME_MAGIC = 0xfd2fb528
const DICTIONARY_MAGIC = 0xec30a437
/** The frame is one segment, and has its size in four bytes. */
const SIZED_FRAME = 0xa0
const LEVEL = 3
const BARE_FRAME = {[constants.ZSTD_c_contentSizeFlag]: 0, [constants.ZSTD_c_dictIDFlag]: 0}
/** A table of sequence codes that has only one symbol. The compressor then keeps to zstd's standard tables. */
const UNUSED_TABLE = Buffer.of(0xf0, 0x03)
const FIRST_OFFSETS = Buffer.of(1, 0, 0, 0, 4, 0, 0, 0, 8, 0, 0, 0)
const CONTENT_BYTES_MIN = 8
const BLOCK_HEAD_BYTES = 3
const COMPRESSED = 2

/** The most bytes that `compress` writes for a value of this length. */
export function compressedBytesMax(length: number): number {
  return length + (length >> 7) + 128
}

export class Zstd {
  readonly #options: {readonly dictionary?: Buffer}
  #compressor: Stream | null = null
  #decompressor: Stream | null = null

  constructor(dictionary: Buffer | null) {
    this.#options = dictionary === null ? {} : {dictionary}
  }

  /** Writes a frame to the start of `out`, and returns its length. Its first WRITTEN_HEAD_BYTES need not be kept. */
  compress(bytes: Buffer, off: number, len: number, out: Buffer): number {
    const stream = (this.#compressor ??= createZstdCompress({
      ...this.#options,
      params: {...BARE_FRAME, [constants.ZSTD_c_compressionLevel]: LEVEL},
    }) as unknown as Stream)
    stream._handle.writeSync(constants.ZSTD_e_end, bytes, off, len, out, 0, out.length)
    assert(stream._writeState[0]! > 0 && stream._writeState[1] === 0, 'zstd has compressed the whole value')
    return out.length - stream._writeState[0]!
  }

  /**
   * Writes a value of `length` bytes to `out`. `frame[off, end)` has READ_HEAD_BYTES that this call overwrites, and
   * then the blocks that `compress` has written.
   */
  decompress(frame: Buffer, off: number, end: number, out: Buffer, at: number, length: number): void {
    const stream = (this.#decompressor ??= createZstdDecompress(this.#options) as unknown as Stream)
    frame.writeUInt32LE(FRAME_MAGIC, off)
    frame[off + 4] = SIZED_FRAME
    frame.writeUInt32LE(length, off + 5)
    stream._handle.writeSync(constants.ZSTD_e_continue, frame, off, end - off, out, at, length)
    assert(stream._writeState[0] === 0 && stream._writeState[1] === 0, 'zstd has restored the whole value')
  }

  /** Frees the memory of compression, which is most of it. A later call takes it again. */
  rest(): void {
    this.#compressor?.close()
    this.#compressor = null
  }

  close(): void {
    this.rest()
    this.#decompressor?.close()
    this.#decompressor = null
  }
}

/**
 * A dictionary in zstd's format (RFC 8878, section 5). Values refer to the texts in `content`. Their other bytes get a
 * Huffman code for the frequencies in `literals`, so that a short value need not carry a code of its own. `literals`
 * must have every byte, in a random order, and at most 128 KB.
 */
export function dictionaryOf(content: Buffer, literals: Buffer): Buffer {
  const padded = Buffer.concat([Buffer.alloc(CONTENT_BYTES_MIN), content])
  const code = huffmanCodeOf(literals)
  if (code === null) return padded
  const head = Buffer.alloc(8)
  head.writeUInt32LE(DICTIONARY_MAGIC)
  return Buffer.concat([head, code, UNUSED_TABLE, UNUSED_TABLE, UNUSED_TABLE, FIRST_OFFSETS, padded])
}

/** Lets zstd build the code, and cuts its description out of the frame. Null if no code is shorter than the bytes. */
function huffmanCodeOf(literals: Buffer): Buffer | null {
  const params = {...BARE_FRAME, [constants.ZSTD_c_minMatch]: 7, [constants.ZSTD_c_compressionLevel]: 1}
  const block = zstdCompressSync(literals, {params}).subarray(WRITTEN_HEAD_BYTES)
  const section = block.subarray(BLOCK_HEAD_BYTES)
  if (((block[0]! >> 1) & 3) !== COMPRESSED || (section[0]! & 3) !== COMPRESSED) return null
  const code = section.subarray(Math.max(3, 2 + ((section[0]! >> 2) & 3)))
  // A first byte below 128 is the length of the description. Only that form can describe all 256 bytes.
  return code[0]! < 128 ? code.subarray(0, 1 + code[0]!) : null
}
