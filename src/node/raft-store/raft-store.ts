/**
 * Stores the Raft state that must survive a crash: the term, the vote and the log. It is in the folder `raft` of the
 * data dir, in the format of format.ts.
 *
 * Group commit: while one group of writes is being synced, later writes collect, and go out together with one write(2)
 * and one fdatasync. A write with a snapshot goes alone: the snapshot is replaced, then the log is rewritten with the
 * remaining state. A crash in between may lose that write's entries, which were not acknowledged yet.
 *
 *   write --> queue --> group --> append, fdatasync ----------------> done, in order
 *                        `-> replace snapshot, replace log -'
 *
 * A full or failing disk does not cost the node its vote permanently. A failed write is retried until it succeeds, and
 * is not acknowledged before. The retry writes all state to a new file and never repeats the fsync, because after a
 * failed fsync the system treats unwritten pages as written.
 *
 * What a start reads may be only in the page cache, if the last process died before its sync or because the sync
 * failed. So the log is rewritten and synced before it is used.
 */
import * as fsp from 'node:fs/promises'
import {dirname, join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {LEVEL_FIRST} from '../../base/feature-level.ts'
import {assert, AssertionError} from '../../base/assert.ts'
import type {RaftState, RaftWrite} from '../../core/cluster/consensus/types.ts'
import {nodeFileSystem, replaceFile, type FileSystem, makeFolder} from '../../disk/durable-file.ts'
import {FolderLost} from '../../disk/folder-lock.ts'
import {closedError, unusable} from './errors.ts'
import {encodeFrame, encodeGroup, type DurableState, type StoredSnapshot} from './format.ts'
import {load, type Loaded} from './load.ts'
import type {KvError} from '../../errors.ts'

/**
 * Bytes of Raft's log file that no longer count; with more, and more than those that do count, the file is rewritten.
 */
export const RAFT_LOG_SUPERSEDED_BYTES_MAX = 4 * 1024 * 1024
const FOLDER = 'raft'
/** The folder of a node that left its cluster, while it is removed. */
const WIPED = 'raft.wiped'
const RETRY_MS = 500

/** Small things kept beside; anything that JSON can hold. */
export interface RaftStoreFacts {
  /** '' = none yet. */
  readonly clusterId: string
  readonly [name: string]: unknown
}

/** Where Raft's state is kept; writes are done in the order they were given. */
export interface RaftStorage {
  /**
   * `done` is called later, when it is durable, however long the disk takes no writes. `failed` instead if that will
   * not be: the store is closed, or the folder another process's. All further writes fail then, too.
   */
  write(write: RaftWrite, done: (id: number) => void, failed: (error: Error) => void): void
  /** Why nothing can be written at the moment; null: it can. */
  readonly trouble: KvError | null
  /** Replaces the facts. Errors: E_RAFT_STORE. */
  saveFacts(facts: RaftStoreFacts): Promise<void>
  /** Forgets everything, for good, and closes: the node leaves its cluster. Errors: E_RAFT_STORE. */
  wipe(): Promise<void>
  /** Writes that were given are done first; later ones fail. */
  close(): Promise<void>
}

/** The log file. */
export interface RaftLogFile {
  /** Appends all of `bytes`. */
  append(bytes: Buffer): Promise<void>
  /** fdatasync(2). */
  sync(): Promise<void>
  close(): Promise<void>
}

/** The calls that the store needs; tests put one in that fails. */
export interface RaftFileSystem extends FileSystem {
  openLog(path: string): Promise<RaftLogFile>
}

export const nodeRaftFileSystem: RaftFileSystem = {
  ...nodeFileSystem,
  async openLog(path) {
    const handle = await fsp.open(path, 'a')
    return {append: (bytes) => handle.appendFile(bytes), sync: () => handle.datasync(), close: () => handle.close()}
  },
}

export interface RaftStoreOptions {
  /** Rejects if the folder is another process's by now: then nothing may be written. */
  readonly confirm?: () => Promise<void>
  /** Called before everything is forgotten for good. */
  readonly wiping?: () => Promise<void>
  /** Until it tries again, after a failure. */
  readonly retryMs?: number
}

interface Waiting {
  readonly write: RaftWrite
  readonly done: (id: number) => void
  readonly failed: (error: Error) => void
}

export class RaftStore implements RaftStorage {
  readonly #folder: string
  readonly #fs: RaftFileSystem
  readonly #confirm: () => Promise<void>
  readonly #state: DurableState
  #log: RaftLogFile | null = null
  #logBytes: number
  /** The log is looked at when it has grown to this. */
  #rewriteAt = RAFT_LOG_SUPERSEDED_BYTES_MAX
  #seq: number
  #snapshotSeq: number
  /** Index of the last entry when all that waits is done. */
  #queuedLast: number
  #queue: Waiting[] = []
  #running: Promise<void> | null = null
  #facts: Promise<void> = Promise.resolve()
  trouble: KvError | null = null
  #failure: KvError | null = null
  readonly #retryMs: number
  readonly #wiping: () => Promise<void>
  readonly #closed = new AbortController()
  #closing: Promise<void> | null = null

  private constructor(
    folder: string,
    fs: RaftFileSystem,
    loaded: Loaded,
    {confirm, retryMs, wiping}: RaftStoreOptions,
  ) {
    this.#folder = folder
    this.#fs = fs
    this.#confirm = confirm ?? (async () => undefined)
    this.#retryMs = retryMs ?? RETRY_MS
    this.#wiping = wiping ?? (async () => undefined)
    this.#state = loaded.state
    this.#logBytes = loaded.logBytes
    this.#seq = loaded.seq
    this.#snapshotSeq = loaded.snapshotSeq
    this.#queuedLast = loaded.state.last
  }

  /**
   * Reads what is kept in the data dir, cuts off what was not yet written at the time of death, and makes the rest
   * durable. `state` is null if nothing was ever written, `facts` if none were saved. Errors: E_RAFT_STORE (damaged, or
   * cannot be read or written).
   */
  static async open(
    dir: string,
    fs: RaftFileSystem = nodeRaftFileSystem,
    options: RaftStoreOptions = {},
  ): Promise<{store: RaftStore; state: RaftState | null; facts: Record<string, unknown> | null}> {
    const folder = join(dir, FOLDER)
    try {
      await fsp.rm(join(dir, WIPED), {recursive: true, force: true})
      await makeFolder(folder, fs)
      const loaded = await load(folder, fs)
      const store = new RaftStore(folder, fs, loaded, options)
      if (loaded.isBehindSnapshot) await store.#rewriteLog()
      else store.#log = await fs.openLog(join(folder, 'log'))
      const {term, vote, entries} = loaded.state
      const state = loaded.seq === 0 ? null : {term, vote, snapshot: loaded.snapshot, entries: [...entries]}
      return {store, state, facts: loaded.facts}
    } catch (error) {
      throw unusable(folder, error)
    }
  }

  write(write: RaftWrite, done: (id: number) => void, failed: (error: Error) => void): void {
    const refusal = this.#failure ?? (this.#closing ? closedError() : null)
    if (refusal) return void setImmediate(() => failed(refusal))
    this.#checkOrder(write)
    this.#queue.push({write, done, failed})
    this.#running ??= this.#run()
  }

  async saveFacts(facts: RaftStoreFacts): Promise<void> {
    if (this.#closing) throw closedError()
    const frame = encodeFrame(facts, Number(facts['level'] ?? LEVEL_FIRST) === LEVEL_FIRST ? 1 : 2)
    const saved = this.#facts
      .then(() => this.#confirm())
      .then(() => replaceFile(join(this.#folder, 'facts'), frame, this.#fs))
    // One that failed does not keep the next from being saved.
    this.#facts = saved.catch(() => undefined)
    await saved.catch((error: unknown) => {
      throw unusable(this.#folder, error)
    })
  }

  async wipe(): Promise<void> {
    await this.close()
    const wiped = join(dirname(this.#folder), WIPED)
    try {
      await this.#wiping()
      // In one step: half of a state would be taken for damage at the next start.
      await this.#fs.rename(this.#folder, wiped)
      await this.#fs.syncFolder(dirname(this.#folder))
      await fsp.rm(wiped, {recursive: true, force: true})
    } catch (error) {
      throw unusable(this.#folder, error)
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#end()
    return this.#closing
  }

  async #end(): Promise<void> {
    this.#closed.abort()
    await this.#running
    await this.#facts
    await this.#log?.close().catch(() => undefined)
  }

  /** Thrown here a bug is found where it is: at the writer's. */
  #checkOrder({truncateFrom, snapshot, entries}: RaftWrite): void {
    if (truncateFrom !== null) this.#queuedLast = Math.min(this.#queuedLast, truncateFrom - 1)
    if (snapshot) this.#queuedLast = Math.max(this.#queuedLast, snapshot.index)
    for (const {index} of entries) assert(index === ++this.#queuedLast, 'entries follow each other')
  }

  async #run(): Promise<void> {
    // All writes of this moment go together.
    await Promise.resolve()
    while (this.#queue.length > 0) {
      const group = this.#takeGroup()
      const writes = group.map(({write}) => write)
      for (const write of writes) this.#state.apply(write, write.snapshot?.index ?? null)
      const error = await this.#persist(() => this.#commit(writes), writes[0]!)
      if (error) return this.#fail(error, group)
      for (const {write, done} of group) done(write.id)
      if (this.#logBytes < this.#rewriteAt) continue
      const rewriteError = await this.#persist(() => this.#rewriteIfWorthIt(), null)
      if (rewriteError) return this.#fail(rewriteError, [])
    }
    this.#running = null
  }

  /**
   * Does the work; as long as that fails, all that counts is rewritten, with `first` if that has a snapshot. Returns
   * why it will never be.
   */
  async #persist(work: () => Promise<void>, first: RaftWrite | null): Promise<KvError | null> {
    for (let attempt = work; ; attempt = () => (first?.snapshot ? this.#commitSnapshot(first) : this.#rewriteLog())) {
      try {
        await this.#confirm()
        await attempt()
        this.trouble = null
        return null
      } catch (error) {
        if (error instanceof AssertionError) throw error
        this.trouble = unusable(this.#folder, error, 'the node recovers by itself')
        if (error instanceof FolderLost) return this.trouble
      }
      await sleep(this.#retryMs, undefined, {signal: this.#closed.signal}).catch(() => undefined)
      if (this.#closing) return this.trouble
    }
  }

  /** All that waits, up to the next snapshot; that one goes alone. */
  #takeGroup(): Waiting[] {
    const at = this.#queue.findIndex(({write}) => write.snapshot !== null)
    return this.#queue.splice(0, at < 0 ? this.#queue.length : Math.max(at, 1))
  }

  #fail(error: KvError, group: readonly Waiting[]): void {
    this.#failure = error
    const waiting = [...group, ...this.#queue]
    this.#queue = []
    this.#running = null
    for (const {failed} of waiting) failed(error)
  }

  async #commit(writes: readonly RaftWrite[]): Promise<void> {
    const [first] = writes
    assert(first !== undefined, 'a group is not empty')
    if (first.snapshot) return this.#commitSnapshot(first)
    const frame = encodeGroup({seq: ++this.#seq, base: null, writes})
    await this.#log!.append(frame)
    await this.#log!.sync()
    this.#logBytes += frame.length
  }

  async #commitSnapshot({term, vote, truncateFrom, snapshot}: RaftWrite): Promise<void> {
    const seq = ++this.#seq
    const stored: StoredSnapshot = {seq, term, vote, truncateFrom, snapshot: snapshot!}
    await replaceFile(join(this.#folder, 'snapshot'), encodeFrame(stored), this.#fs)
    this.#snapshotSeq = seq
    return this.#rewriteLog()
  }

  /** What counts, as one group. */
  #encodeBase(): Buffer {
    const {term, vote, floor, entries} = this.#state
    const base = {snapshotSeq: this.#snapshotSeq, floor}
    return encodeGroup({seq: ++this.#seq, base, writes: [{term, vote, truncateFrom: null, entries}]})
  }

  async #rewriteIfWorthIt(): Promise<void> {
    const base = this.#encodeBase()
    this.#setRewriteAt(base.length)
    if (this.#logBytes >= this.#rewriteAt) await this.#rewriteLog(base)
  }

  /** Twice what counts, at least: writing again then costs no more than the appends before it. */
  #setRewriteAt(baseBytes: number): void {
    this.#rewriteAt = baseBytes + Math.max(baseBytes, RAFT_LOG_SUPERSEDED_BYTES_MAX)
  }

  async #rewriteLog(base: Buffer = this.#encodeBase()): Promise<void> {
    const path = join(this.#folder, 'log')
    await this.#log?.close()
    this.#log = null
    await replaceFile(path, base, this.#fs)
    this.#log = await this.#fs.openLog(path)
    this.#logBytes = base.length
    this.#setRewriteAt(base.length)
  }
}
