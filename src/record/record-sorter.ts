/**
 * Separates the large groups of a turn from its other records, so that a master can send them in parts while other
 * buckets go on. Once a bucket has a large group, its later records are set aside too, because they must arrive behind
 * it.
 *
 * A large group that fills its frames alone, as the group of a job does, is not copied.
 */
import {assert} from '../base/assert.ts'
import {RecordCursor} from './cursor.ts'
import {bytesOf, runsOf, walkSpans} from './frames/frame-rows.ts'
import {walkSealed} from './frames/frame-walk.ts'
import {RecordWriter} from './writer.ts'

/** Records of one bucket. */
export interface Portion {
  readonly bucket: number
  readonly rows: readonly Buffer[]
  readonly records: number
  /** If the portion is one large group, the epoch of its records. Null if it holds small groups. */
  readonly largeEpoch: number | null
}

export interface SortedRecords {
  /** The records that were not set aside. They come before all portions. */
  readonly rest: readonly Buffer[]
  readonly restRecords: number
  /** The portions of each bucket are in order. */
  readonly portions: readonly Portion[]
}

/** A record of the group that is being read. */
interface Found {
  readonly bucket: number
  readonly epoch: number
  readonly bytes: Buffer
}

export class RecordSorter {
  readonly #cursor = new RecordCursor()
  readonly #rest = new RecordWriter()
  /** Small groups of the buckets that are set aside. */
  readonly #small = new Map<number, RecordWriter>()
  #aside = new Set<number>()
  #portions: Portion[] = []
  #largeBytes = 0

  /**
   * `aside`: buckets whose records are set aside from the start. A group above `largeBytes` is large. The rows must not
   * change afterwards.
   */
  sort(rows: readonly Buffer[], aside: Iterable<number>, largeBytes: number): SortedRecords {
    this.#aside = new Set(aside)
    this.#largeBytes = largeBytes
    for (const run of runsOf(rows)) {
      const isTaken = bytesOf(run) > largeBytes ? this.#takeLarge(run) : this.#takeOrdinary(run)
      if (!isTaken) this.#takeGroups(run)
    }
    for (const bucket of [...this.#small.keys()]) this.#closeSmall(bucket)
    this.#cursor.close()
    const portions = this.#portions
    this.#portions = []
    return {restRecords: this.#rest.recordCount, rest: this.#rest.frames(), portions}
  }

  /** False if the run has a record of a bucket that is set aside. */
  #takeOrdinary(run: readonly Buffer[]): boolean {
    let isFree = true
    if (this.#aside.size > 0) walkSpans(run, this.#cursor, ({bucket}) => (isFree &&= !this.#aside.has(bucket)))
    if (isFree) this.#rest.adopt(run)
    return isFree
  }

  /** False unless the run is exactly one group of one bucket. */
  #takeLarge(run: readonly Buffer[]): boolean {
    const buckets = new Set<number>()
    let [records, groups, epoch] = [0, 0, 0]
    walkSpans(run, this.#cursor, (first, count) => {
      buckets.add(first.bucket)
      epoch = first.epoch
      records += count
      if (first.isGroupEnd) groups++
    })
    if (buckets.size > 1 || groups > 1) return false
    this.#addLarge({bucket: [...buckets][0]!, rows: run, records, largeEpoch: epoch})
    return true
  }

  #takeGroups(run: readonly Buffer[]): void {
    let group: Found[] = []
    for (const frame of run) {
      const fault = walkSealed(frame, this.#cursor, ({bucket, epoch, recordOff, recordEnd, isGroupEnd}) => {
        group.push({bucket, epoch, bytes: frame.subarray(recordOff, recordEnd)})
        if (!isGroupEnd) return
        this.#takeGroup(group)
        group = []
      })
      assert(fault === null, 'this process writes no bad records')
    }
  }

  /**
   * A group over several buckets (FLUSHALL in a transaction) stays atomic for each bucket, which is the unit of
   * failover.
   */
  #takeGroup(group: readonly Found[]): void {
    const rest: Found[] = []
    for (const [bucket, own] of Map.groupBy(group, (found) => found.bucket)) {
      if (bytesOf(own.map(({bytes}) => bytes)) > this.#largeBytes) {
        const rows = writeGroup(new RecordWriter(), own).frames()
        this.#addLarge({bucket, rows, records: own.length, largeEpoch: own[0]!.epoch})
      } else if (this.#aside.has(bucket))
        this.#small.set(bucket, writeGroup(this.#small.get(bucket) ?? new RecordWriter(), own))
      else for (const found of own) rest.push(found)
    }
    writeGroup(this.#rest, rest)
  }

  #addLarge(portion: Portion): void {
    this.#closeSmall(portion.bucket)
    this.#aside.add(portion.bucket)
    this.#portions.push(portion)
  }

  #closeSmall(bucket: number): void {
    const writer = this.#small.get(bucket)
    if (!writer) return
    this.#small.delete(bucket)
    this.#portions.push({bucket, records: writer.recordCount, rows: writer.frames(), largeEpoch: null})
  }
}

function writeGroup(writer: RecordWriter, group: readonly Found[]): RecordWriter {
  writer.beginGroup()
  for (const {bytes} of group) writer.append(bytes)
  writer.endGroup()
  return writer
}
