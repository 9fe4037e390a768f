/**
 * What a node tells the process that makes an RDB for `redis-cli --rdb` (node/clients/rdb-transfers.ts). It is one line
 * of JSON on standard input.
 */
import type {Address} from '../base/address.ts'

/** What the client has asked for. */
export interface RdbWish {
  /** With it NODE_USER may take a backup from every node. */
  readonly password: string
  /** The sources of the function libraries, if only those are wanted. */
  readonly libraries?: readonly string[]
  /** On the cluster port: the node's own buckets, as ranges. Absent: all databases. */
  readonly buckets?: string
}

export interface RdbOrder extends RdbWish {
  readonly node: Address
  /** PEM. */
  readonly tls?: {readonly ca: string; readonly cert: string; readonly key: string} | undefined
  /** The memory that the node uses. */
  readonly nodeBytes: number
}
