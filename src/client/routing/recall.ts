/**
 * Ends a blocking pop that is in doubt and whose caller waits no longer. The request goes out once more with
 * `isRecalled`. The master cancels the earlier attempts, and answers at once with what they took or with `unserved`. So
 * the shared connection will do.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {nameOf, type Command} from '../commands/command.ts'
import {CLIENT_GOODBYE_TIMEOUT_MS} from '../limits.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {Deadline} from './deadline.ts'
import type {Connection} from '../connection/connection.ts'
import type {ClientError} from '../errors.ts'
import type {Attempts} from './attempts.ts'
import type {Topology} from './topology.ts'

const PAUSE_MS = 10

/**
 * Resolves to the reply from the receipt. Undefined if nothing was popped, or if no node answered in time, in which
 * case `attempts` is still in doubt.
 */
export async function recall(
  topology: Topology,
  attempts: Attempts,
  command: Command<unknown>,
): Promise<{readonly reply: Reply; readonly connection: Connection} | undefined> {
  const deadline = new Deadline(nameOf(command), CLIENT_GOODBYE_TIMEOUT_MS, undefined)
  try {
    while (!deadline.signal.aborted && !topology.isClosed) {
      const link = topology.linkFor(command.bucket)
      const connection = link && (await deadline.race(link.connect()).catch(() => undefined))
      if (connection && attempts.wayOn(connection, performance.now()) === 'batch') {
        const reply = await deadline.race(ask(attempts, command, connection)).catch(() => undefined)
        if (reply !== undefined && !(isError(reply) && attempts.setbackIn(reply.text, command, connection)))
          return {reply, connection}
        if (!attempts.isInDoubt) break
      }
      topology.refreshSoon()
      await sleep(PAUSE_MS)
    }
    return undefined
  } finally {
    deadline.release()
  }
}

function ask(attempts: Attempts, {args, isText}: Command<unknown>, connection: Connection): Promise<Reply> {
  attempts.sendLoneHeader(connection, true, {isRecalled: true})
  return new Promise((onReply, onLoss: (error: ClientError) => void) =>
    connection.request(args, {onReply, onLoss}, isText),
  )
}
