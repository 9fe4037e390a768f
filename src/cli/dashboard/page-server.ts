/**
 * The dashboard's HTTP server: the page's files, a stream of frames (server-sent events), and the keys on request. It
 * only reads, and listens only on 127.0.0.1.
 *
 * Every user of the machine can connect there, and the page shows keys and values. So every path begins with a random
 * token. Unlike a cookie, a path is not sent to other ports of this host, and the page sends no Referer.
 *
 * A web site can point its own name at 127.0.0.1 and then read what answers there (DNS rebinding). So a request must
 * name this machine in its Host header. The port is not compared, because an SSH tunnel changes it.
 */
import {randomBytes, timingSafeEqual} from 'node:crypto'
import {once} from 'node:events'
import {readFile} from 'node:fs/promises'
import {createServer, type IncomingMessage, type ServerResponse} from 'node:http'
import {createRequire} from 'node:module'
import {dirname, join} from 'node:path'
import {describeErrno, errnoCode} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {launcher} from '../framework/launcher.ts'
import type {AddressInfo} from 'node:net'
import {HEARTBEAT, type Frame, type KeysView} from './frame.ts'

const HOST = '127.0.0.1'
const OWN_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/i
const TOKEN_BYTES = 16
const HEARTBEAT_MS = 1_000
const NO_TOKEN = 'Open the whole address that kv dashboard has printed. It has a token, which changes at each start.\n'
const CONNECTIONS_MAX = 64
/** A page with this many unread bytes is disconnected. It reconnects by itself. */
const UNREAD_BYTES_MAX = 8 * 1024 * 1024

const HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'Cross-Origin-Resource-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-store',
}

const built = (name: string): string => join(dirname(launcher()), '../dist/dashboard', name)
const ofChartLibrary = (name: string): string => createRequire(import.meta.url).resolve(`uplot/dist/${name}`)

/** All that is served, besides the stream. */
const FILES: ReadonlyMap<string, readonly [type: string, path: () => string]> = new Map([
  ['/', ['text/html', () => built('index.html')]],
  ['/page.js', ['text/javascript', () => built('page.js')]],
  ['/style.css', ['text/css', () => built('style.css')]],
  ['/icon.svg', ['image/svg+xml', () => built('icon.svg')]],
  ['/uplot.js', ['text/javascript', () => ofChartLibrary('uPlot.esm.js')]],
  ['/uplot.css', ['text/css', () => ofChartLibrary('uPlot.min.css')]],
])

export class PageServer {
  readonly #server = createServer((request, response) => void this.#answer(request, response))
  readonly #streams = new Set<ServerResponse>()
  readonly #token = randomBytes(TOKEN_BYTES).toString('hex')
  #heartbeat: NodeJS.Timeout | undefined
  readonly #onOpen: () => Frame | null
  readonly #countKeys: () => Promise<KeysView | string>

  /** `onOpen`: a page has connected. It returns that page's first frame, or null if there is none yet. */
  constructor(onOpen: () => Frame | null, countKeys: () => Promise<KeysView | string>) {
    this.#countKeys = countKeys
    this.#onOpen = onOpen
    this.#server.maxConnections = CONNECTIONS_MAX
  }

  /** Resolves with the page's address. Port 0 is any free one. Errors: E_PORT_IN_USE, E_ADDRESS. */
  async listen(port: number): Promise<string> {
    try {
      await once(this.#server.listen(port, HOST), 'listening')
    } catch (error) {
      const code = errnoCode(error) === 'EADDRINUSE' ? 'E_PORT_IN_USE' : 'E_ADDRESS'
      const why = code === 'E_PORT_IN_USE' ? 'another process listens there' : describeErrno(error)
      throw new KvError(code, `The dashboard cannot use port ${port}: ${why}.`, 'Choose another with --port.')
    }
    this.#heartbeat = setInterval(() => this.#broadcast(`event: ${HEARTBEAT}\ndata:\n\n`), HEARTBEAT_MS)
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}/${this.#token}/`
  }

  send(frame: Frame): void {
    if (this.#streams.size > 0) this.#broadcast(messageOf(frame))
  }

  close(): void {
    clearInterval(this.#heartbeat)
    this.#server.close()
    this.#server.closeAllConnections()
  }

  #broadcast(message: string): void {
    for (const stream of this.#streams) {
      if (stream.writableLength > UNREAD_BYTES_MAX) stream.destroy()
      else stream.write(message)
    }
  }

  #isToken(text: string): boolean {
    const [given, own] = [Buffer.from(text), Buffer.from(this.#token)]
    return given.length === own.length && timingSafeEqual(given, own)
  }

  async #answer({method, url = '', headers}: IncomingMessage, response: ServerResponse): Promise<void> {
    const answer = (status: number, type: string, body: string | Buffer, more = {}): void =>
      void response.writeHead(status, {...HEADERS, 'Content-Type': `${type}; charset=utf-8`, ...more}).end(body)
    if (!OWN_HOST.test(headers.host ?? ''))
      return answer(403, 'text/plain', 'The dashboard answers only as 127.0.0.1 or localhost.\n')
    if (method !== 'GET' && method !== 'HEAD')
      return answer(405, 'text/plain', 'The dashboard is read-only.\n', {Allow: 'GET, HEAD'})
    const [, token = '', path = ''] = /^\/([^/?]*)([^?]*)/.exec(url) ?? []
    if (!this.#isToken(token)) return answer(403, 'text/plain', NO_TOKEN)
    // The page names its files relative to the token.
    if (path === '') return answer(308, 'text/plain', '', {Location: `/${token}/`})
    if (path === '/stream' && method === 'GET') return this.#openStream(response)
    if (path === '/keys' && method === 'GET')
      return answer(200, 'application/json', JSON.stringify(await this.#countKeys()))
    const [type, find] = FILES.get(path) ?? []
    if (!type || !find) return answer(404, 'text/plain', 'There is no such page.\n')
    try {
      answer(200, type, await readFile(find()))
    } catch (error) {
      answer(500, 'text/plain', `A file of the dashboard is missing (${describeErrno(error)}). Install kv again.\n`)
    }
  }

  #openStream(response: ServerResponse): void {
    response.writeHead(200, {...HEADERS, 'Content-Type': 'text/event-stream'})
    const first = this.#onOpen()
    response.write(`retry: 1000\n\n${first ? messageOf(first) : ''}`)
    this.#streams.add(response)
    response.on('close', () => this.#streams.delete(response))
  }
}

function messageOf(frame: Frame): string {
  return `data: ${JSON.stringify(frame)}\n\n`
}
