/** The interface that an operation needs from its client. `Router` implements it. */
import type {ClientError} from '../errors.ts'
import type {Command} from '../commands/command.ts'
import type {Connection, ReplySink} from '../connection/connection.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {CallOptions, Settings} from '../options.ts'
import type {Sender} from './attempts.ts'
import type {Topology} from './topology.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** An object that closes with the client. If it needs the connections to finish, it returns a promise. */
export interface Part {
  close(): void | Promise<void>
}

/** An operation or queue that is woken when the map changes, and failed when the client closes. */
export interface Waiter {
  wake(): void
  giveUp(error: ClientError): void
}

/** An operation, as its queue sees it. */
export interface Call extends ReplySink {
  readonly command: Command<unknown>
  /** The command's arguments, as they were when the call was made. */
  readonly args: readonly Argument[]
  /** True once the caller has the result or an error. */
  readonly isOver: boolean
  /** True while the call's batch is in flight or in doubt. */
  mayHaveRun: boolean
  /** From now on the call is sent without a batch header, first to this link, and retries by itself. */
  goAlone(link: ServerLink | undefined): void
  patienceMs(nowMs: number): number
  timeOut(lastError: ClientError | undefined): void
  giveUp(error: ClientError): void
}

/** Keeps the calls for a bucket in order, and puts writes into batches. `CallQueues` implements it. */
export interface CallOrder {
  add(call: Call): void
  wentAlone(call: Call): void
  endedAlone(call: Call): void
}

export interface Routes {
  /** Both are undefined if the client sends no batches. */
  readonly queues: CallOrder | undefined
  readonly sender: Sender | undefined
  readonly settings: Settings
  readonly topology: Topology
  /** The error that every call gets once the client is closed. */
  readonly closed: ClientError | undefined
  run<T>(make: () => Command<T>, options?: CallOptions): Promise<T>
  linkFor(bucket: number): ServerLink | undefined
  refreshSoon(): void
  suspect(connection: Connection): void
  wait(waiter: Waiter): void
  stopWaiting(waiter: Waiter): void
  attach(part: Part): void
  detach(part: Part): void
}
