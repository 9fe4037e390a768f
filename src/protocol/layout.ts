/**
 * The reply of KVLAYOUT, which tells `kv exec` and the console how a cluster's two kinds of ports belong together.
 * CLUSTER STATE has the same fields except `share`, so it serves for a node that does not know KVLAYOUT.
 */
import type {DatabaseLayout} from '../base/spread.ts'

export interface LayoutMember {
  readonly id: string
  readonly host: string
  readonly port: number
  readonly standalonePort?: number | undefined
  readonly isDown: boolean
  readonly isVoterOnly: boolean
  /** The number of buckets of which the node is master. */
  readonly masters: number
}

/** The answering node's share of the keys. For a user who may not run DBSIZE, the counts are 0 or 1. */
export interface LayoutShare {
  /** The number of databases. */
  readonly databases: number
  /** The keys of database 0, if it is ordinary. */
  readonly zeroKeys: number
  /** The keys that are stored without a database's tag. 0 for a user who may not use the cluster port's keys. */
  readonly untaggedKeys: number
  /** True if a search index covers such keys. */
  readonly hasUntaggedIndex: boolean
}

export interface Layout extends DatabaseLayout {
  /** Empty: the node belongs to no cluster. */
  readonly clusterId: string
  /** The id of the answering node. */
  readonly self: string
  readonly level?: number | undefined
  readonly members: readonly LayoutMember[]
  readonly share?: LayoutShare
}
