/** Opens a TCP, TLS or Unix socket within a timeout, and explains why if that fails. */
import {createConnection, type OnReadOpts, type Socket} from 'node:net'
import {formatAddress, isSocketPath, type Address} from '../../base/address.ts'
import {ClientError} from '../errors.ts'
import {connectSecurely, tlsProblem} from './tls.ts'
import {CLIENT_CONNECT_TIMEOUT_MS, CLIENT_PING_INTERVAL_MS} from '../limits.ts'
import type {Access} from './access.ts'

export interface SocketOptions extends Pick<Access, 'tls'> {
  readonly connectTimeoutMs?: number
  readonly signal?: AbortSignal | undefined
  /** Reads into one buffer and bypasses the stream API, for callers that need high throughput. */
  readonly onread?: OnReadOpts
}

/** The other side speaks plain text. */
export class NotTls extends ClientError {}

/** A connected socket without listeners. Errors: ClientError E_CONNECT, E_TLS, E_INTERRUPTED. */
export function openSocket(address: Address, options: SocketOptions = {}): Promise<Socket> {
  const timeoutMs = options.connectTimeoutMs ?? CLIENT_CONNECT_TIMEOUT_MS
  return new Promise((resolve, reject) => {
    const socket = begin(address, options)
    let isSettled = false
    // If this process was stalled, the connection may already be established. So the event loop polls its sockets once
    // more before the timeout counts.
    const late = (): void =>
      void (isSettled || fail(connectError(address, `no answer within ${timeoutMs} ms`, !socket.connecting)))
    const timer = setTimeout(() => setImmediate(late), timeoutMs)
    const settle = (): void => {
      isSettled = true
      clearTimeout(timer)
      options.signal?.removeEventListener('abort', abort)
      socket.off('error', onError).off(ready, onReady)
    }
    const fail = (error: ClientError): void => {
      settle()
      // Ignore later errors of the abandoned socket. Without a listener they would be uncaught.
      socket.on('error', () => {}).destroy()
      reject(error)
    }
    const abort = (): void => fail(new ClientError('E_INTERRUPTED', 'none', 'Interrupted while connecting.'))
    const onError = (error: Error): void => fail(failureOf(address, error))
    const ready = 'encrypted' in socket ? 'secureConnect' : 'connect'
    const onReady = (): void => {
      settle()
      // TCP keepalive detects a vanished host even for a blocked client, which sends nothing while it waits.
      resolve(socket.setNoDelay(true).setKeepAlive(true, CLIENT_PING_INTERVAL_MS))
    }
    options.signal?.addEventListener('abort', abort, {once: true})
    socket.once('error', onError).once(ready, onReady)
    if (options.signal?.aborted) abort()
  })
}

function begin(address: Address, {tls, onread}: SocketOptions): Socket {
  const reading = onread && {onread}
  if (isSocketPath(address)) return createConnection({path: address.host, ...reading})
  const to = {host: address.host, port: address.port, ...reading}
  return tls ? connectSecurely(to, address.host, tls) : createConnection(to)
}

function failureOf(address: Address, error: Error): ClientError {
  const problem = tlsProblem(error)
  if (problem === null) return connectError(address, connectCause(error))
  const Kind = problem.isPlain ? NotTls : ClientError
  return new Kind('E_TLS', 'none', `Cannot connect to ${formatAddress(address)}: ${problem.why}.`, problem.hint)
}

function connectCause(error: NodeJS.ErrnoException): string {
  if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') return 'nothing listens there'
  if (error.code === 'ENOTFOUND' || error.code === 'EAI_AGAIN') return 'the host name is not known'
  return error.message === '' ? (error.code ?? 'unknown cause') : error.message
}

/** The server accepted the connection, and then was silent. */
export class NoAnswer extends ClientError {}

export function connectError(address: Address, why: string, isSilent = false): ClientError {
  const hint = 'Start a server with `kv start`, or name a node with --node host:port or KV_NODE.'
  return new (isSilent ? NoAnswer : ClientError)(
    'E_CONNECT',
    'none',
    `Cannot connect to ${formatAddress(address)}: ${why}.`,
    hint,
  )
}
