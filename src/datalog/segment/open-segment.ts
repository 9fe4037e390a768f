/**
 * The segment that a log's writer appends to. It writes blocks with their offsets, chain and CRCs, and each block
 * records what was durable before it.
 */
import {join} from 'node:path'
import {replaceFile} from '../../disk/durable-file.ts'
import {PLAIN_SUFFIX, segmentStem} from './segment-files.ts'
import {BLOCK_HEAD, BLOCK_HEAD_BYTES, encodeBlockHead, type SummedBody} from './segment-format.ts'
import type {FolderLock} from '../../disk/folder-lock.ts'
import type {LogFileSystem, SegmentFile} from '../log-fs.ts'

export interface OpenSegmentOptions {
  readonly dir: string
  readonly fs: LogFileSystem
  readonly lock: FolderLock
  /** The segment that recovery found. `size` is 0 if there is none to append to. */
  readonly number: number
  readonly size: number
  readonly crc: number
  readonly isMarked: boolean
}

export class OpenSegment {
  number: number
  /** True if no block was written since the last one that declared everything durable. */
  isMarked: boolean
  readonly #dir: string
  readonly #fs: LogFileSystem
  readonly #lock: FolderLock
  #file: SegmentFile | null = null
  /** Bytes of the blocks that were made, of those that were written, and of those that are durable. */
  #size: number
  #written: number
  #synced: number
  /** The CRC of the last block. */
  #crc: number

  constructor({dir, fs, lock, number, size, crc, isMarked}: OpenSegmentOptions) {
    this.#dir = dir
    this.#fs = fs
    this.#lock = lock
    this.number = number
    this.#size = this.#written = this.#synced = size
    this.#crc = crc
    this.isMarked = isMarked
  }

  get isOpen(): boolean {
    return this.#file !== null
  }

  /** The CRC of the last block that was made. */
  get crc(): number {
    return this.#crc
  }

  async open(path: string): Promise<void> {
    this.#file = await this.#fs.openSegment(path)
  }

  /** Creates the next segment atomically with its HEAD, so that no reader sees a segment without one. */
  async begin(number: number, head: Buffer, time: number): Promise<void> {
    const block = encodeBlockHead(
      {kind: BLOCK_HEAD, time, segment: number, offset: 0, previous: this.#crc, synced: 0},
      head,
    )
    const bytes = Buffer.concat([block.head, head])
    const path = join(this.#dir, segmentStem(number) + PLAIN_SUFFIX)
    await replaceFile(path, bytes, this.#fs)
    await this.open(path)
    this.number = number
    this.#size = this.#written = this.#synced = bytes.length
    this.#crc = block.crc
    this.isMarked = true
  }

  /** The head of the next block, which must be written next. It is valid until the next call. */
  nextHead(kind: number, body: Buffer | SummedBody, time: number): Buffer {
    const place = {kind, time, segment: this.number, offset: this.#size, previous: this.#crc, synced: this.#synced}
    const {head, crc} = encodeBlockHead(place, body)
    this.#size += BLOCK_HEAD_BYTES + body.length
    this.#crc = crc
    this.isMarked = false
    return head
  }

  /** Writes all blocks that were made. */
  async append(pieces: readonly Uint8Array[]): Promise<void> {
    await this.#lock.confirm()
    await this.#file!.append(pieces)
    this.#written = this.#size
  }

  /** Like `append`, but synchronous. Call it only while `lock.isSure()`. */
  appendNow(pieces: readonly Uint8Array[]): void {
    this.#file!.appendNow(pieces)
    this.#written = this.#size
  }

  async sync(): Promise<void> {
    const size = this.#written
    await this.#file!.sync()
    this.#synced = size
  }

  /** Returns null if the written blocks are durable already, or a promise if the sync takes longer. */
  syncNow(): Promise<void> | null {
    const size = this.#written
    const rest = this.#file!.syncNow()
    if (rest !== null) return rest.then(() => void (this.#synced = size))
    this.#synced = size
    return null
  }

  /** Writes one block, durably. */
  async write(kind: number, body: Buffer, time: number): Promise<void> {
    await this.append([Buffer.concat([this.nextHead(kind, body, time), body])])
    await this.sync()
  }

  async close(): Promise<void> {
    const file = this.#file
    this.#file = null
    await file?.close()
  }
}
