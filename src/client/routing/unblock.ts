/** Ends the wait of a blocking request that is no batch, with CLIENT UNBLOCK on the node's shared connection. */
import {setTimeout as sleep} from 'node:timers/promises'
import type {Connection} from '../connection/connection.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

const UNBLOCK_PAUSE_MS = 10

/** The CLIENT ID of each connection. */
const ids = new WeakMap<Connection, Promise<Reply>>()

/**
 * Must be called before the connection blocks. Resolves to 0 if the server gives no id; cancelling the wait then leaves
 * the outcome unknown.
 */
export async function idOf(connection: Connection): Promise<Argument> {
  const known = ids.get(connection) ?? connection.send(['CLIENT', 'ID'])
  ids.set(connection, known)
  const id = await known
  return typeof id === 'number' ? id : 0
}

/** Works in the background, until the request is answered or its connection ends. */
export function unblock(link: ServerLink, connection: Connection, isAnswered: () => boolean): void {
  const repeat = async (): Promise<void> => {
    while (!isAnswered() && connection.isOpen) {
      const shared = await link.connect()
      // CLIENT UNBLOCK finds no blocked client while the blocking request is still in transit, so it is repeated.
      await shared.send(['CLIENT', 'UNBLOCK', await idOf(connection)])
      await sleep(UNBLOCK_PAUSE_MS)
    }
  }
  repeat().catch(() => undefined)
}
