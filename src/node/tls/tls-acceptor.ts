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

/** How long a peer or a monitor may be silent at first, and how long any handshake may take once it has begun. */
const TLS_FIRST_BYTE_MS = 3_000
const TLS_HANDSHAKE_MS = 10_000
const TIMER_MS_MAX = 2 ** 31 - 1

export interface Port {
  /** Plain text is refused even without --tls-only. */
  readonly isOnlyTls?: boolean
  readonly asksForCertificate: boolean
  /** What is said to plain text where it is refused. */
  readonly refusal: string | Buffer
  /**
   * Of a port for clients, whose pools open sockets long before they use them: such a socket may stay silent, and begin
   * its handshake later. It is probed and closed as an idle client is. Seconds; 0 = never.
   */
  readonly patience?: {readonly idleTimeoutS: number; readonly keepAliveS: number}
  /** Connections that may be undecided at a time. */
  waitingMax(): number
  /** A TLSSocket after its handshake, or the socket itself, which may have read some bytes. */
  enter(socket: Socket): void
  /** `why`: a clause about who connected. */
  refused(address: string, why: string): void
}

export class TlsAcceptor {
  readonly #port: Port
  readonly #isOnly: boolean
  /** It never listens: it is given the sockets. */
  readonly #server: Server | null = null
  /** Those that have not said anything, or are in their handshake, by their addresses. */
  readonly #waiting = new Map<string, Socket>()

  constructor(certificates: Certificates | null, port: Port) {
    this.#port = port
    this.#isOnly = port.isOnlyTls === true || certificates?.settings.isOnly === true
    if (certificates === null) return
    // A certificate is judged after the handshake, where the reason can be told.
    const asking = {requestCert: port.asksForCertificate, rejectUnauthorized: false}
    const server = createServer({...certificates.current, ...asking, handshakeTimeout: TLS_HANDSHAKE_MS}, (socket) => {
      this.#waiting.delete(addressOf(socket))
      port.enter(socket)
    })
    server.on('tlsClientError', ({reason}: Error & {reason?: string}, socket) => {
      // Without a reason it has only left, as a probe does.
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
      // A peer or monitor that uses TLS speaks at once.
      else if (!this.#isOnly) this.#port.enter(socket)
      else this.#refuse(socket, first !== null)
    }
    // If this process was held up, the bytes may be there already.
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
   * False if the port is full. Where sockets may stay silent the oldest is closed instead, or they would keep all new
   * clients out.
   */
  #makeRoom(): boolean {
    if (this.#waiting.size < this.#port.waitingMax()) return true
    const [oldest] = this.#waiting
    if (!this.#port.patience || !oldest) return false
    this.#waiting.delete(oldest[0])
    oldest[1].destroy()
    return true
  }

  /** Cuts those that have not entered. */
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

/** What the other side has shown: a certificate that is trusted, why its certificate is not, or null if it has none. */
export function certificateOf(socket: TLSSocket): X509Certificate | string | null {
  // A session that is resumed counts as authorized without one.
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return null
  const code = String(socket.authorizationError)
  return socket.authorized ? certificate : (untrustedBecause(code) ?? `is not trusted (${code})`)
}
