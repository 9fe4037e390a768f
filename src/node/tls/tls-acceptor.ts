/**
 * Detects TLS on a new connection, before the port's own protocol begins. A node with a certificate accepts TLS on all
 * its ports, and tells a handshake from plain text by the first byte. So addresses stay the same while a cluster and
 * its clients switch over one by one. Afterwards --tls-only refuses plain text, with an error that the sender can read.
 */
import {createServer, type Server, type TLSSocket} from 'node:tls'
import {TLS_HANDSHAKE_BYTE} from '../../base/tls-words.ts'
import {untrustedBecause} from '../../client/connection/tls.ts'
import {turnAway} from '../../sockets/linger.ts'
import type {X509Certificate} from 'node:crypto'
import type {Socket} from 'node:net'
import type {Certificates} from './certificates.ts'

/**
 * How long a peer or a monitor may wait before its first byte, and how long any handshake may take once it has begun.
 */
const TLS_FIRST_BYTE_MS = 3_000
const TLS_HANDSHAKE_MS = 10_000
const TIMER_MS_MAX = 2 ** 31 - 1

export interface Port {
  /** If true, this port refuses plain text even without --tls-only. */
  readonly isOnlyTls?: boolean
  readonly asksForCertificate: boolean
  /** The error that is sent to a plain-text connection if the port requires TLS. */
  readonly refusal: string | Buffer
  /**
   * Set for client ports. Connection pools open sockets long before they use them, so such a socket may stay silent and
   * start its handshake later. The keepalive and idle timeout of clients apply to it, in seconds (0 turns them off).
   */
  readonly patience?: {readonly idleTimeoutS: number; readonly keepAliveS: number}
  /** The limit for connections that have not sent their first byte or finished their handshake. */
  waitingMax(): number
  /** Receives a TLSSocket after its handshake, or the plain socket, which may already have buffered input. */
  enter(socket: Socket): void
  /** Reports a rejected connection. `why` is a clause about the client, for the log. */
  refused(address: string, why: string): void
}

export class TlsAcceptor {
  readonly #port: Port
  readonly #isOnly: boolean
  /** The TLS server, which never listens: it is passed sockets that were accepted elsewhere. */
  readonly #server: Server | null = null
  /** The sockets that have sent nothing yet or are in their handshake, by remote address. */
  readonly #waiting = new Map<string, Socket>()

  constructor(certificates: Certificates | null, port: Port) {
    this.#port = port
    this.#isOnly = port.isOnlyTls === true || certificates?.settings.isOnly === true
    if (certificates === null) return
    // Check the client's certificate only after the handshake, when the reason for a refusal can be sent to it.
    const asking = {requestCert: port.asksForCertificate, rejectUnauthorized: false}
    const server = createServer({...certificates.current, ...asking, handshakeTimeout: TLS_HANDSHAKE_MS}, (socket) => {
      this.#waiting.delete(addressOf(socket))
      port.enter(socket)
    })
    server.on('tlsClientError', ({reason}: Error & {reason?: string}, socket) => {
      // An error without a reason means that the client just disconnected, as a health probe does.
      if (reason !== undefined) port.refused(addressOf(socket), `its TLS handshake failed (${reason})`)
      socket.destroy()
    })
    certificates.onChange(() => server.setSecureContext(certificates.current))
    this.#server = server
  }

  take(socket: Socket): void {
    if (this.#server === null) return this.#port.enter(socket)
    if (socket.destroyed || !this.#makeRoom()) return void socket.destroy()
    const {patience} = this.#port
    const address = addressOf(socket)
    const decide = (isLate = false): void => {
      clearTimeout(timer)
      socket.off('readable', decide)
      const first = socket.read() as Buffer | null
      if (first !== null) socket.unshift(first)
      if (first?.[0] === TLS_HANDSHAKE_BYTE) return void this.#server!.emit('connection', socket)
      this.#waiting.delete(address)
      if (first === null && (!isLate || patience)) socket.destroy()
      // A peer or monitor that uses TLS sends its handshake at once, so a silent one counts as plain text.
      else if (!this.#isOnly) this.#port.enter(socket)
      else this.#refuse(socket, first !== null)
    }
    // If this process was stalled, the bytes may have arrived already, so poll once more before timing out.
    const late = (): void => void (socket.listenerCount('readable') > 0 && !socket.destroyed && decide(true))
    const silentMs = patience ? Math.min(patience.idleTimeoutS * 1000, TIMER_MS_MAX) : TLS_FIRST_BYTE_MS
    const timer = silentMs > 0 ? setTimeout(() => setImmediate(late), silentMs) : undefined
    if (patience?.keepAliveS) socket.setKeepAlive(true, patience.keepAliveS * 1000)
    this.#waiting.set(address, socket)
    socket.on('error', () => socket.destroy()).on('readable', decide)
    socket.on('close', () => {
      clearTimeout(timer)
      if (this.#waiting.get(address) === socket) this.#waiting.delete(address)
    })
  }

  /**
   * Returns false if too many connections are waiting. On a client port the oldest is closed instead, or silent sockets
   * would lock out all new clients.
   */
  #makeRoom(): boolean {
    if (this.#waiting.size < this.#port.waitingMax()) return true
    const [oldest] = this.#waiting
    if (!this.#port.patience || !oldest) return false
    this.#waiting.delete(oldest[0])
    oldest[1].destroy()
    return true
  }

  /** Destroys the sockets that are still waiting for their first byte or handshake. */
  close(): void {
    for (const socket of this.#waiting.values()) socket.destroy()
  }

  #refuse(socket: Socket, hasSpoken: boolean): void {
    if (hasSpoken) this.#port.refused(addressOf(socket), 'it speaks plain text, and this port only TLS')
    turnAway(socket, this.#port.refusal)
  }
}

export function addressOf({remoteAddress = '?', remotePort = 0}: Socket): string {
  return `${remoteAddress}:${remotePort}`
}

export function isEncrypted(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket
}

/** Returns the remote side's certificate if it is trusted, the reason if it is not, or null if there is none. */
export function certificateOf(socket: TLSSocket): X509Certificate | string | null {
  // Check for a certificate first: a resumed TLS session counts as authorized even without one.
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return null
  const code = String(socket.authorizationError)
  return socket.authorized ? certificate : (untrustedBecause(code) ?? `is not trusted (${code})`)
}
