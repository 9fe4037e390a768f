/** What a simulated process keeps of a client's requests until it has answered them. */
import type {Barrier} from '../../core/cluster/replication/gate.ts'
import type {Request} from '../../resp/request.ts'

/** What a client is told: reply bytes, or null for a connection that was cut. */
export type Answer = (reply: Buffer | null) => void

/** Requests of one session in one go, and what was answered so far. */
export interface Pending {
  readonly requests: Request[]
  readonly replies: Buffer[]
  readonly answer: Answer
}

export interface Held {
  /** Null while the process is stopped before it looks at its lease. */
  readonly barrier: Barrier | null
  readonly bytes: Buffer
  readonly answer: Answer
}
