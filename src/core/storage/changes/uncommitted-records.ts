/**
 * The records of a hold (execution/running/hold.ts). They form one group, and no listener gets any of them before the
 * hold ends. Until then they collect in separate writers, one for each listener. The buckets count as busy meanwhile,
 * so that no snapshot of them is taken.
 */
import {RecordWriter} from '../../../record/codec.ts'
import type {RecordFeed} from './record-feed.ts'

interface Gathered {
  writer: RecordWriter
  /** The frames that the writer has finished so far. */
  readonly frames: Buffer[]
  bytes: number
}

interface UncommittedBucket {
  /** The bucket's seq before the hold. */
  readonly seq: number
  /** Where the bucket's records collect, or null if the bucket has no listener. */
  readonly gathered: Gathered | null
}

export class UncommittedRecords {
  readonly #feed: RecordFeed
  readonly #buckets = new Map<number, UncommittedBucket>()
  readonly #byListener = new Map<RecordWriter, Gathered>()

  constructor(feed: RecordFeed) {
    this.#feed = feed
  }

  get buckets(): Iterable<number> {
    return this.#buckets.keys()
  }

  get bytes(): number {
    let total = 0
    for (const {writer, bytes} of this.#byListener.values()) total += bytes + writer.pendingBytes
    return total
  }

  has(bucket: number): boolean {
    return this.#buckets.has(bucket)
  }

  /** Takes over the records of the feed's open group as the hold's first records. */
  takeOpenGroup(): void {
    for (const [bucket, seq] of this.#feed.changedInGroup())
      this.#divert(bucket, seq, (listener) => this.#feed.takeGroup(listener))
  }

  /**
   * Lets the hold change this bucket. A bucket in which a job has a long change is not added, and the hold only reads
   * it.
   */
  add(bucket: number): void {
    if (!this.#feed.isBusy(bucket)) this.#divert(bucket, this.#feed.seq[bucket]!, newWriter)
  }

  #divert(bucket: number, seq: number, writerFor: (listener: RecordWriter) => RecordWriter): void {
    const listener = this.#feed.listener(bucket)
    const gathered = listener && (this.#byListener.get(listener) ?? {writer: writerFor(listener), frames: [], bytes: 0})
    if (listener) this.#byListener.set(listener, gathered!)
    this.#buckets.set(bucket, {seq, gathered})
    this.#feed.divert(bucket, gathered?.writer ?? null, seq)
  }

  /** Sets finished frames aside, so that the writers' buffers stay small. Called between steps. */
  setAside(): void {
    for (const gathered of this.#byListener.values()) {
      const frames = gathered.writer.takeSealed()
      if (frames.length > 0) gathered.frames.push(frames)
      gathered.bytes += frames.length
    }
  }

  /** Returns a function that drops the records written since this call. It may be called once. */
  mark(): () => void {
    this.setAside()
    const feed = this.#feed
    const seqs = new Map(Array.from(this.buckets, (bucket) => [bucket, feed.seq[bucket]!]))
    const marks = new Map(
      Array.from(this.#byListener.values(), (one) => [
        one,
        {writer: one.writer.copyGroup(), count: one.frames.length, bytes: one.bytes},
      ]),
    )
    return () => {
      for (const gathered of this.#byListener.values()) {
        const mark = marks.get(gathered)
        gathered.writer = mark?.writer ?? newWriter()
        gathered.frames.length = mark?.count ?? 0
        gathered.bytes = mark?.bytes ?? 0
      }
      for (const [bucket, {seq, gathered}] of this.#buckets) {
        feed.seq[bucket] = seqs.get(bucket) ?? seq
        feed.divert(bucket, gathered?.writer ?? null, seq)
      }
    }
  }

  /** After a fault: no listener gets the records, and the changed buckets count as half changed. */
  drop(): void {
    const feed = this.#feed
    for (const [bucket, {seq}] of this.#buckets) {
      if (feed.seq[bucket] !== seq) feed.willChange(bucket)
      feed.endUncommitted(bucket)
    }
  }

  /** Commits the hold by giving its records to the listeners. Do not call this inside a group. */
  end(): void {
    const listeners = new Map<Gathered, RecordWriter>()
    for (const [bucket, {gathered}] of this.#buckets) {
      const listener = this.#feed.endUncommitted(bucket)
      if (listener && gathered) listeners.set(gathered, listener)
    }
    for (const [{writer, frames}, listener] of listeners) {
      writer.endGroup()
      const all = [...frames, ...writer.frames()]
      if (all.length > 0) listener.adopt(all)
    }
  }
}

function newWriter(): RecordWriter {
  const writer = new RecordWriter()
  writer.beginGroup()
  return writer
}
