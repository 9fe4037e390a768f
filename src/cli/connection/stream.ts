/**
 * Commands without a single reply (MONITOR, SUBSCRIBE and related commands). Each gets its own connection, which is
 * read until the user stops it.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {ReplyDecoder} from '../../client/protocol/decoder.ts'
import {shakeHands} from '../../client/connection/handshake.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {KvError} from '../../errors.ts'
import {encodeRequest, type Argument} from '../../resp/request-encoder.ts'
import type {Reply} from '../../client/protocol/reply.ts'
import type {Access} from '../../client/connection/access.ts'

const STREAMS: ReadonlySet<string> = new Set(['MONITOR', 'SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE'])

export function isStream(name: string): boolean {
  return STREAMS.has(name.toUpperCase())
}

export interface StreamOptions {
  readonly address: Address
  readonly access: Access
  /** The database to select, on a standalone port. */
  readonly db?: number
  readonly words: readonly Argument[]
  /** Ends the stream without an error. */
  readonly signal: AbortSignal
  /** Each reply and each push, in order. */
  readonly onReply: (reply: Reply) => void
}

/** Resolves when the signal ends it. Errors: those of the connection; E_CLOSED_MAYBE when the node closes it. */
export async function streamReplies({address, access, db, words, signal, onReply}: StreamOptions): Promise<void> {
  const socket = await openSocket(address, access)
  const ended = Promise.withResolvers<void>()
  const waiting: ((reply: Reply) => void)[] = []
  const take = (reply: Reply): void => (waiting.shift() ?? onReply)(reply)
  const decoder = new ReplyDecoder({onReply: take, onPush: (push) => onReply(push)})
  socket.on('data', (chunk: Buffer) => {
    try {
      decoder.write(chunk)
    } catch (error) {
      ended.reject(error)
    }
  })
  socket.on('error', () => undefined)
  socket.on('close', () =>
    ended.reject(new KvError('E_CLOSED_MAYBE', `${formatAddress(address)} closed the connection.`)),
  )
  const stop = (): void => ended.resolve()
  signal.addEventListener('abort', stop, {once: true})
  const send = (args: readonly Argument[]): Promise<Reply> => {
    socket.write(encodeRequest(args))
    return Promise.race([new Promise<Reply>((resolve) => waiting.push(resolve)), ended.promise.then(() => null)])
  }
  try {
    await shakeHands(send, {...access, db})
    if (!signal.aborted) socket.write(encodeRequest(words))
    await ended.promise
  } finally {
    signal.removeEventListener('abort', stop)
    // Closing the socket rejects `ended`, and nothing may be awaiting it any more.
    ended.promise.catch(() => undefined)
    socket.destroy()
  }
}
