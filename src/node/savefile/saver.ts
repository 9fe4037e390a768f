/**
 * Writes a node's savefile (file-content.ts), and loads one at startup. At a graceful stop nothing changes any more, so
 * the file is the exact state of the node.
 *
 * A savefile is final only when a cluster ends. While other nodes are alive, or are down with buckets that only they
 * have, a stop writes a snapshot and the node stays a member. A final file would let it create a second cluster.
 *
 * A final file counts as used once the cluster has accepted its content, which needs a majority. Until then a stop
 * writes no file. Only a final file is loaded automatically, because one from SAVE would undo the changes made since.
 */
import {setImmediate as nextTurn, setTimeout as sleep} from 'node:timers/promises'
import {FEATURE_LEVEL} from '../../base/feature-level.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {RecordCursor} from '../../record/codec.ts'
import {Replay} from '../../core/storage/changes/replay.ts'
import {nameOfKept, KeptSavefiles, SavedBuckets} from './kept-savefiles.ts'
import {loadSavefile, markUsed, SavefileWriter, savefileExists} from '../../savefile/savefile.ts'
import {FileContent, RECORDS_PER_TURN, type ContentOptions} from './file-content.ts'
import {KvError} from '../../errors.ts'
import type {NodeId} from '../../base/brand.ts'
import type {Engine} from '../../core/engine.ts'
import type {SaveEnding} from '../../core/execution/host.ts'
import type {NodeLog} from '../log.ts'
import type {SavefileKind, SavefileMeta, SavefileSummary} from '../../savefile/savefile.ts'

const IDLE_POLL_MS = 5

export interface LoadResult {
  readonly summary: SavefileSummary
  readonly keys: number
  readonly expired: number
  /**
   * For each bucket, the epoch in which it was saved, or 0 if the file lacks the bucket. Null if the file does not list
   * its buckets, and so counts as having all.
   */
  readonly epochs: Uint32Array | null
}

export class Saver {
  readonly #engine: Engine
  path: string
  isSaving = false
  /** The time of the last successful save, or else of the node's start, in Unix ms. */
  lastSaveAt: number
  lastSaveOk = true
  /** True once the savefile of a graceful stop is written. No later save may replace it. */
  isDone = false
  /**
   * True if the stop's savefile is for a cluster that this node will return to. The node must then keep its Raft state.
   */
  isForReturn = false
  /** True if the last or running save includes the node's replicas too. */
  #hasCopies = false
  #changesAtSave = 0
  #isCancelled = false
  /** A summary of the loaded file, until the cluster has accepted its data and `markUsed` is called. Otherwise null. */
  #loaded: {readonly buckets: SavedBuckets; readonly succeeds: number} | null = null
  readonly #kept: KeptSavefiles

  /** `address` returns the node's client address. */
  constructor(engine: Engine, path: string, log: NodeLog, address: () => string) {
    this.#engine = engine
    this.path = path
    this.#kept = new KeptSavefiles(log, address, (clusterId, bucket) => isElsewhere(engine, clusterId, bucket))
    this.lastSaveAt = engine.now
  }

  /**
   * False until the node is admitted and its loaded data is accepted. The node serves nothing before that, and a save
   * could overwrite the only remaining data.
   */
  get maySave(): boolean {
    return this.#loaded === null && (this.#engine.cluster?.isAdmitted ?? true)
  }

  /** Called when lost buckets of the cluster start again empty. */
  restarted(): void {
    this.#kept.restarted()
  }

  /**
   * Makes later saves use another file name, because another process has taken over this node's data dir and savefile.
   */
  saveAside(): void {
    this.path = nameOfKept(this.path, Date.now())
  }

  get changesSinceSave(): number {
    return this.#engine.effects.changes - this.#changesAtSave
  }

