/**
 * The cluster layer's view of clients and their requests. The execution layer implements it, and documents each
 * member.
 */
import type {Request} from '../../resp/request.ts'

/** A client session. The cluster layer only holds it for a while and passes it back unchanged. */
export interface Client {
  /** Negative on the cluster port. */
  readonly database: number
  /** The number of a published message that the session's next replies must wait for, or 0. The gate resets it. */
  awaitedMessage: number
}

/** The positions of a command's keys among its arguments. */
export interface KeyPositions {
  firstKeyOf(request: Request): number
  lastKeyOf(request: Request): number
  nextKey(i: number, last: number): number
}

export interface WritePause {
  readonly isOn: boolean
}

/** The requests that wait for a bucket, and the jobs that run on one. */
export interface ParkedWork {
  readonly hasJobs: boolean
  readonly hasWork: boolean
  /** For the injected bug `half-transaction`. */
  showsHolds: boolean
  isParked(bucket: number): boolean
  isFree(bucket: number): boolean
  hasJob(bucket: number): boolean
  holderOf(bucket: number): {readonly delaysHandoff: boolean} | undefined
  protects(bucket: number, node: number): boolean
  park(bucket: number): void
  unpark(bucket: number): void
  abandon(bucket: number): void
  waitForUnpause(client: Client): void
  wakePaused(): void
}
