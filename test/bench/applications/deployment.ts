/** Three servers that survive the death of one, as the applications and the killer see them. */

export const HOST = '127.0.0.1'
export const SERVER_COUNT = 3
export const MASTER_NAME = 'mymaster'

/** The port of a proxy, or the ports of sentinels. */
export type Entrance = {readonly port: number} | {readonly sentinels: readonly number[]}

export interface Deployment {
  readonly entrance: Entrance
  /** The server that takes the writes of this database. */
  masterOf(database: number): Promise<number>
  /** SIGKILL. Resolves when the others have taken over. */
  kill(server: number): Promise<void>
  /** Resolves when all data has all its copies again, so that the next kill is a first fault. */
  restart(server: number): Promise<void>
  stop(): Promise<void>
}
