/**
 * A seal takes four syncs, and no segment can be written meanwhile. Replies must not wait that long for their changes
 * to be in a file. So the first entries of the next segment are also written to the file `bypass`, which is never
 * synced, and is deleted once that segment has them. If the process is killed before, the next writer appends them.
 *
 * The file is a sequence of blocks (segment-format.ts) with the number of the next segment, their offsets in this file,
 * and zero for `previous` and `synced`. The first is a HEAD whose body is a `BypassHead` as JSON.
 */
import {join} from 'node:path'
import {LargeBody} from '../segment/large-body.ts'
import {SegmentSource} from '../segment/segment-files.ts'
import {BLOCK_HEAD, BLOCK_HEAD_BYTES, FIELD, encodeBlockHead, readBlock} from '../segment/segment-format.ts'
import type {LogFileSystem, SegmentFile} from '../log-fs.ts'
import type {Block, SummedBody} from '../segment/segment-format.ts'

const FILE = 'bypass'
const VERSION = 1

interface BypassHead {
  readonly version: number
  /** The CRC of the last block before the seal. */
  readonly follows: number
  /** The format of the next segment. */
  readonly format: number
}

export interface BypassedEntry {
  readonly kind: number
  readonly time: number
  readonly body: LargeBody | (SummedBody & {readonly rows: readonly Uint8Array[]})
}

export class SealBypass {
  readonly #dir: string
  readonly #fs: LogFileSystem
  readonly #segment: number
  readonly #head: Buffer
  #file: SegmentFile | null = null
  #size = 0

  /** `segment` is the number of the next segment. The file is created by the first `append`. */
  constructor(dir: string, fs: LogFileSystem, segment: number, head: Omit<BypassHead, 'version'>) {
    this.#dir = dir
    this.#fs = fs
    this.#segment = segment
    this.#head = Buffer.from(JSON.stringify({version: VERSION, ...head}))
  }

  /** The bodies must not change until this resolves. Errors: the disk's, after which nothing more may be appended. */
  async append(entries: readonly BypassedEntry[]): Promise<void> {
    const pieces: Uint8Array[][] = []
    if (this.#file === null) {
      const path = join(this.#dir, FILE)
      await (await this.#fs.open(path, 'w')).close()
      this.#file = await this.#fs.openSegment(path)
      pieces.push([this.#blockHead(BLOCK_HEAD, 0, this.#head), this.#head])
    }
    for (const {kind, time, body} of entries) {
      if (body instanceof LargeBody) await body.sum()
      pieces.push([this.#blockHead(kind, time, body), ...body.rows])
    }
    await this.#file.append(pieces.flat())
  }

  #blockHead(kind: number, time: number, body: Buffer | SummedBody): Buffer {
    const {head} = encodeBlockHead(
      {kind, time, segment: this.#segment, offset: this.#size, previous: 0, synced: 0},
      body,
    )
    this.#size += BLOCK_HEAD_BYTES + body.length
    return Buffer.from(head)
  }

  /** Never throws. */
  async close(): Promise<void> {
    await this.#file?.close().catch(() => undefined)
  }

  remove(): Promise<void> {
    return removeBypass(this.#dir, this.#fs)
  }
}

/** Never throws: a file that stays is ignored later, because the log has moved on. */
export async function removeBypass(dir: string, fs: LogFileSystem): Promise<void> {
  await fs.unlink(join(dir, FILE)).catch(() => undefined)
}

/** The entries that a killed writer has left only in its bypass. */
export interface Bypassed {
  /** The segment that they belong in, and its format. */
  readonly segment: number
  readonly format: number
  readonly blocks: readonly Block[]
}

/** How the last segment of a log ends. */
export interface LogEnd {
  readonly number: number
  readonly isOpen: boolean
  readonly entries: number
  /** The time of the last block, in Unix ms, and the CRC of the last block that is not a FOOT. */
  readonly time: number
  readonly lastCrc: number
}

export async function hasBypass(dir: string, fs: LogFileSystem): Promise<boolean> {
  return (await fs.readdir(dir)).includes(FILE)
}

/** Returns null if there is no bypass. It has no blocks if it does not continue the log. Errors: the disk's. */
export async function readBypass(dir: string, fs: LogFileSystem, log: LogEnd): Promise<Bypassed | null> {
  if (!(await hasBypass(dir, fs))) return null
  const {segment, blocks} = await readBlocks(join(dir, FILE), fs)
  const [first, ...entries] = blocks
  const head = first?.kind === BLOCK_HEAD ? (JSON.parse(first.body.toString()) as BypassHead) : null
  if (head?.version !== VERSION) return {segment, format: 0, blocks: []}
  // The kill came during the seal, or while the next segment was catching up.
  const had = log.number === segment ? log.entries : 0
  const continues =
    log.number === segment
      ? log.isOpen && (had === 0 || entries[had - 1]?.time === log.time)
      : log.number === segment - 1 && log.lastCrc === head.follows
  return {segment, format: head.format, blocks: continues ? entries.slice(had) : []}
}

/** Reads up to the first block that is incomplete or damaged. */
async function readBlocks(file: string, fs: LogFileSystem): Promise<{segment: number; blocks: Block[]}> {
  const source = await SegmentSource.open({number: 0, file, isCompressed: false}, fs)
  try {
    const start = await source.read(0, BLOCK_HEAD_BYTES)
    const segment = start.length < BLOCK_HEAD_BYTES ? 0 : start.readUInt32LE(FIELD.segment)
    const blocks: Block[] = []
    for (let at = 0; ; at = blocks.at(-1)!.end) {
      let verdict = readBlock(await source.read(at, BLOCK_HEAD_BYTES), 0, at, segment)
      if (verdict.kind === 'need')
        verdict = readBlock(await source.read(at, BLOCK_HEAD_BYTES + verdict.bytes), 0, at, segment)
      if (verdict.kind !== 'ok') return {segment, blocks}
      blocks.push(verdict.block)
    }
  } finally {
    await source.close()
  }
}
