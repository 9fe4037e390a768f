/** What an operation needs from its client. `Router` implements it. */
import type {ClientError} from '../errors.ts'
import type {Command} from '../commands/command.ts'
import type {Connection} from '../connection/connection.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {CallOptions, Settings} from '../options.ts'
import type {Topology} from './topology.ts'

/** What ends with the client; one that needs its connections for that says when it has ended. */
export interface Part {
  close(): void | Promise<void>
}

/** One that is woken when the map changes, and told when the client closes. */
export interface Waiter {
  wake(): void
  giveUp(error: ClientError): void
}

export interface Routes {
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
