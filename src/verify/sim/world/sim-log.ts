/**
 * The simulated disk of a data-log node, and the checks of its content. Entries become durable in order, some time
 * after they are appended, and the others are lost when the process dies. Each durable record must follow the previous
 * one or a snapshot, so a gap is never silent. At the end, every bucket is rebuilt from the log alone and compared with
 * its master.
 */
import {assert} from '../../../base/assert.ts'
import {canonicalSnapshot} from '../../../core/storage/keyspace/canonical.ts'
import {Engine} from '../../../core/engine.ts'
import {Replay} from '../../../core/storage/changes/replay.ts'
import {RecordCursor, walkFrames} from '../../../record/codec.ts'
import {
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_RECORDS,
  decodeLogLines,
} from '../../../record/log-entry.ts'
import {LogPositions} from '../../../record/log-position.ts'
import type {LogEntry, LogSink} from '../../../record/log-entry.ts'
import type {Host} from '../../../core/execution/host.ts'
import type {Schedule} from './schedule.ts'

export class SimLog {
  readonly #entries: LogEntry[] = []
  /** The position of each bucket after all durable entries. */
  readonly positions = new LogPositions()
  readonly #schedule: Schedule
  readonly #violated: (text: string) => void
  readonly #cursor = new RecordCursor()
  /** Grows with each open and crash, which cancels the writes in flight. */
  #incarnation = 0
  #lastAt = 0

  constructor(schedule: Schedule, violated: (text: string) => void) {
    this.#schedule = schedule
    this.#violated = violated
  }

  /**
   * Opens the log for a new process. The previous one's writes in flight are lost. `delay` draws a write's duration in
   * ms.
   */
  open(delay: () => number, durable: (mark: number) => void): LogSink {
    const incarnation = ++this.#incarnation
    let count = 0
    return {
      append: (kind, body) => {
        const mark = ++count
        // Copy the body, because the caller may reuse its buffer.
        const entry = {kind, body: Buffer.from(body)}
        const at = Math.max(this.#schedule.now + delay(), this.#lastAt)
        this.#lastAt = at
        this.#schedule.after(at - this.#schedule.now, () => {
          if (this.#incarnation !== incarnation) return
          this.#keep(entry)
          durable(mark)
        })
        return mark
      },
    }
  }

  crash(): void {
    this.#incarnation++
  }

  /**
   * Returns a function that rebuilds a bucket from the log. Call it once for each bucket. It returns null if the bucket
   * has no complete snapshot.
   */
  rebuild(): (bucket: number) => Buffer | null {
    const engine = new Engine({nodeId: '', seed: 1, now: 0}, {requestWork: () => undefined} as unknown as Host)
    const replay = new Replay(engine.effects)
    return (bucket) => {
      const from = this.#lastSnapshot(bucket)
      if (from < 0) return null
      for (const {kind, body} of this.#entries.slice(from)) {
        if (kind !== LOG_RECORDS && kind !== LOG_SNAPSHOT) continue
        this.#each(body, (cursor) => {
          if (cursor.bucket === bucket) replay.apply(cursor)
        })
      }
      return canonicalSnapshot(engine.keyspace, bucket)
    }
  }

  /** The index of the entry that begins the bucket's last complete snapshot, or -1. */
  #lastSnapshot(bucket: number): number {
    let begun = -1
    let whole = -1
    this.#entries.forEach(({kind, body}, i) => {
      if (kind !== LOG_SNAPSHOT_BEGIN && kind !== LOG_SNAPSHOT_END) return
      for (const line of decodeLogLines(body) ?? []) {
        if (line.bucket !== bucket) continue
        if (kind === LOG_SNAPSHOT_BEGIN) begun = i
        else whole = begun
      }
    })
    return whole
  }

  #keep(entry: LogEntry): void {
    this.#entries.push(entry)
    const {kind, body} = entry
    if (kind === LOG_SNAPSHOT) return
    if (kind !== LOG_RECORDS) {
      for (const line of decodeLogLines(body) ?? []) {
        if (!this.positions.line(kind, line))
          this.#violated(`18: the log has a line that does not follow: ${JSON.stringify(line)}`)
      }
      return
    }
    this.#each(body, ({bucket, epoch, firstSeq, seq}) => {
      if (this.positions.record(bucket, epoch, firstSeq, seq)) return
      const at = `${this.positions.epoch[bucket]}.${this.positions.seq[bucket]}`
      this.#violated(`18: the log is silent about a gap: bucket ${bucket} is at ${at}, then ${epoch}.${seq}`)
    })
  }

  #each(body: Buffer, visit: (cursor: RecordCursor) => void): void {
    const fault = walkFrames(body, this.#cursor, visit)
    assert(fault === null, 'the recorder writes whole frames')
  }
}
