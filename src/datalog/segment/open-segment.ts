/** The segment that a log's writer appends to, as the disk has it: blocks with offsets, chain and CRCs, each of which says what was durable before it. */
import {join} from 'node:path'
import {replaceFile} from '../../disk/durable-file.ts'
import {LargeBody} from './large-body.ts'
import {PLAIN_SUFFIX, segmentStem} from './segment-files.ts'
import {BLOCK_HEAD, BLOCK_HEAD_BYTES, encodeBlockHead} from './segment-format.ts'
import type {FolderLock} from '../../disk/folder-lock.ts'
import type {LogFileSystem, SegmentFile} from '../log-fs.ts'

export interface OpenSegmentOptions {
  readonly dir: string
  readonly fs: LogFileSystem
  readonly lock: FolderLock
  /** What recovery found; size 0: nothing that could be written on. */
  readonly number: number
  readonly size: number
  readonly crc: number
  readonly isMarked: boolean
}

export class OpenSegment {
  number: number
  /** Nothing was written since it was last said that all is durable. */
  isMarked: boolean
  readonly #dir: string
  readonly #fs: LogFileSystem
  readonly #lock: FolderLock
  #file: SegmentFile | null = null
  /** What was written, and what of that is durable. */
  #size: number
  #synced: number
  /** Of the last block. */
  #crc: number

  constructor({dir, fs, lock, number, size, crc, isMarked}: OpenSegmentOptions) {
    this.#dir = dir
    this.#fs = fs
    this.#lock = lock
    this.number = number
    this.#size = this.#synced = size
    this.#crc = crc
    this.isMarked = isMarked
  }

  get isOpen(): boolean {
    return this.#file !== null
  }

  async open(path: string): Promise<void> {
    this.#file = await this.#fs.openSegment(path)
  }

  /** Puts the next segment in place with its HEAD in one step: none is ever seen without. */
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
    this.#size = this.#synced = bytes.length
    this.#crc = block.crc
    this.isMarked = true
  }

  /** Adds the pieces of the next block; they must be written next. */
  addBlock(pieces: Buffer[], kind: number, body: Buffer | LargeBody, time: number): void {
    const at = {segment: this.number, offset: this.#size, previous: this.#crc, synced: this.#synced}
    const block = encodeBlockHead({kind, time, ...at}, body)
    pieces.push(block.head)
    if (body instanceof LargeBody) for (const row of body.rows) pieces.push(row)
    else if (body.length > 0) pieces.push(body)
    this.#size += BLOCK_HEAD_BYTES + body.length
    this.#crc = block.crc
    this.isMarked = false
  }

  async append(pieces: readonly Buffer[]): Promise<void> {
    await this.#lock.confirm()
    await this.#file!.append(pieces)
  }

  /** Only while the lock is sure. */
  appendNow(pieces: readonly Buffer[]): void {
    this.#file!.appendNow(pieces)
  }

  async sync(): Promise<void> {
    const size = this.#size
    await this.#file!.sync()
    this.#synced = size
  }

  /** Null: what was written is durable. A promise: that takes longer. */
  syncNow(): Promise<void> | null {
    const size = this.#size
    const rest = this.#file!.syncNow()
    if (rest !== null) return rest.then(() => void (this.#synced = size))
    this.#synced = size
    return null
  }

  /** Writes one block, durably. */
  async write(kind: number, body: Buffer, time: number): Promise<void> {
    const pieces: Buffer[] = []
    this.addBlock(pieces, kind, body, time)
    await this.append(pieces)
    await this.sync()
  }

  async close(): Promise<void> {
    const file = this.#file
    this.#file = null
    await file?.close()
  }
}
