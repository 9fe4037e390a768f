/** The input and the result of each check of a cluster. */
import type {Address} from '../../base/address.ts'

export interface Problem {
  /** A stable word for scripts. */
  readonly kind: string
  readonly severity: 'outage' | 'risk'
  readonly text: string
  /** Whole, as ranges; absent if it is not about buckets. */
  readonly buckets?: string
  /** Fixes it, or is the first step. Begins with `kv`, except for a Redis cluster. */
  readonly command: string
  /** The kind of the problem that this one follows from; absent: it is a root cause. */
  readonly causedBy?: string
}

/** How a command names the node that was asked, if it must. */
export interface Asked {
  readonly address: Address
  /** ` --node host:port`, or nothing if the next command finds it without. */
  readonly nodeFlag: string
}
