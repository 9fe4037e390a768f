/**
 * Relays published messages between nodes. The messages of a turn are sent at its end, as one loose packet to each peer
 * (peer/link.ts). Publishers of the standalone port wait for a slow peer. A peer that falls far behind all the same is
 * skipped, so that messages never delay replication. From feature level 10 on it fetches them later (repair.ts). Below
 * that level its subscribers have a gap.
 *
 *   NUMBERED   the number of the first message f64, then frames (message.ts). An empty one is sent every second
 *   RELAYED    the same with a head (holdings.ts), for the messages themselves from feature level 10 on
 *
 * Nodes that hold no buckets (voters, data logs) have no subscribers and are sent nothing, unless they have a
 * standalone port. A node that has left the cluster takes part until it disconnects, because it still has clients.
 *
 * Channel and message together may have 32 MB, which is Redis' limit for a subscriber's output. A larger packet would
 * delay heartbeats.
 */
import {LEVEL_10, levelOf} from '../../../base/feature-level.ts'
import {RELAY_GATHER_BYTES, RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {incarnationTag, type Link} from '../../cluster/peer/link.ts'
import {MESSAGE_FETCH, MESSAGE_RELAYED, MESSAGE_HOLDINGS, MESSAGE_NUMBERED} from '../../cluster/peer/message.ts'
import {HISTORY_BYTES_MAX, HISTORY_MS, History} from './history.ts'
import {NUMBER_BYTES, RELAYED_BYTES, decodeRelayed, encodeRelayed} from './holdings.ts'
import {TO_STANDALONE, decodeFrames, encodeFrame, type Message} from './message.ts'
import {Repair, type Repaired} from './repair.ts'
import {Roster, hasSubscribers, originsIn} from './roster.ts'
import type {Cursor, Place} from '../../../protocol/message-ids.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'
import type {Session} from '../session/session.ts'
import type {PubSub, Relay} from './pubsub.ts'

const BEAT_MS = 1_000
/** The longest time for which clients wait for a peer that is slow, or has not connected since this node started. */
export const PEER_WAIT_MS = 3_000

/**
 * The cursors of a proxy's subscribers are moved at least this often while messages flow, far more often than the
 * history runs out. With few subscribers that is cheap, and is done once for each millisecond per subscriber.
 */
const CURSOR_MS_MIN = 250
const CURSOR_MS_MAX = HISTORY_MS / 4
const CURSOR_BYTES = HISTORY_BYTES_MAX / 8

export class PeerRelay implements Relay, Repaired {
  readonly roster: Roster
  readonly history = new History()
  readonly origin: number
  /** True once a proxy has connected. A node without peers keeps its messages only then. */
  isProxied = false
  /** How often a packet was not sent to a peer, because it was disconnected or too far behind. */
  dropped = 0
  readonly #pubsub: PubSub
  readonly #c: RelayContext
  readonly #repair: Repair
  /** When the relay began, in monotonic ms. */
  readonly #openedAt: number
  #lastNumber = 0
  /** The last message that a reply has had to wait for. */
  #lastAwaited = 0
  #gathered: Buffer[] = []
  #bytes = 0
  /** True if the gathered messages go to other nodes. */
  #hasPeers = false
  /** The state of the history when the subscribers of proxies were last told the cursor. */
  #told = {at: 0, version: 0, addedBytes: 0}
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
    this.origin = incarnationTag(context.self.incarnation)
    this.#openedAt = context.now()
    this.#repair = new Repair(context, this)
    this.roster = new Roster(pubsub, context)
    pubsub.relay = this
  }

  /** The last message of each origin that this node has delivered. */
  get cursor(): Cursor {
    return this.history.cursor.set(this.origin, this.#lastNumber)
  }

  get confirmed(): number {
    return this.#repair.confirmations.upTo(this.#lastAwaited)
  }

  get hasSubscribers(): boolean {
    return this.#pubsub.hasRelayedSubscribers
  }

  get #repairs(): boolean {
    return this.#c.map().level >= LEVEL_10
  }

  /** True just after the start, while messages may not yet travel between this node and some peer. */
  get isStarting(): boolean {
    if (this.#hasMetPeers || this.#c.standing() === 'gone') return false
    const {self} = this.#c
    const now = this.#c.now()
    const isMet = ({incarnation}: {incarnation: string}): boolean =>
      this.history.lastOf(incarnationTag(incarnation)) !== undefined
    const map = this.#c.map()
    const hasMetAll =
      map.member(self.id)?.incarnation === self.incarnation &&
      map.members.every((one) => !one || one.isDown || one.id === self.id || !hasSubscribers(one) || isMet(one))
    this.#hasMetPeers = hasMetAll || self.standalonePort === undefined || now - (this.#startedAt ??= now) > PEER_WAIT_MS
    return !this.#hasMetPeers
  }

  /** True while a peer is so far behind that more messages would make this node skip it. */
  get isCongested(): boolean {
    return this.#congestedAt !== null && this.#c.now() - this.#congestedAt < PEER_WAIT_MS
  }

  publish(message: Message, publisher: Session | null): Place | null {
    if (this.#bytes === 0) this.#hasPeers = this.peers().length > 0
    const number = ++this.#lastNumber
    if (this.#bytes === 0 && !this.#hasPeers && !this.isProxied && this.#c.standing() !== 'starting') return null
    // A write does not wait for a notification that no client subscribes to.
    const isHeard = message.audience !== TO_STANDALONE || this.roster.hearsWrites
    if (publisher !== null && this.#hasPeers && this.#repairs && isHeard)
      publisher.awaitedMessage = this.#lastAwaited = number
    const frame = encodeFrame(message)
    this.#gathered.push(frame)
    this.#bytes += frame.length
    if (this.#bytes >= RELAY_GATHER_BYTES) this.sendMessages()
    this.#c.host.flushSoon()
    return {origin: this.origin, number}
  }

  flush(): void {
    this.roster.flush()
    this.sendMessages()
    this.#repair.flush()
    if (this.#congestedAt !== null) this.#checkCongestion(this.peers())
    if (this.history.addedBytes - this.#told.addedBytes > CURSOR_BYTES) this.#tellCursor()
  }

  sendMessages(): void {
    if (this.#bytes === 0) return
    const peers = this.peers()
    this.#sendTo(peers)
    this.#checkCongestion(peers)
  }

  settle(): number {
    this.sendMessages()
    // Messages that the node did not keep are numbered too, so that a replay knows that it lacks them.
    if (this.history.lastOf(this.origin) !== this.#lastNumber) this.#takePacket()
    return this.#lastAwaited
  }

  /**
   * True if the history has every message after the cursor. A node that has started since `takenAt` may never have
   * heard of an origin that ended before. `isHandedOver`: the cursor is the last one of a node that stopped as planned.
   */
  reaches(cursor: Cursor, takenAt: number, isHandedOver: boolean): boolean {
    const knowsAll = this.#openedAt < takenAt || cursor.keys().every((one) => this.history.lastOf(one) !== undefined)
    return (knowsAll || (isHandedOver && this.peers().length === 0)) && this.history.reaches(cursor, takenAt)
  }

  gap(why: string): void {
    this.#pubsub.reportGap(why)
    // Move the proxies' cursors past the gap, or their next node would replay the missed messages out of order.
    this.#tellCursor()
  }

  #tellCursor(): void {
    const {version, addedBytes} = this.history
    this.#told = {at: this.#c.now(), version, addedBytes}
    this.#pubsub.proxied.tellCursor()
  }

  #checkCongestion(peers: readonly string[]): void {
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
      else if (this.#repairs && levelOf(link.incarnation) >= LEVEL_10) link.sendLoose(MESSAGE_RELAYED, body)
      else link.sendLoose(MESSAGE_NUMBERED, body.subarray(RELAYED_BYTES))
    }
  }

  /** Moves the gathered messages into the history, and returns them as a RELAYED packet. */
  #takePacket(): Buffer {
    const count = this.#gathered.length
    const first = this.#lastNumber - count + 1
    const body = encodeRelayed(this.origin, this.#c.map().catalog.version, first, this.#gathered)
    const frames = body.subarray(RELAYED_BYTES + NUMBER_BYTES)
    this.#gathered = []
    this.#bytes = 0
    this.history.add({origin: this.origin, first, count, frames}, this.#c.now())
    return body
  }

  /** `now`: monotonic ms. */
  tick(now: number): void {
    if (this.#repairs) this.#repair.tick(now)
    // A node that has left gets no other ticks, and its last publishers may be waiting for a late peer.
    if (this.#c.standing() === 'gone') return this.#c.host.flushSoon()
    const cursorMs = Math.min(Math.max(this.#pubsub.proxied.count, CURSOR_MS_MIN), CURSOR_MS_MAX)
    if (this.history.version !== this.#told.version && now - this.#told.at >= cursorMs) this.#tellCursor()
    this.roster.tick(now)
    this.#startedAt ??= now
    if (now - this.#beatAt >= BEAT_MS) {
      this.#beatAt = now
      this.#wasMember ||= this.#c.map().member(this.#c.self.id) !== null
      this.#greeted.clear()
      this.history.tick(now, originsIn(this.#c.map()))
    }
    for (const link of this.roster.peers) if (!this.#greeted.has(link)) this.#greet(link)
  }

  /** Sends an empty packet. It shows the peer that messages reach it, and whether it has missed the last ones. */
  #greet(link: Link): void {
    this.#greeted.add(link)
    this.sendMessages()
    link.sendLoose(MESSAGE_NUMBERED, this.#takePacket().subarray(RELAYED_BYTES))
  }

  /** The ids of the other nodes that serve clients. Empty before this node has joined. */
  peers(): string[] {
    const {self, links} = this.#c
    const map = this.#c.map()
    if (!(this.#wasMember ||= map.member(self.id) !== null)) return []
    const ids: string[] = []
    for (const member of map.members) if (member && hasSubscribers(member) && member.id !== self.id) ids.push(member.id)
    for (const {isConnected, peerId} of links.all) if (isConnected && links.isFormer(peerId, map)) ids.push(peerId)
    return ids
  }

  /** Takes a peer's packet, and delivers the messages in it to the subscribers of this node. */
  receive(link: Link, type: number, body: Buffer): void {
    if (type === MESSAGE_HOLDINGS) this.#repair.takeReport(link, body)
    else if (type === MESSAGE_FETCH) this.#repair.answerFetch(link, body)
    else if (type === MESSAGE_RELAYED) this.#receiveRelayed(link, body)
    else this.#receiveNumbered(incarnationTag(link.incarnation), body)
  }

  #receiveRelayed(link: Link, body: Buffer): void {
    const packet = decodeRelayed(body)
    if (packet === null || this.#mayHaveOldUsers(packet.catalogVersion)) return
    const isDelivered = this.#receiveNumbered(packet.origin, packet.numbered)
    if (isDelivered && packet.origin === incarnationTag(link.incarnation)) this.#repair.delivered(link)
  }

  /**
   * True if a change of users may have been acknowledged without this node. Its subscribers may have lost their
   * permission then, so it leaves newer messages until it has caught up. A node that stops gets no more leases.
   */
  #mayHaveOldUsers(catalogVersion: number): boolean {
    const map = this.#c.map()
    if (catalogVersion <= map.catalog.version) return false
    return this.#c.standing() === 'unleased' && map.member(this.#c.self.id)?.stop === undefined
  }

  /** Returns true if it has delivered messages. */
  #receiveNumbered(origin: number, body: Buffer): boolean {
    const {history} = this
    const first = body.length < NUMBER_BYTES ? 0 : body.readDoubleLE()
    if (!Number.isSafeInteger(first) || first < 1 || origin === this.origin) return false
    if (this.#repairs) this.#repair.expect(origin, first - 1, 0)
    const expected = (history.lastOf(origin) ?? (this.#repairs ? 0 : first - 1)) + 1
    if (first > expected && this.#repairs) return false
    if (first > expected) {
      history.skip(origin, first - 1, this.#c.now())
      this.gap('a packet of another node was lost')
    }
    let frames = body.subarray(NUMBER_BYTES)
    // Fetched messages may overlap with those that have arrived meanwhile.
    const next = Math.max(first, expected)
    const messages = decodeFrames(frames).slice(next - first)
    if (next > first) frames = Buffer.concat(messages.map((message) => encodeFrame(message)))
    history.add({origin, first: next, count: messages.length, frames}, this.#c.now())
    for (const [i, message] of messages.entries()) this.#pubsub.deliver(message, {origin, number: next + i})
    return messages.length > 0
  }
}
