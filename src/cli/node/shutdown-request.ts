/**
 * Sends SHUTDOWN to a node and waits for the end of its process. The node keeps this one connection open until its data
 * dir is free.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {EXIT, KvError} from '../../errors.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import type {Connection} from '../../client/connection/connection.ts'
import type {Departure} from '../../node/cluster/planned-stop.ts'

export const POLL_INTERVAL_MS = 100
const REFUSED = 'REFUSED '

/**
 * Resolves to the node's report, its reason for refusing, or null if it only closed the connection. Errors: E_TIMEOUT,
 * E_REPLY.
 */
export async function requestShutdown(
  connection: Connection,
  options: readonly string[],
): Promise<Departure | {readonly refusal: string} | null> {
  let reply: Reply
  try {
    reply = await connection.send(['SHUTDOWN', ...options])
  } catch (error) {
    if (error instanceof KvError && error.code.startsWith('E_CLOSED')) return null
    throw error instanceof KvError && error.exitCode === EXIT.timeout ? stillThere(connection.address) : error
  }
  if (isError(reply)) {
    if (reply.text.startsWith(REFUSED)) return {refusal: reply.text.slice(REFUSED.length)}
    throw new ReplyError(reply.text)
  }
  const [path, ...words] = (replyText(reply) ?? '').split(' ')
  return {path: path as Departure['path'], ...(words.length > 0 && {note: words.join(' ')})}
}

/** Errors: E_TIMEOUT. */
export async function portClosed(address: Address, deadlineMs: number): Promise<void> {
  while (performance.now() < deadlineMs) {
    try {
      const socket = await openSocket(address, {connectTimeoutMs: 1_000})
      socket.destroy()
    } catch {
      return
    }
    await sleep(POLL_INTERVAL_MS)
  }
  throw stillThere(address)
}

/** The error for a node that is still handing over its buckets, or waiting for a leader to order that. */
function stillThere(address: Address): KvError {
  const text = `${formatAddress(address)} was asked to stop, and has not yet.`
  const look = `It will still stop. To see what delays it: \`kv cluster check -n ${shellAddress(address)}\`.`
  return new KvError('E_TIMEOUT', text, look)
}
