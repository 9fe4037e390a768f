/**
 * The watchdog's connections to the node's peers. Each is dialled at the first stall and then kept. It has the same
 * hello, proof and TLS as the node's own connection, but is marked, so that it does not replace that one.
 */
import {secureContextOf} from '../../client/connection/tls.ts'
import {BUSY_NOTICE} from '../../core/cluster/peer/stalls.ts'
import {Link, type LinkHost} from '../peer/peer-link.ts'
import {connectBy, type PeerRoute} from '../peer/peer-route.ts'
import type {Briefing} from './briefing.ts'

/** No more notices are sent to a peer that has this many bytes queued. */
const QUEUED_BYTES_MAX = 1024

export class Notifier {
  #briefing: Briefing | null = null
  /** The links, keyed by their route as JSON, so that a peer with a new address is dialled again. */
  readonly #links = new Map<string, Link>()

  brief(briefing: Briefing): void {
    this.#briefing = briefing
    // Build the TLS context now, before any stall, because that takes longer than a handshake.
    if (briefing.credentials) secureContextOf(briefing.credentials)
    const wanted = new Set(briefing.routes.map((route) => JSON.stringify(route)))
    for (const [key, link] of this.#links) {
      if (wanted.has(key)) continue
      link.sayGoodbye()
      this.#links.delete(key)
    }
  }

  /** Sends every peer a notice, as soon as there is a connection to it. */
  notify(): void {
    const briefing = this.#briefing
    if (briefing === null) return
    for (const route of briefing.routes) {
      const key = JSON.stringify(route)
      const link = this.#links.get(key)
      if (!link || link.state === 'ending' || link.state === 'closed') this.#links.set(key, dial(route, briefing))
      else if (link.queuedBytes < QUEUED_BYTES_MAX) link.send(BUSY_NOTICE)
    }
  }
}

/** Ignores connection errors, because the node's own connection has the same errors and reports them. */
function dial(route: PeerRoute, {hello, level, past, secret, credentials}: Briefing): Link {
  const ignore = (): void => undefined
  const host: LinkHost = {
    secret,
    stats: {bytesIn: 0, bytesOut: 0, packetsIn: 0, packetsOut: 0, connects: 0},
    hello: () => hello,
    level: () => level,
    past: () => past,
    mayOpen: () => false,
    opened: (link) => void link.send(BUSY_NOTICE),
    ...{packet: ignore, left: ignore, refused: ignore, failed: ignore, gone: ignore},
  }
  const link = new Link(host, connectBy(route, credentials), route.id)
  link.purpose = 'watchdog'
  return link
}
