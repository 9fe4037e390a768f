/** The workload's interface to its environment: virtual time and simulated nodes, or a real clock and sockets. */

export interface Clock {
  /** Monotonic ms. */
  readonly now: () => number
  /** Unix ms, by which servers expire keys. This clock may be set forward or back at any time. */
  readonly wallMs: () => number
  /** Calls `run` in `ms`; never earlier. */
  after(ms: number, run: () => void): void
}

/** `failed`: certainly not done. `unknown`: it may have been done, or may still be. */
export type Outcome = 'ok' | 'failed' | 'unknown'
export type Reply = string | number | null | Error | readonly Reply[]
export type Request = readonly string[]
/** `replies` has one reply for each request, or none if the outcome is not ok. `node` is the node that answered. */
export type Finish = (outcome: Outcome, replies: readonly Reply[], node?: string) => void

/** One process that works with the cluster: one operation in flight, nothing is ever sent twice, MOVED is followed. */
export interface WorkClient {
  /** Sends these requests in one go to the master of `key`. */
  send(key: string, requests: readonly Request[], then: Finish): void
  /**
   * Sends `first`, and then on the same connection the requests that `next` derives from its replies. If `next` returns
   * null, the operation ends. The second round is not redirected. `then` gets the replies of the last round that was
   * sent. A client without connections lacks this method.
   */
  sendTwice?(key: string, first: readonly Request[], next: Next, then: Finish): void
  /**
   * Sends a blocking request, and abandons it if there is no reply after `waitMs`. The outcome `gone` means that the
   * server has dropped the client and takes nothing more for it, but may have taken something before. `unblocked` means
   * that nothing was taken, and the request may not have reached the key.
   */
  leave?(key: string, request: Request, waitMs: number, then: Leave): void
}

export type Leave = (outcome: Outcome | 'gone' | 'unblocked', replies: readonly Reply[], node?: string) => void

export type Next = (replies: readonly Reply[]) => readonly Request[] | null
