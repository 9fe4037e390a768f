/** The input and the result of each check of a cluster. */
import type {Address} from '../../base/address.ts'

export interface Problem {
  /** A stable word for scripts. */
  readonly kind: string
  readonly severity: 'outage' | 'risk'
  readonly text: string
  /** All affected buckets, as ranges. Absent if the problem is not about buckets. */
  readonly buckets?: string
  /** The command that fixes the problem, or its first step. Begins with `kv`, except for a Redis cluster. */
  readonly command: string
  /** The kind of the problem that this one follows from; absent: it is a root cause. */
  readonly causedBy?: string
}

/** How a command names the node that was asked, if it must. */
export interface Asked {
  readonly address: Address
  /** ` --node host:port` or ` --context NAME`, or '' if the next command finds the node without a flag. */
  readonly nodeFlag: string
  /** The folder of the data log, if it is known. */
  readonly logDir?: string | undefined
}
