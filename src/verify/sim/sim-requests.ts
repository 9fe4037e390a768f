/** The state that a simulated process keeps for a client's requests until it has answered them. */
import type {Barrier} from '../../core/cluster/replication/gate.ts'
import type {Request} from '../../resp/request.ts'

/** Receives the reply bytes, or null if the connection was closed. */
export type Answer = (reply: Buffer | null) => void

/** The remaining requests that one session sent together, and the replies so far. */
export interface Pending {
  readonly requests: Request[]
  readonly replies: Buffer[]
  readonly answer: Answer
}

export interface Held {
  /** Null while the process is paused before it checks its lease. */
  readonly barrier: Barrier | null
  readonly bytes: Buffer
  readonly answer: Answer
}
