/**
 * Connections to other servers, for MIGRATE. One that is idle is kept for a while, since tools send a MIGRATE for each
 * key.
 */
import {connect, type Socket} from 'node:net'
import {INLINE_BYTES_MAX} from '../../constants.ts'
import type {ServerCall, ServerReplies} from '../../core/execution/host.ts'

/** An idle connection is closed after this time, as in Redis. */
const IDLE_MS = 10_000
const IDLE_SOCKETS_MAX = 64
/** The longest delay that a Node.js timer supports. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

export class ServerCalls {
  readonly #idle = new Map<string, Socket>()

  call(call: ServerCall, done: (replies: ServerReplies) => void): void {
    const name = `${call.identity} ${call.port} ${call.host}`
    const kept = this.#idle.get(name)
    const socket = kept?.writable ? kept : open(call)
    this.#idle.delete(name)
    const lines: string[] = []
    let [rest, isConnected] = ['', !socket.connecting]
    const onConnect = (): void => void (isConnected = true)
    const onClose = (): void =>
      done({lines, failure: isConnected ? 'reading to target instance' : 'connecting to the client'})
    socket.removeAllListeners('data').once('connect', onConnect).once('close', onClose)
    socket.on('data', (text: string) => {
      const found = (rest + text).split('\r\n')
      rest = found.pop()!
      lines.push(...found)
      if (rest.length > INLINE_BYTES_MAX || lines.length > call.replies) socket.destroy()
      else if (lines.length === call.replies) {
        this.#keep(name, socket.off('close', onClose).off('connect', onConnect))
        done({lines, failure: null})
      }
    })
    socket.setTimeout(Math.min(call.timeoutMs, TIMEOUT_MS_MAX)).cork()
    for (const bytes of call.bytes) socket.write(bytes)
    socket.uncork()
  }

  #keep(name: string, socket: Socket): void {
    for (const [other, {writable}] of this.#idle) if (!writable) this.#idle.delete(other)
    socket.removeAllListeners('data').on('data', () => socket.destroy())
    if (this.#idle.has(name) || this.#idle.size === IDLE_SOCKETS_MAX) socket.destroy()
    else this.#idle.set(name, socket.setTimeout(IDLE_MS))
  }
}

/** Every error or timeout destroys the socket, so callers only need to handle its `close` event. */
function open({host, port}: ServerCall): Socket {
  const socket = connect({host, port, noDelay: true}).setEncoding('utf8').unref()
  return socket.on('error', () => undefined).on('timeout', () => socket.destroy())
}
