/**
 * Makes the relay reliable, from feature level 10 on. Each node confirms the packets that it has delivered to their
 * origin, and reports what its history holds to all peers (holdings.ts). This file sends and takes those reports:
 *
 *   confirmations.ts   a publisher's reply waits for them
 *   catch-up.ts        a node fetches what it has missed
 *   witnesses.ts       a node notices that it cannot know what it has missed
 *
 * A cluster in which no client publishes or subscribes, and which has no standalone port, sends no reports.
 */
import {LEVEL_10, levelOf} from '../../../base/feature-level.ts'
import {RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {incarnationTag, type Link} from '../../cluster/peer/link.ts'
import {MESSAGE_RELAYED, MESSAGE_HOLDINGS} from '../../cluster/peer/message.ts'
import {CatchUp} from './catch-up.ts'
import {Confirmations} from './confirmations.ts'
import {REPORTED_MS, type History} from './history.ts'
import {ASKS, WHOLE, decodeFetch, decodeHoldings, encodeHoldings, encodeRelayed} from './holdings.ts'
import {hasSubscribers, originsIn} from './roster.ts'
import {Witnesses} from './witnesses.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'

/** A peer gets a report at the first interval while the history changes or an answer is due, else at the second. */
const OFTEN_MS = 100
const SELDOM_MS = 1_000
/** For this long after its admission, a node may still hear of an origin that has published before it started. */
const NEW_MS = 3_000
const FETCH_BYTES_MAX = 1024 * 1024

/** The relay, as the repair sees it. */
export interface Repaired {
  readonly history: History
  readonly origin: number
  readonly hasSubscribers: boolean
  /** The ids of the other nodes that serve clients. */
  peers(): string[]
  /** Sends the gathered messages, and returns the number of the last one that a reply has had to wait for. */
  settle(): number
  /** Called when the node's subscribers may have missed messages. */
  gap(why: string): void
}

export class Repair {
  readonly confirmations: Confirmations
  readonly #c: RelayContext
  readonly #relay: Repaired
  readonly #catchUp: CatchUp
  readonly #witnesses: Witnesses
  /** The peers whose messages were delivered in this turn. */
  readonly #unconfirmed = new Set<Link>()
  /** When each peer was last sent a whole report, and the history's version then. Times are monotonic ms. */
  readonly #told = new WeakMap<Link, {readonly at: number; readonly version: number}>()
  #admittedAt: number | null = null

  constructor(context: RelayContext, relay: Repaired) {
    this.#c = context
    this.#relay = relay
    this.confirmations = new Confirmations(context)
    this.#catchUp = new CatchUp(context, relay.history, (origin, last) => {
      relay.history.skip(origin, last, context.now())
      relay.gap('no node has them any more')
    })
    this.#witnesses = new Witnesses(context, (why) => {
      relay.history.doubt(context.now())
      relay.gap(why)
    })
  }

  /**
   * Notes that the origin has published up to message `last`, `ageMs` ago. This node fetches what it lacks of those,
   * unless they are from before its start.
   */
  expect(origin: number, last: number, ageMs: number): void {
    const {history, hasSubscribers} = this.#relay
    const known = history.lastOf(origin)
    if (last <= (known ?? 0)) return
    const now = this.#c.now()
    const isStarting = this.#c.standing() === 'starting'
    const isNew = now - (this.#admittedAt ?? now) < NEW_MS && !hasSubscribers
    const isPast = known === undefined ? isStarting || isNew || ageMs > REPORTED_MS : isStarting && !hasSubscribers
    if (!isPast) return this.#catchUp.expect(origin, last)
    history.skip(origin, last, now - ageMs, true)
    if (isStarting) this.#relay.gap('this node had not joined its cluster yet')
  }

  /** Called when a packet that came from its origin has been delivered. */
  delivered(link: Link): void {
    this.#unconfirmed.add(link)
    this.#c.host.flushSoon()
  }

  takeReport(link: Link, body: Buffer): void {
    const {flags, holdings} = decodeHoldings(body)
    for (const {origin, last, ageMs} of holdings) {
      if (origin === this.#relay.origin) this.confirmations.note(link, last)
      else this.expect(origin, last, ageMs)
    }
    if ((flags & WHOLE) !== 0) {
      this.#catchUp.reported(link, holdings)
      this.#witnesses.reported(link)
    }
    if ((flags & ASKS) !== 0) this.#report(link, WHOLE)
  }

  answerFetch(link: Link, body: Buffer): void {
    const place = decodeFetch(body)
    if (place === null || !this.#relay.peers().includes(link.peerId)) return
    if (this.#c.host.queuedBytes(link.peerId) > RELAY_QUEUE_BYTES_MAX / 2) return
    this.#relay.settle()
    const packets = this.#relay.history.packetsAfter(place, FETCH_BYTES_MAX)
    const frames = packets.map((packet) => packet.frames)
    const {version} = this.#c.map().catalog
    if (packets[0]) link.sendLoose(MESSAGE_RELAYED, encodeRelayed(place.origin, version, packets[0].first, frames))
    this.#report(link, WHOLE)
  }

  flush(): void {
    if (this.#unconfirmed.size === 0) return
    for (const link of this.#unconfirmed) {
      const holding = this.#relay.history.holdingOf(incarnationTag(link.incarnation), this.#c.now())
      link.sendLoose(MESSAGE_HOLDINGS, encodeHoldings(0, [holding]))
    }
    this.#unconfirmed.clear()
  }

  /** `now`: monotonic ms. */
  tick(now: number): void {
    const {self, links} = this.#c
    const relay = this.#relay
    const last = relay.settle()
    const isMember = this.#c.standing() === 'leased' || this.#c.standing() === 'unleased'
    const isWatching = isMember && (relay.hasSubscribers || self.standalonePort !== undefined)
    if (isMember) this.#admittedAt ??= now
    this.confirmations.tick(now, last)
    this.#catchUp.tick(now)
    if (isWatching) this.#witnesses.tick(now, relay.peers().length > 0)
    else this.#witnesses.rest()
    if (!isWatching && relay.history.isBlank) return
    for (const link of links.all) if (this.#takesReports(link)) this.#reportIfDue(link, last, isWatching, now)
  }

  /** A process that is about to join gets reports too, so that it knows the origins before it has subscribers. */
  #takesReports(link: Link): boolean {
    const member = this.#c.map().member(link.peerId)
    return link.isConnected && levelOf(link.incarnation) >= LEVEL_10 && (member === null || hasSubscribers(member))
  }

  #reportIfDue(link: Link, last: number, isWatching: boolean, now: number): void {
    const told = this.#told.get(link)
    const isAwaited = this.confirmations.awaits(link, last) || this.#witnesses.owes(link)
    const isOften = isAwaited || told?.version !== this.#relay.history.version
    if (told !== undefined && now - told.at < (isOften ? OFTEN_MS : SELDOM_MS)) return
    const isQuiet = isWatching && now - link.heardAt > SELDOM_MS
    this.#report(link, isAwaited || isQuiet ? WHOLE | ASKS : WHOLE)
  }

  #report(link: Link, flags: number): void {
    if (this.#c.host.queuedBytes(link.peerId) > 2 * RELAY_QUEUE_BYTES_MAX) return
    const {history} = this.#relay
    const now = this.#c.now()
    this.#relay.settle()
    this.#told.set(link, {at: now, version: history.version})
    link.sendLoose(MESSAGE_HOLDINGS, encodeHoldings(flags, history.holdings(originsIn(this.#c.map()), now)))
  }
}
