/**
 * Records the history. It issues the stamps, tracks the operations in flight, and tells the checker how much it may
 * forget.
 *
 *   begin --> (in flight: holds the floor at its start) --> end --> taken by the sink --> let go
 *
 * A value with a time to live holds the floor as well, until its end is on record.
 *
 * The earliest time at which a value can expire is stamped by the clock, before any reply that is seen after it. A
 * timer could be late, and make a right answer look wrong.
 */
import {assert} from '../../base/assert.ts'
import type {HistorySink, Operation} from '../checker/history.ts'
import type {Clock, Outcome} from './types.ts'

/** The sink gets the current floor once in this many operations. */
const ADVANCE_EVERY = 64

/** An operation's start, end and outcome, its client, and the node that answered. */
export type Span = Pick<Operation, 'start' | 'end' | 'hasFailed' | 'client' | 'startMs' | 'endMs'> & {
  readonly node?: string
}

export interface Begun {
  readonly start: number
  readonly startMs: number
  readonly client: number
}

interface Mark {
  readonly dueMs: number
  readonly dueWallMs: number
  stamp: number
}

export class Recorder {
  readonly #clock: Clock
  readonly #sink: HistorySink
  /** The stamps that hold the floor back, oldest first, each with its number of holds. */
  readonly #held = new Map<number, number>()
  /** Future moments, each of which gets a stamp as soon as it has passed. */
  readonly #marks = new Set<Mark>()
  #stamp = 0
  #taken = 0
  #isClosed = false

  constructor(clock: Clock, sink: HistorySink) {
    this.#clock = clock
    this.#sink = sink
  }

  get lastStamp(): number {
    return this.#stamp
  }

  /** Nothing that is in flight began before this stamp. */
  get floor(): number {
    return this.#held.keys().next().value ?? this.#stamp + 1
  }

  begin(client: number): Begun {
    const start = this.stamp()
    this.hold(start)
    return {start, startMs: this.#clock.now(), client}
  }

  /** Ends an operation. The caller must then record its result, and call `letGo` with its start. */
  end(begun: Begun, outcome: Outcome, node: string | undefined): Span {
    const end = outcome === 'unknown' ? Infinity : this.stamp()
    const span = {...begun, end, hasFailed: outcome === 'failed', endMs: this.#clock.now()}
    return node === undefined ? span : {...span, node}
  }

  /** Stops passing operations to the sink. */
  close(): void {
    this.#isClosed = true
  }

  take(operation: Operation): void {
    if (this.#isClosed) return
    this.#sink.take(operation)
    if (++this.#taken % ADVANCE_EVERY === 0) this.advance()
  }

  /** Passes the floor to the sink, which may then forget the history before it. */
  advance(): void {
    if (!this.#isClosed) this.#sink.advance(this.floor)
  }

  /** Returns the next stamp. Marks that are due get theirs first, however late their timers are. */
  stamp(): number {
    if (this.#marks.size > 0) {
      const now = this.#clock.now()
      const wallMs = this.#clock.wallMs()
      for (const mark of this.#marks) if (mark.dueMs <= now || mark.dueWallMs <= wallMs) this.#set(mark)
    }
    return ++this.#stamp
  }

  /**
   * Marks the moment `ms` from now, by the monotonic clock or the wall clock, whichever gets there first. The returned
   * function gives the mark's stamp, or 0 until then. That stamp is smaller than any issued after the moment.
   */
  mark(ms: number): () => number {
    const mark: Mark = {dueMs: this.#clock.now() + ms, dueWallMs: this.#clock.wallMs() + ms, stamp: 0}
    this.#marks.add(mark)
    this.#clock.after(ms, () => this.#set(mark))
    return () => mark.stamp
  }

  /** Keeps the floor at or below this stamp until `letGo`. */
  hold(stamp: number): void {
    this.#held.set(stamp, (this.#held.get(stamp) ?? 0) + 1)
  }

  letGo(stamp: number): void {
    const count = this.#held.get(stamp)
    assert(count !== undefined, 'only what is held is let go')
    if (count === 1) this.#held.delete(stamp)
    else this.#held.set(stamp, count - 1)
  }

  #set(mark: Mark): void {
    if (!this.#marks.delete(mark)) return
    mark.stamp = ++this.#stamp
  }
}
