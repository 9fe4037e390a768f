/**
 * The follower's files for one master: its snapshot until that is loaded, and its replication stream, byte
 * for byte, in files that are named by their first offset. So the source needs no buffer while kv is slow or away, and
 * a bucket that has lost changes can get them again.
 *
 * Only the marks, not the spool, record how much kv has applied. The *checkpoint* is a place well behind them, from
 * which the stream is read after a restart.
 */
import {open, readFile, readdir, rm, stat, type FileHandle} from 'node:fs/promises'
import {join} from 'node:path'
import {makeFolder, nodeFileSystem, replaceFile} from '../../../disk/durable-file.ts'

const VERSION = 1
const STATE_FILE = 'state.json'
const SEGMENT_BYTES = 16 * 1024 * 1024
const SEGMENT_NAME = /^stream-(\d+)$/
/** The precision with which arrival times are recorded. */
const ARRIVAL_MS = 20

/** A place between two commands, and what is needed to read on from there. */
export interface Checkpoint {
  readonly offset: number
  /** The selected database, and the databases' tags. */
  readonly db: number
  readonly tags: readonly number[]
  /** The offset of the last command of each bucket that has had one. */
  readonly changed: readonly (readonly [bucket: number, offset: number])[]
}

export interface SpoolState {
  /** Names this snapshot and its stream in the marks. */
  readonly attempt: string
  readonly slots: string
  readonly replicationId: string
  /** The stream offset at which the snapshot was taken. */
  readonly offset: number
  /** Null: the snapshot is not loaded yet. */
  readonly checkpoint: Checkpoint | null
  /** The source is older than Redis 7, and sends relative expiries. */
  readonly hasRelativeTimes?: boolean
}

export class Spool {
  /** Null while the spool is empty. */
  state: SpoolState | null = null
  /** The stream is durable up to this offset. */
  end = 0
  readonly #dir: string
  /** The first offset of each file, ascending. */
  #segments: number[] = []
  /** The bytes up to `end` came at about `time`, Unix ms. */
  #arrivals: {end: number; readonly time: number}[] = []
  #writing: FileHandle | null = null
  #reading: {readonly first: number; readonly file: FileHandle} | null = null
  #readBuffer = Buffer.alloc(0)
  #saving: Promise<unknown> = Promise.resolve()

  private constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Discards a spool that is damaged, of another version or for other slots, because the source still has all the data.
   */
  static async open(dir: string, slots: string): Promise<Spool> {
    const spool = new Spool(dir)
    await makeFolder(dir)
    if (!(await spool.#recover(slots).catch(() => false))) await spool.discard()
    return spool
  }

  async #recover(slots: string): Promise<boolean> {
    const state = JSON.parse(await readFile(join(this.#dir, STATE_FILE), 'utf8')) as SpoolState & {version: number}
    if (state.version !== VERSION || state.slots !== slots) return false
    const names = await readdir(this.#dir)
    this.#segments = names.flatMap((name) => SEGMENT_NAME.exec(name)?.slice(1).map(Number) ?? []).sort((a, b) => a - b)
    const from = state.checkpoint?.offset ?? state.offset
    this.end = Math.min(from, this.#segments[0] ?? from)
    for (const first of this.#segments) {
      const {size, mtimeMs} = await stat(this.#pathOf(first))
      if (first !== this.end) return false
      this.#arrivals.push({end: (this.end += size), time: Math.floor(mtimeMs)})
    }
    if (state.checkpoint === null) await stat(this.snapshotPath)
    // A process that was killed may not have synced its last write.
    if (this.#segments.length > 0) this.#writing = await open(this.#pathOf(this.#segments.at(-1)!), 'a')
    await this.#writing?.datasync()
    this.state = state
    return this.end >= from
  }

  get snapshotPath(): string {
    return join(this.#dir, 'snapshot.rdb')
  }

  #pathOf(first: number): string {
    return join(this.#dir, `stream-${first}`)
  }

  async discard(): Promise<void> {
    await this.close()
    this.state = null
    this.end = 0
    this.#segments = []
    this.#arrivals = []
    await rm(join(this.#dir, STATE_FILE), {force: true})
    for (const name of await readdir(this.#dir)) await rm(join(this.#dir, name), {force: true})
  }

  /** Call this once the snapshot is on disk. */
  begin(state: SpoolState): Promise<void> {
    this.end = state.offset
    return this.update(state)
  }

  /** Saves the changed state. With a new checkpoint, deletes the snapshot and the stream files before it. */
  async update(changes: Partial<SpoolState>): Promise<void> {
    const state = (this.state = {...this.state!, ...changes})
    const bytes = Buffer.from(JSON.stringify({...state, version: VERSION}))
    await (this.#saving = this.#saving.then(() => replaceFile(join(this.#dir, STATE_FILE), bytes)))
    if (!changes.checkpoint) return
    const {offset} = changes.checkpoint
    this.#arrivals = this.#arrivals.filter(({end}) => end > offset)
    await rm(this.snapshotPath, {force: true})
    while (this.#segments.length > 1 && this.#segments[1]! <= offset) await rm(this.#pathOf(this.#segments.shift()!))
  }

  /** Resolves when the bytes are durable. One call at a time. */
  async append(chunks: readonly Buffer[]): Promise<void> {
    const time = Date.now()
    if (this.#writing === null || this.end - this.#segments.at(-1)! >= SEGMENT_BYTES) {
      await this.#writing?.close()
      this.#writing = await open(this.#pathOf(this.end), 'a', 0o600)
      this.#segments.push(this.end)
      await nodeFileSystem.syncFolder(this.#dir)
    }
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    const {bytesWritten} = await this.#writing.writev(chunks)
    if (bytesWritten < length) await this.#writing.writeFile(Buffer.concat(chunks).subarray(bytesWritten))
    await this.#writing.datasync()
    this.end += length
    const last = this.#arrivals.at(-1)
    if (last && time - last.time < ARRIVAL_MS) last.end = this.end
    else if (this.state!.hasRelativeTimes) this.#arrivals.push({end: this.end, time})
  }

  /**
   * At least one byte from this offset on, and none beyond `to`, valid until the next call. `time`: when they came, if
   * the stream has relative times; else 0.
   */
  async read(from: number, to: number): Promise<{readonly bytes: Buffer; readonly time: number}> {
    const first = this.#segments.findLast((one) => one <= from)!
    if (this.#reading?.first !== first) {
      await this.#reading?.file.close()
      this.#reading = {first, file: await open(this.#pathOf(first))}
    }
    const arrival = this.state!.hasRelativeTimes ? this.#arrivals.find(({end}) => end > from) : undefined
    const length = Math.min(to, arrival?.end ?? to) - from
    const bytes = (this.#readBuffer = this.#readBuffer.length < length ? Buffer.allocUnsafe(length) : this.#readBuffer)
    const {bytesRead} = await this.#reading.file.read(bytes, 0, length, from - first)
    if (bytesRead === 0)
      throw Object.assign(new Error(`${this.#pathOf(first)} was cut`), {code: 'EIO', syscall: 'read'})
    return {bytes: bytes.subarray(0, bytesRead), time: arrival?.time ?? 0}
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#writing?.close(), this.#reading?.file.close(), this.#saving])
    this.#writing = this.#reading = null
  }
}
