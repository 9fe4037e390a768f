/**
 * Makes each transaction over several buckets whole in rebuilt content (docs/internals/transactions.md). A log can end
 * in the middle of one in two ways:
 *
 *   it has the decision, and a bucket that is still prepared   that bucket gets its changes: `ContentIntents`
 *   it lacks a bucket's share, because each master's records   the content ends before the transaction: `TornEnd`
 *   reach a data-log node with a delay of their own
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {RecordCursor} from '../../record/codec.ts'
import {bucketsOf, homeOf, isIntentAt, readIntent, recordsOf, timeOf, type Intent} from '../../record/intent.ts'
import type {Group} from '../groups.ts'

/** A bucket whose records lag may still be prepared when the home has released the decision. */
const RELEASED_KEPT = 100_000
/** A master that has not reached the log for this long has left it, which is a gap (outline.ts). */
const LAG_MS_MAX = 5_000

const CURSOR = new RecordCursor()

function intentAt(buf: Buffer, off: number, end: number): Intent | null {
  if (!isIntentAt(buf, off)) return null
  CURSOR.open(buf, off, end)
  const intent = CURSOR.next() ? readIntent(CURSOR) : null
  CURSOR.close()
  return intent
}

/** The intents among the records of some content. */
export class ContentIntents {
  readonly #prepared = new Map<number, Intent>()
  readonly #decided = new Set<string>()
  /** The latest ones, in two generations. */
  #released = [new Set<string>(), new Set<string>()] as const

  take(bucket: number, buf: Buffer, off: number, end: number): void {
    const intent = intentAt(buf, off, end)
    if (intent === null) return
    const {kind, id} = intent
    if (kind === 'kv:prepared:') this.#prepared.set(bucket, intent)
    else if (kind === 'kv:decision:') this.#decided.add(id)
    else if (kind === 'kv:released:') this.#release(id)
    else if (this.#prepared.get(bucket)?.id === id) this.#prepared.delete(bucket)
  }

  /** For content that ends before a flush, which may be prepared and decided by then. */
  forgetPrepared(): void {
    this.#prepared.clear()
  }

  #release(id: string): void {
    this.#decided.delete(id)
    if (this.#released[0].add(id).size === RELEASED_KEPT) this.#released = [new Set(), this.#released[0]]
  }

  #hasCommitted(id: string): boolean {
    return this.#decided.has(id) || this.#released.some((ids) => ids.has(id))
  }

  /**
   * Visits the records that the wanted buckets still lack of the transactions which one of `deciders` has committed.
   */
  eachOwed(
    deciders: readonly ContentIntents[],
    isWanted: (bucket: number) => boolean,
    visit: (record: RecordCursor) => void,
  ): void {
    const cursor = new RecordCursor()
    for (const [bucket, intent] of this.#prepared) {
      if (!isWanted(bucket) || !deciders.some((one) => one.#hasCommitted(intent.id))) continue
      for (cursor.open(intent.bytes, recordsOf(intent), intent.bytes.length); cursor.next();) visit(cursor)
    }
  }
}

/** What the log has of one transaction. */
interface Traces {
  /** Unix ms at which the first of them was logged. */
  readonly loggedAt: number
  /** Unix ms of the commit, once the log has a change of it. */
  time: number
  /** The buckets that have a share in it, and those whose share the log has. */
  readonly needed: Set<number>
  readonly present: Set<number>
  isDecided: boolean
  home: number | null
}

/** Finds the transactions at the end of a log of which it has only some buckets' changes. */
export class TornEnd {
  /** By bucket, Unix ms: the log has all of its changes before this time. */
  readonly #reached = new Float64Array(BUCKET_COUNT)
  /** By id, the oldest first. */
  readonly #recent = new Map<string, Traces>()
  #prunedAt = 0

  reach(bucket: number, time: number): void {
    this.#reached[bucket] = time
  }

  take({buf, count, off, end, bucket, time}: Group, loggedAt: number): void {
    if (loggedAt - this.#prunedAt > LAG_MS_MAX) this.#prune(loggedAt)
    for (let i = 0; i < count; i++) {
      this.#reached[bucket[i]!] = time
      const intent = intentAt(buf, off[i]!, end[i]!)
      if (intent === null || intent.kind === 'kv:released:') continue
      const traces = this.#recent.getOrInsertComputed(intent.id, () => newTraces(loggedAt))
      if (intent.kind === 'kv:decision:') {
        traces.isDecided = true
        traces.time = timeOf(intent)
        for (const one of bucketsOf(intent)) traces.needed.add(one)
        continue
      }
      traces.present.add(bucket[i]!)
      if (intent.kind === 'kv:prepared:') traces.home = homeOf(intent).bucket
      // An abort ends a prepared bucket with no other record in its group.
      else if (count > 1) traces.time = time
    }
  }

  #prune(now: number): void {
    this.#prunedAt = now
    for (const [id, {loggedAt}] of this.#recent) {
      if (now - loggedAt <= LAG_MS_MAX) break
      this.#recent.delete(id)
    }
  }

  /** The latest time, in Unix ms, up to which every transaction is whole. Infinity if all are. */
  wholeUntil(lastLoggedAt: number): number {
    let until = Infinity
    this.#prune(lastLoggedAt)
    for (const {time, needed, present, isDecided, home} of this.#recent.values()) {
      const missing = isDecided ? needed.difference(present).values() : home === null ? [] : [home]
      if (time > 0 && missing.some((bucket) => this.#reached[bucket]! <= time)) until = Math.min(until, time - 1)
    }
    return until
  }
}

function newTraces(loggedAt: number): Traces {
  return {loggedAt, time: 0, needed: new Set(), present: new Set(), isDecided: false, home: null}
}
