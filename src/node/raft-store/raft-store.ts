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

/** The log file is rewritten when its obsolete bytes exceed both this value and its live bytes. */
export const RAFT_LOG_SUPERSEDED_BYTES_MAX = 4 * 1024 * 1024
const FOLDER = 'raft'
/** The Raft folder is renamed to this while it is being deleted. */
const WIPED = 'raft.wiped'
const RETRY_MS = 500

/** Small values that are stored beside the Raft state. They may be anything that JSON can represent. */
export interface RaftStoreFacts {
  /** The cluster's id, or '' if there is none yet. */
  readonly clusterId: string
  readonly [name: string]: unknown
}

/** Storage for Raft's state. Writes complete in the order in which they were submitted. */
export interface RaftStorage {
  /**
   * Calls `done` asynchronously once the write is durable, however long the disk keeps failing. Calls `failed` instead
   * if the store is closed, or another process has taken the folder. All later writes then fail too.
   */
  write(write: RaftWrite, done: (id: number) => void, failed: (error: Error) => void): void
  /** The error that currently prevents writes, or null if the disk works. */
  readonly trouble: KvError | null
  /** Replaces the facts. Errors: E_RAFT_STORE. */
  saveFacts(facts: RaftStoreFacts): Promise<void>
  /** Deletes all state and closes the store, when the node leaves its cluster. Errors: E_RAFT_STORE. */
  wipe(): Promise<void>
  /** Completes the submitted writes, then closes the store. Later writes fail. */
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

/** The file system calls that the store needs. Tests substitute an implementation that fails. */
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
  /** Called before each write. Rejects if another process has taken the folder, so that nothing may be written. */
  readonly confirm?: () => Promise<void>
  /** Called before `wipe` deletes the state. */
  readonly wiping?: () => Promise<void>
  /** The pause before a failed write is retried. */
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
  /** When the log reaches this size, the store checks whether a rewrite is worthwhile. */
  #rewriteAt = RAFT_LOG_SUPERSEDED_BYTES_MAX
  #seq: number
  #snapshotSeq: number
  /** The index that the last entry will have once all queued writes are done. */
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
   * Reads the Raft state from the data dir, truncates a torn end of the log, and makes the rest durable. `state` is
   * null if nothing was ever written, and `facts` is null if none were saved. Errors: E_RAFT_STORE (damaged, or cannot
   * be read or written).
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
    // A failed save must not prevent the next one.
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
      // Rename first, which is atomic: a half-deleted folder would count as damage at the next start.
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

  /** Asserts that entries are consecutive. Checking at submission makes a bug throw in the caller's stack. */
  #checkOrder({truncateFrom, snapshot, entries}: RaftWrite): void {
    if (truncateFrom !== null) this.#queuedLast = Math.min(this.#queuedLast, truncateFrom - 1)
    if (snapshot) this.#queuedLast = Math.max(this.#queuedLast, snapshot.index)
    for (const {index} of entries) assert(index === ++this.#queuedLast, 'entries follow each other')
  }

  async #run(): Promise<void> {
    // Yield once, so that all writes submitted in this tick form one group.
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
   * Runs `work`. After a failure it keeps rewriting the whole state, including the snapshot of `first` if that has one.
   * Returns null on success, or the error if the store is closed or has lost its folder.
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

  /** Takes the queued writes up to the next one with a snapshot. A write with a snapshot forms a group by itself. */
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

  /** Encodes all live state that is not in the snapshot as one base group. */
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

  /** The threshold is at least twice the live size, so that a rewrite costs no more than the appends before it. */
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
