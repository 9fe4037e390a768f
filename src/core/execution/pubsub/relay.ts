/**
 * Relays published messages between nodes. The messages of a turn are sent at its end, as one loose packet to each peer
 * (peer/link.ts). They are not sent again, and never delay replication. Publishers of the standalone port wait for a
 * slow peer. A peer that falls far behind all the same is skipped, and its subscribers miss these messages.
 *
 *   NUMBERED   the number of the first message f64, then frames (message.ts). An empty one is sent every second
 *   PUBLISH    frames in the older format, for nodes before 0.9
 *
 * Nodes that hold no buckets (voters, data logs) have no subscribers and are sent nothing, unless they have a
 * standalone port. A node that has left the cluster takes part until it disconnects, because it still has clients.
 *
 * Channel and message together may have 32 MB, which is Redis' limit for a subscriber's output. A larger packet would
 * delay heartbeats.
 */
import {LEVEL_NOTICES, levelOf} from '../../../base/feature-level.ts'
import {RELAY_GATHER_BYTES, RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {noticeOf} from '../../../protocol/proxy-talk.ts'
import {incarnationTag, type Link} from '../../cluster/peer/link.ts'
import {MESSAGE_NUMBERED, MESSAGE_PUBLISH} from '../../cluster/peer/message.ts'
import {LEVEL_DATABASES} from '../database/databases.ts'
import {History} from './history.ts'
import {TO_ALL, decodeFrames, encodeFrame, type Message} from './message.ts'
import {Roster, hasSubscribers} from './roster.ts'
import type {Cursor, Place} from '../../../protocol/message-ids.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'
import type {PubSub, Relay} from './pubsub.ts'

const NUMBER_BYTES = 8
const BEAT_MS = 1_000
/** The longest time for which clients wait for a peer that is slow, or has not connected since this node started. */
export const PEER_WAIT_MS = 3_000

export class PeerRelay implements Relay {
  readonly roster: Roster
  /** The recent messages, for replay. Stays empty on a node without a standalone port. */
  readonly history = new History()
  /** How often a packet was not sent to a peer, because it was disconnected or too far behind. */
  dropped = 0
  readonly #pubsub: PubSub
  readonly #c: RelayContext
  readonly #origin: number
  #lastNumber = 0
  #gathered: Buffer[] = []
  #bytes = 0
  #wasMember = false
  #hasMetPeers = false
  /** The links that `#greet` has handled since the last beat. Packets with messages do not count. */
  readonly #greeted = new Set<Link>()
  /** All three are monotonic ms. */
  #startedAt: number | null = null
  #congestedAt: number | null = null
  #beatAt = Number.NEGATIVE_INFINITY

  constructor(pubsub: PubSub, context: RelayContext) {
    this.#pubsub = pubsub
    this.#c = context
    this.#origin = incarnationTag(context.self.incarnation)
    this.roster = new Roster(pubsub, context)
    pubsub.relay = this
  }

  /** The last message of each origin that this node has delivered. */
  get cursor(): Cursor {
    return this.history.cursor.set(this.#origin, this.#lastNumber)
  }

  /** True just after the start, while messages may not yet travel between this node and some peer. */
  get isStarting(): boolean {
    if (this.#hasMetPeers) return false
    const {self} = this.#c
    const now = this.#c.now()
    const isMet = ({incarnation}: {incarnation: string}): boolean =>
      levelOf(incarnation) < LEVEL_NOTICES || this.history.lastOf(incarnationTag(incarnation)) !== undefined
    const map = this.#c.map()
    const hasMetAll =
      map.member(self.id)?.incarnation === self.incarnation &&
      map.members.every((one) => !one || one.isDown || one.id === self.id || !hasSubscribers(one) || isMet(one))
    this.#hasMetPeers = hasMetAll || !this.#keepsHistory || now - (this.#startedAt ??= now) > PEER_WAIT_MS
    return !this.#hasMetPeers
  }

  /** True while a peer is so far behind that more messages would make this node skip it. */
  get isCongested(): boolean {
    return this.#congestedAt !== null && this.#c.now() - this.#congestedAt < PEER_WAIT_MS
  }

  get #keepsHistory(): boolean {
    return this.#c.self.standalonePort !== undefined
  }

  publish(message: Message): Place | null {
    if (message.audience !== TO_ALL && this.#c.map().level < LEVEL_DATABASES) return null
    if (this.#bytes === 0 && this.#peers().length === 0) return null
    const frame = encodeFrame(message, 'current')
    const place = {origin: this.#origin, number: ++this.#lastNumber}
    this.#gathered.push(frame)
    this.#bytes += frame.length
    if (this.#bytes >= RELAY_GATHER_BYTES) this.flush()
    else this.#c.host.flushSoon()
    return place
  }

  /** Sends the gathered messages. */
  flush(): void {
    this.roster.flush()
    if (this.#bytes === 0 && this.#congestedAt === null) return
    const peers = this.#peers()
    if (this.#bytes > 0) this.#sendTo(peers)
    this.#congestedAt = peers.some((id) => this.#isCatchingUp(id)) ? (this.#congestedAt ?? this.#c.now()) : null
  }

  /**
   * True if the peer's send queue is over half full and the peer is alive. Waiting helps only a peer that still reads.
   */
  #isCatchingUp(id: string): boolean {
    if (this.#c.host.queuedBytes(id) <= RELAY_QUEUE_BYTES_MAX / 2 || this.#c.map().member(id)?.isDown) return false
    const link = this.#c.links.connectedTo(id)
    return link !== null && this.roster.isListening(link)
  }

  #sendTo(peers: readonly string[]): void {
    const body = this.#takePacket()
    for (const id of peers) {
      const link = this.#c.links.connectedTo(id)
      if (!link || this.#c.host.queuedBytes(id) > RELAY_QUEUE_BYTES_MAX) this.dropped++
      else if (takesNumbers(link)) link.sendLoose(MESSAGE_NUMBERED, body)
      else link.sendLoose(MESSAGE_PUBLISH, olderPacket(body))
    }
  }

  #takePacket(): Buffer {
    const count = this.#gathered.length
    const first = this.#lastNumber - count + 1
    const body = Buffer.concat([Buffer.allocUnsafe(NUMBER_BYTES), ...this.#gathered])
    body.writeDoubleLE(first)
    this.#gathered = []
    this.#bytes = 0
    if (this.#keepsHistory)
      this.history.add({origin: this.#origin, first, count, frames: body.subarray(NUMBER_BYTES)}, this.#c.now())
    return body
  }

  /** `now`: monotonic ms. */
  tick(now: number): void {
    this.roster.tick(now)
    this.#startedAt ??= now
    if (now - this.#beatAt >= BEAT_MS) {
      this.#beatAt = now
      this.#wasMember ||= this.#c.map().member(this.#c.self.id) !== null
      this.#greeted.clear()
      this.history.tick(now)
    }
    for (const link of this.roster.peers) if (!this.#greeted.has(link)) this.#greet(link)
  }

  /** Sends an empty packet. It shows the peer that messages reach it, and whether it has missed the last ones. */
  #greet(link: Link): void {
    this.#greeted.add(link)
    if (!takesNumbers(link)) return
    this.flush()
    link.sendLoose(MESSAGE_NUMBERED, this.#takePacket())
  }

  /** The ids of the other nodes that serve clients. Empty before this node has joined. */
  #peers(): string[] {
    const {self, links} = this.#c
    const map = this.#c.map()
    if (!(this.#wasMember ||= map.member(self.id) !== null)) return []
    const ids: string[] = []
    for (const member of map.members) if (member && hasSubscribers(member) && member.id !== self.id) ids.push(member.id)
    for (const {isConnected, peerId} of links.all) if (isConnected && links.isFormer(peerId, map)) ids.push(peerId)
    return ids
  }

  /** Delivers the messages in a peer's packet to the subscribers of this node. */
  receive({incarnation}: Pick<Link, 'incarnation'>, type: number, body: Buffer): void {
    if (type === MESSAGE_PUBLISH) for (const one of decodeFrames(body, 'older')) this.#pubsub.deliver(one, null)
    else if (body.length >= NUMBER_BYTES) this.#receiveNumbered(incarnationTag(incarnation), body)
  }

  #receiveNumbered(origin: number, body: Buffer): void {
    const first = body.readDoubleLE()
    const expected = (this.history.lastOf(origin) ?? first - 1) + 1
    if (!Number.isSafeInteger(first) || first < expected) return
    if (first > expected) this.#pubsub.tellProxies(noticeOf('gap'))
    const frames = body.subarray(NUMBER_BYTES)
    const messages = decodeFrames(frames, 'current')
    if (this.#keepsHistory) this.history.add({origin, first, count: messages.length, frames}, this.#c.now())
    for (const [i, message] of messages.entries()) this.#pubsub.deliver(message, {origin, number: first + i})
    // Move the proxies' cursors past the gap, or their next node would replay the missed messages out of order.
    if (first > expected) this.#pubsub.tellProxies(this.#pubsub.cursorNotice)
  }
}

function takesNumbers({incarnation}: Link): boolean {
  return levelOf(incarnation) >= LEVEL_NOTICES
}

function olderPacket(body: Buffer): Buffer {
  return Buffer.concat(decodeFrames(body.subarray(NUMBER_BYTES), 'current').map((one) => encodeFrame(one, 'older')))
}