  /**
   * Writes the savefile. Only one save may run at a time, so check `isSaving` first. `isOfStop` is true if the data no
   * longer changes. For `hasCopies`, see `saveCopies`. Errors: E_SAVEFILE, which leaves the old file intact.
   */
  async save(
    kind: SavefileKind,
    isOfStop: boolean,
    {hasCopies = false, ending}: Partial<ContentOptions> = {},
  ): Promise<void> {
    this.isSaving = true
    this.#hasCopies = hasCopies
    const changes = this.#engine.effects.changes
    try {
      const file = await SavefileWriter.open(this.path, this.#metaOf(kind, isOfStop))
      try {
        const [keys, saved] = await this.#writeContent(file, ending)
        const {crc} = await file.commit(keys, await this.#kept.beforeSave(this.path, saved))
        this.#kept.remember('written', crc, saved)
      } catch (error) {
        await file.abort()
        throw error
      }
      this.isDone = isOfStop
      this.isForReturn = isOfStop && kind === 'snapshot'
    } catch (error) {
      this.lastSaveOk = this.isSaving = false
      ending?.settle((error as Error).message, () => undefined)
      if (!this.#isCancelled)
        this.#engine.events.reportDisk(`failed to save: ${(error as Error).message}`, 'save-failed')
      throw error
    }
    const problem = ending === undefined ? null : await new Promise<string | null>((done) => ending.settle(null, done))
    this.isSaving = false
    this.lastSaveOk = problem === null
    if (problem !== null)
      throw new KvError(
        'E_SAVEFILE',
        `this node has written its savefile, but ${problem}. Save again when kv cluster check exits 0`,
      )
    this.#changesAtSave = changes
    this.lastSaveAt = Date.now()
  }

  #metaOf(kind: SavefileKind, isOfStop: boolean): SavefileMeta {
    const {clusterId, level} = this.#engine.cluster?.map ?? {clusterId: '', level: FEATURE_LEVEL}
    const nodeId = this.#engine.nodeId as NodeId
    const meta = {kind, nodeId, createdUnixMs: Date.now(), listsBuckets: true, isOfStop, level}
    const catalog = this.#engine.cluster?.map.catalog.content
    const access = this.#engine.cluster?.map.wantsPassword && {needsPassword: true}
    return {...meta, ...(clusterId !== '' && {clusterId}), ...(catalog && {catalog}), ...access}
  }

  /**
   * Saves all of the node's buckets, including its replicas, while no leader exists and so nothing can change. The file
   * is a snapshot like that of SAVE, not a final one, because only the cluster can tell whether another node has newer
   * data. Errors: as `save`.
   */
  async saveCopies(): Promise<void> {
    await this.save('snapshot', false, {hasCopies: true})
  }

  /** True if the savefile has all of the node's data, so that nothing would be lost if the process ended now. */
  get hasAll(): boolean {
    return this.#hasCopies && !this.isSaving && this.lastSaveOk && this.changesSinceSave === 0
  }

  /** Resolves when no save is under way. */
  async idle(): Promise<void> {
    while (this.isSaving) await sleep(IDLE_POLL_MS)
  }

  /** Makes the running save and all later ones fail. The old file stays. */
  cancel(): void {
    this.#isCancelled = true
  }

  async #writeContent(file: SavefileWriter, ending?: SaveEnding): Promise<[keys: number, saved: SavedBuckets]> {
    const options = {hasCopies: this.#hasCopies, ending, isCancelled: () => this.#isCancelled}
    using content = new FileContent(this.#engine, file, options)
    return [await content.write(), content.saved]
  }

  /** Loads the savefile into the engine, or returns null if there is none. Nothing is loaded from a damaged file. */
  async load(): Promise<LoadResult | null> {
    if (!(await savefileExists(this.path))) return null
    const buckets = new SavedBuckets()
    this.#loaded = {buckets, succeeds: 0}
    const engine = this.#engine
    const replay = new Replay(engine.effects, true)
    const cursor = new RecordCursor()
    const epochs = new Uint32Array(BUCKET_COUNT)
    const summary = await loadSavefile(this.path, async (buf, frame) => {
      cursor.openFrame(buf, frame)
      while (cursor.next()) {
        replay.apply(cursor)
        epochs[cursor.bucket] = cursor.epoch
        buckets.noteRecord(cursor)
      }
      await nextTurn()
    })
    this.#loaded = {buckets, succeeds: summary.succeeds ?? 0}
    this.#kept.remember('loaded', summary.crc, buckets)
    const expired = await dropExpired(engine)
    this.#changesAtSave = engine.effects.changes
    return {summary, keys: engine.keyspace.keyCount, expired, epochs: summary.listsBuckets ? epochs : null}
  }

  /**
   * Marks the loaded savefile as used, so that a restart after a crash does not bring its old data back. Call it only
   * when nothing else can fail the start.
   */
  async markUsed(): Promise<string> {
    const {buckets, succeeds} = this.#loaded!
    this.#loaded = null
    await this.#kept.beforeMarked(this.path, buckets, succeeds)
    return markUsed(this.path)
  }
}

function isElsewhere({cluster}: Engine, clusterId: string | undefined, bucket: number): boolean {
  if (cluster === null || cluster.map.clusterId !== clusterId) return false
  const master = cluster.map.members[cluster.map.master[bucket]!]
  return master?.isDown === false && master.index !== cluster.selfIndex
}

/** Deletes the keys that expired while on disk, which are in the expiry wheel's late list. Returns their number. */
export async function dropExpired(engine: Engine): Promise<number> {
  const {keyspace, expiry} = engine
  const before = keyspace.keyCount
  engine.setTime(Date.now())
  do {
    expiry.work(engine.now, RECORDS_PER_TURN)
    await nextTurn()
  } while (expiry.isBehind)
  return before - keyspace.keyCount
}
