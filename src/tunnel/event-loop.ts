/**
 * The time and scheduling that the host provides for forwarding. The engine's tick is too coarse for that: a request
 * that was handed back is retried after 3 ms.
 */
export interface EventLoop {
  /** Monotonic ms. */
  now(): number
  /** Calls `run` when the current input has been handled, before the next one. */
  afterInput(run: () => void): void
  /** Calls `run` when all sockets of this turn have been read. */
  afterReads(run: () => void): void
  after(ms: number, run: () => void): void
}

/** The part of the loop that a tunnel needs. */
export type TurnLoop = Pick<EventLoop, 'afterInput' | 'afterReads'>
