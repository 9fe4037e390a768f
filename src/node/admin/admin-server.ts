/**
 * The admin port: a small, read-only HTTP server for monitoring. It limits header bytes, connections, and the time that
 * a client may take to send or read.
 *
 *   /metrics   Prometheus text         /livez     the event loop is running
 *   /cluster   JSON of CLUSTER STATE   /readyz    may clients be sent here? 503 if not; ?verbose lists each check
 *
 * It is separate from the client port, because it must answer without the password and while clients are paused. If
 * clients need a certificate, reading statistics needs one too. An orchestrator's probes have none, and get only yes or
 * no.
 */
import {createServer} from 'node:http'
import type {IncomingMessage, Server, ServerResponse} from 'node:http'
import type {Socket} from 'node:net'
import {CERTIFICATE_WANTED, ONLY_TLS} from '../../base/tls-words.ts'
import {listenOn} from '../listen.ts'
import {certificateOf, TlsAcceptor, isEncrypted} from '../tls/tls-acceptor.ts'
import type {Certificates} from '../tls/certificates.ts'

/** Limit for the headers of a request to the admin port. */
export const ADMIN_HEADER_BYTES_MAX = 8 * 1024
const ADMIN_CONNECTIONS_MAX = 64
/** The time limit for receiving a whole request. An idle keep-alive connection is closed after the same time. */
const ADMIN_REQUEST_TIMEOUT_MS = 5_000
/** A client that reads none of its response for this long is disconnected. */
const ADMIN_RESPONSE_TIMEOUT_MS = 10_000

export interface Answer {
  readonly status: number
  readonly type: string
  readonly body: string
}

/** The handler for each URL path. `query` is the URL's query string. */
export type Routes = Readonly<Record<string, (query: URLSearchParams) => Answer | Promise<Answer>>>

export function textAnswer(status: number, body: string): Answer {
  return {status, type: 'text/plain; charset=utf-8', body}
}

const LISTEN = {name: 'admin port', flag: '--admin-port', hostFlag: '--admin-host'}
const PROBES = ['/livez', '/readyz']

export class AdminServer {
  readonly #acceptor: TlsAcceptor
  readonly #wantsCertificate: boolean
  readonly #server: Server
  readonly #routes: Routes

  constructor(routes: Routes, certificates: Certificates | null = null) {
    this.#routes = routes
    this.#wantsCertificate = certificates?.settings.authClients === 'yes'
    this.#server = createServer(
      {
        maxHeaderSize: ADMIN_HEADER_BYTES_MAX,
        headersTimeout: ADMIN_REQUEST_TIMEOUT_MS,
        requestTimeout: ADMIN_REQUEST_TIMEOUT_MS,
        keepAliveTimeout: ADMIN_REQUEST_TIMEOUT_MS,
        connectionsCheckingInterval: ADMIN_REQUEST_TIMEOUT_MS / 4,
      },
      (request, response) => void this.#answer(request, response),
    )
    this.#server.maxConnections = ADMIN_CONNECTIONS_MAX
    // This timeout fires when no byte moves in either direction, so it also catches a client that stops reading.
    this.#server.setTimeout(ADMIN_RESPONSE_TIMEOUT_MS, (socket) => socket.destroy())
    // The HTTP server enforces its limits only if it listens itself. So the TLS acceptor is inserted between the
    // server's listening socket and its connection handler.
    const [speakHttp] = this.#server.listeners('connection') as ((socket: Socket) => void)[]
    this.#acceptor = new TlsAcceptor(certificates, {
      asksForCertificate: this.#wantsCertificate,
      refusal: `HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n${ONLY_TLS}: write https://\n`,
      waitingMax: () => ADMIN_CONNECTIONS_MAX,
      enter: (socket) => speakHttp!.call(this.#server, socket),
      // Refusals are not logged: the client gets an error, and no data is at stake.
      refused: () => undefined,
    })
    this.#server.removeAllListeners('connection').on('connection', (socket) => this.#acceptor.take(socket))
  }

  /** Resolves with the bound port. Errors: E_PORT_IN_USE, E_ADDRESS. */
  listen(host: string, port: number): Promise<number> {
    return listenOn(this.#server, {host, port}, LISTEN)
  }

  /** Closes the port and all connections. Requests in progress get no response. */
  stop(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    this.#acceptor.close()
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const {status, type, body} = await this.#answerTo(request)
    // No route reads a request body. If there is one, close the connection after the response instead of draining it.
    const hasBody =
      request.headers['transfer-encoding'] !== undefined || Number(request.headers['content-length'] ?? 0) > 0
    response.writeHead(status, {
      'Content-Type': type,
      'Content-Length': Buffer.byteLength(body),
      'Cache-Control': 'no-store',
      ...(status === 405 && {Allow: 'GET, HEAD'}),
      ...(hasBody && {Connection: 'close'}),
    })
    response.end(request.method === 'HEAD' ? undefined : body, () => {
      if (hasBody) request.socket.destroySoon()
    })
  }

  #answerTo({method, url = '', socket}: IncomingMessage): Answer | Promise<Answer> {
    const [path = '', query = ''] = url.split('?', 2)
    const route = Object.hasOwn(this.#routes, path) ? this.#routes[path] : undefined
    if (!route) return textAnswer(404, `nothing is here; there are ${Object.keys(this.#routes).join(', ')}\n`)
    if (method !== 'GET' && method !== 'HEAD') return textAnswer(405, `${path} can only be read: use GET\n`)
    if (this.#wantsCertificate && !PROBES.includes(path) && isEncrypted(socket)) {
      const shown = certificateOf(socket) ?? 'is missing'
      if (typeof shown === 'string') return textAnswer(403, `${CERTIFICATE_WANTED}, and this one ${shown}\n`)
    }
    return route(new URLSearchParams(query))
  }
}
