/**
 * Writes the buckets of a savefile, in slices between turns of the loop. For each bucket, the file gets the snapshot
 * and all changes from its beginning until the file ends (later-changes.ts).
 */
import {setImmediate as nextTurn, setTimeout as sleep} from 'node:timers/promises'
import {BUCKET_COUNT} from '../../constants.ts'
import {ROLE_FOREIGN} from '../../core/cluster/replication/roles.ts'
import {BucketSnapshot} from '../../core/storage/keyspace/bucket-snapshot.ts'
import {KvError} from '../../errors.ts'
import {RecordWriter} from '../../record/codec.ts'
import {SavedBuckets} from './kept-savefiles.ts'
import {LaterChanges} from './later-changes.ts'
import {saveMark} from '../../record/save-mark.ts'
import type {Engine} from '../../core/engine.ts'
import type {SaveEnding} from '../../core/execution/host.ts'
import type {SavefileWriter} from '../../savefile/savefile.ts'

/** The number of records written in one turn of the loop, which takes about half a ms. */
export const RECORDS_PER_TURN = 1000
/** Records are buffered up to this size before they are appended to the file. */
const APPEND_BYTES = 128 * 1024
const ENDING_POLL_MS = 2

export interface ContentOptions {
  /** True if the node's replicas are included too. */
  readonly hasCopies: boolean
  /** Without it, the file ends as soon as it has all buckets. */
  readonly ending?: SaveEnding | undefined
  readonly isCancelled: () => boolean
}

export class FileContent implements Disposable {
  readonly saved = new SavedBuckets()
  readonly #engine: Engine
  readonly #file: SavefileWriter
  readonly #o: ContentOptions
  readonly #writer = new RecordWriter()
  readonly #later: LaterChanges
  readonly #counts = new Float64Array(BUCKET_COUNT)
  /** The number of records that may still be written in this turn. */
  #budget = RECORDS_PER_TURN

  constructor(engine: Engine, file: SavefileWriter, options: ContentOptions) {
    this.#engine = engine
    this.#file = file
    this.#o = options
    this.#later = new LaterChanges(engine)
    this.#writer.chain(file.previous)
  }

  /** Returns the number of keys. Errors: E_SAVEFILE. */
  async write(): Promise<number> {
    const {ending} = this.#o
    await this.#addBuckets()
    while (ending !== undefined) {
      if (ending.takesNewBuckets && (await this.#addBuckets())) continue
      if (ending.isDue()) break
      await this.#drain(APPEND_BYTES)
      await sleep(ENDING_POLL_MS)
    }
    this.#later.moveTo(this.#writer)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.#later.isCurrent(bucket)) this.#count(bucket)
    if (ending !== undefined) this.#mark(ending.saveId)
    await this.#append(0)
    return this.#counts.reduce((sum, keys) => sum + keys)
  }

  /** Writes the buckets that the file does not follow yet. Returns false if there were none. */
  async #addBuckets(): Promise<boolean> {
    const {effects, keyspace, roles} = this.#engine
    const {epoch, seq} = effects
    let hasAdded = false
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.#later.follows(bucket) || !this.#isSaved(bucket)) continue
      hasAdded = true
      // Write this for an empty bucket too, so that the loader can tell an empty bucket from a missing one.
      this.#writer.clear(bucket, epoch[bucket]!, seq[bucket]!, effects.time)
      const masterEpoch = epoch[bucket]!
      // A busy bucket needs a snapshot even if it is blank: a long script or transaction may have emptied it for now.
      if (!keyspace.isBlank(bucket) || effects.isBusy(bucket)) await this.#writeSnapshot(bucket)
      if ((roles.role[bucket] === ROLE_FOREIGN && !this.#o.hasCopies) || epoch[bucket] !== masterEpoch) {
        // The bucket got another master meanwhile, whose changes the snapshot lacks. Epoch 0 marks it as missing from
        // the file (`LoadResult.epochs`).
        this.#writer.clear(bucket, 0, 0, effects.time)
        this.#counts[bucket] = 0
        continue
      }
      // The snapshot has just finished, so the bucket's current key count and seq describe it exactly.
      this.#count(bucket)
      this.#later.follow(bucket)
      this.#budget -= 0.2
      if (this.#writer.pendingBytes > APPEND_BYTES) await this.#drain(APPEND_BYTES)
    }
    return hasAdded
  }

  /** The mark repeats the position that the file has reached in its bucket. */
  #mark(saveId: string): void {
    const {effects} = this.#engine
    const bucket = this.#counts.findIndex((_, one) => this.#later.isCurrent(one))
    if (bucket < 0) return
    const position = {epoch: effects.epoch[bucket]!, seq: effects.settledSeq(bucket), time: effects.time}
    this.#writer.write(Object.assign(saveMark(saveId, bucket), position))
  }

  #count(bucket: number): void {
    const {keyspace, effects} = this.#engine
    const keys = (this.#counts[bucket] = keyspace.bucketCount(bucket))
    this.saved.note(bucket, effects.settledSeq(bucket), keys > 0)
  }

  #isSaved(bucket: number): boolean {
    const {roles, cluster} = this.#engine
    if (roles.isServing(bucket)) return true
    return (
      this.#o.hasCopies &&
      cluster !== null &&
      cluster.map.isInSync(bucket, cluster.selfIndex) &&
      cluster.replica.isComplete(bucket)
    )
  }

  async #writeSnapshot(bucket: number): Promise<void> {
    const {effects, parking} = this.#engine
    const snapshot = new BucketSnapshot(effects, bucket, this.#writer)
    let isParked = false
    try {
      while ((this.#budget = snapshot.step(this.#budget)) <= 0) {
        if (snapshot.needsRest !== isParked) {
          isParked = !isParked
          if (isParked) parking.park(bucket)
          else parking.unpark(bucket)
        }
        await this.#drain(0)
        this.#budget = RECORDS_PER_TURN
      }
    } finally {
      snapshot.end()
      if (isParked) parking.unpark(bucket)
    }
  }

  #drain(above: number): Promise<void> {
    this.#later.moveTo(this.#writer)
    return this.#append(above)
  }

  async #append(above: number): Promise<void> {
    if (this.#o.isCancelled()) throw new KvError('E_SAVEFILE', 'the save was cut short because the node stops')
    if (this.#writer.pendingBytes > above) for (const frames of this.#writer.frames()) await this.#file.append(frames)
    await nextTurn()
  }

  [Symbol.dispose](): void {
    this.#later[Symbol.dispose]()
  }
}
