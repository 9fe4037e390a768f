/**
 * The messages of the last seconds. Every node receives every message, so a subscriber of `kv proxy` can continue on
 * any node from its cursor (protocol/message-ids.ts), and a node can fetch what it has missed from any other.
 *
 * The history keeps whole packets, which costs little. Only a replay decodes them, into an index by channel. All
 * subscribers of a lost node arrive together and share that index.
 */
import {matchesGlob} from '../../../base/glob.ts'
import {decodeFrames, type Message} from './message.ts'
import {PATTERN, type Subscriptions} from '../session/subscriptions.ts'
import type {Cursor, Place} from '../../../protocol/message-ids.ts'
import type {Holding} from './holdings.ts'

/** How long messages are kept. This is longer than a proxy searches for another node. */
export const HISTORY_MS = 20_000
export const HISTORY_BYTES_MAX = 32 * 1024 * 1024
/** Each message counts as this many extra bytes. That also bounds the time to build the index. */
const MESSAGE_BYTES = 512
const INDEX_MS = 2_000
/**
 * An origin (a publishing process) that is no member any more is reported to other nodes for this long after its last
 * message. It is forgotten after twice that time, so that no report brings it back.
 */
export const REPORTED_MS = 1.5 * HISTORY_MS

export interface Packet {
  readonly origin: number
  /** The number of the first message. An empty packet has the number of the origin's next message. */
  readonly first: number
  readonly count: number
  readonly frames: Buffer
}

export interface KeptMessage extends Place {
  readonly message: Message
  /** When the message arrived, and its rank in the order of arrival. */
  readonly at: number
  readonly rank: number
}

interface KeptPacket extends Packet {
  readonly at: number
  next: KeptPacket | null
}

interface Origin {
  last: number
  /** The highest message number of this origin that the history lacks. */
  lacking: number
  /** True while it lacks only messages from before this node's start. */
  cameLater: boolean
  /** When the messages `last` and `lacking` arrived, and when the origin's last packet did. */
  lastAt: number
  lackingAt: number
  heardAt: number
}

/** All times are monotonic ms. */
export class History {
  /** Rises whenever the cursor changes. */
  version = 0
  /** The total size of all packets that were ever added, as counted for HISTORY_BYTES_MAX. */
  addedBytes = 0
  readonly #origins = new Map<number, Origin>()
  #oldest: KeptPacket | null = null
  #newest: KeptPacket | null = null
  #bytes = 0
  /** The messages by channel name, in Latin-1. Null while no subscriber needs a replay. */
  #index: Map<string, KeptMessage[]> | null = null
  #indexedAt = 0
  #indexedBytes = 0
  #rank = 0
  /** When the node last found that it may have missed messages of an unknown origin or number. */
  #doubtAt = Number.NEGATIVE_INFINITY

