/**
 * Time and scheduling, as the host gives them to forwarding. The engine's tick is too coarse for it: a request that was
 * handed back goes on after 3 ms.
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
