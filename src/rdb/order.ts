/**
 * The input that a node gives to the process that makes an RDB for `redis-cli --rdb` (node/clients/rdb-transfers.ts).
 * The order is one line of JSON on standard input.
 */
import type {Address} from '../base/address.ts'

/** The part of the order that follows from the client's request. */
export interface RdbWish {
  /** The password with which NODE_USER may take a backup from every node. */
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