  get cursor(): Cursor {
    return new Map(Array.from(this.#origins, ([origin, {last}]) => [origin, last]))
  }

  /** True if no origin that the history knows has published anything. */
  get isBlank(): boolean {
    return this.#origins.values().every(({last}) => last === 0)
  }

  /** The number of the origin's last message. Undefined if no packet from it has arrived. */
  lastOf(origin: number): number | undefined {
    return this.#origins.get(origin)?.last
  }

  /** Stores a copy of the packet. Its first message number must be greater than `lastOf(origin)`. */
  add({origin, first, count, frames}: Packet, now: number): void {
    if (this.lastOf(origin) !== first - 1) this.skip(origin, first - 1, now)
    const known = this.#origins.get(origin)!
    known.heardAt = now
    if (count === 0) return
    known.last += count
    known.lastAt = now
    this.version++
    // A buffer from Node.js' pool would keep its whole slab alive.
    const kept: KeptPacket = {origin, first, count, frames: Buffer.allocUnsafeSlow(frames.length), at: now, next: null}
    kept.frames.set(frames)
    if (this.#newest === null) this.#oldest = kept
    else this.#newest.next = kept
    this.#newest = kept
    this.#bytes += sizeOf(kept)
    this.addedBytes += sizeOf(kept)
    if (this.#indexedBytes > 2 * HISTORY_BYTES_MAX) this.#index = null
    if (this.#index !== null) this.#addToIndex(this.#index, kept)
    while (this.#bytes > HISTORY_BYTES_MAX) this.#dropOldest()
  }

  /** Goes on after the origin's message `last`, which was published at `at`, without having the messages up to it. */
  skip(origin: number, last: number, at: number, cameLater = false): void {
    this.#origins.set(origin, {last, lacking: last, cameLater, lastAt: at, lackingAt: at, heardAt: at})
    this.version++
  }

  doubt(now: number): void {
    this.#doubtAt = now
  }

  holdingOf(origin: number, now: number): Holding {
    const {lacking, last, lastAt, cameLater} = this.#origins.get(origin)!
    return {origin, lacking, last, ageMs: now - lastAt, cameLater}
  }

  /** What the history has of each origin that has published. `members` has the origins in the cluster map. */
  holdings(members: ReadonlySet<number>, now: number): Holding[] {
    const all = Array.from(this.#origins.keys(), (origin) => this.holdingOf(origin, now))
    return all.filter(({origin, last, ageMs}) => last > 0 && (members.has(origin) || ageMs < REPORTED_MS))
  }

  /** The origin's packet with the message after this one, and the packets that follow it, up to about `bytesMax`. */
  packetsAfter({origin, number}: Place, bytesMax: number): Packet[] {
    const packets: Packet[] = []
    let [next, bytes] = [number + 1, 0]
    for (let packet = this.#oldest; packet !== null && bytes < bytesMax; packet = packet.next) {
      if (packet.origin !== origin || packet.first > next || packet.first + packet.count <= next) continue
      packets.push(packet)
      next = packet.first + packet.count
      bytes += sizeOf(packet)
    }
    return packets
  }

  tick(now: number, members: ReadonlySet<number>): void {
    while (this.#oldest !== null && now - this.#oldest.at > HISTORY_MS) this.#dropOldest()
    for (const [origin, {heardAt}] of this.#origins)
      if (now - heardAt > 2 * REPORTED_MS && !members.has(origin)) this.#origins.delete(origin)
    if (now - this.#indexedAt > INDEX_MS) this.#index = null
  }

  /**
   * True if the history has all messages after the cursor, on every channel. An origin that is not in the cursor had
   * either ended or not yet started at `takenAt`, the time of the cursor.
   */
  reaches(cursor: Cursor, takenAt: number): boolean {
    const isWhole = ([origin, {lacking, lackingAt}]: [number, Origin]): boolean =>
      cursor.has(origin) ? cursor.get(origin)! >= lacking : lacking === 0 || lackingAt < takenAt
    return this.#doubtAt < takenAt && this.#origins.entries().every(isWhole)
  }

  /**
   * The messages after the cursor on these channels and patterns, in order of arrival. Of an origin that is not in
   * the cursor, only the messages since `takenAt` count.
   */
  behind(cursor: Cursor, takenAt: number, {names}: Subscriptions, now: number): KeptMessage[] {
    const index = this.#index ?? this.#buildIndex(now)
    const channels = new Set(names.flatMap((some, kind) => (kind === PATTERN ? [] : [...some])))
    for (const name of names[PATTERN]) {
      const pattern = Buffer.from(name, 'latin1')
      for (const [channel, [kept]] of index) if (matchesGlob(pattern, kept!.message.channel)) channels.add(channel)
    }
    const isMissed = ({origin, number, at}: KeptMessage): boolean =>
      cursor.has(origin) ? number > cursor.get(origin)! : at >= takenAt
    return [...channels].flatMap((name) => index.get(name)?.filter(isMissed) ?? []).sort((a, b) => a.rank - b.rank)
  }

  #buildIndex(now: number): Map<string, KeptMessage[]> {
    const index = (this.#index = new Map<string, KeptMessage[]>())
    this.#indexedAt = now
    this.#indexedBytes = 0
    for (let packet = this.#oldest; packet !== null; packet = packet.next) this.#addToIndex(index, packet)
    return index
  }

  #addToIndex(index: Map<string, KeptMessage[]>, packet: KeptPacket): void {
    const {origin, first, frames, at} = packet
    this.#indexedBytes += sizeOf(packet)
    for (const [i, message] of decodeFrames(frames).entries()) {
      const channel = message.channel.toString('latin1')
      if (!index.has(channel)) index.set(channel, [])
      index.get(channel)!.push({origin, number: first + i, message, at, rank: this.#rank++})
    }
  }

  #dropOldest(): void {
    const packet = this.#oldest!
    const origin = this.#origins.get(packet.origin)!
    const last = packet.first + packet.count - 1
    if (last > origin.lacking) {
      origin.lacking = last
      origin.lackingAt = packet.at
      origin.cameLater = false
    }
    this.#bytes -= sizeOf(packet)
    this.#oldest = packet.next
    if (this.#oldest === null) this.#newest = null
  }
}

function sizeOf({frames, count}: Packet): number {
  return frames.length + count * MESSAGE_BYTES
}
