/**
 * Tracks the subscriber counts of the other nodes, for PUBLISH and PUBSUB on the standalone port. Asking would cost
 * each PUBLISH a round trip, and a script cannot wait. So each node reports its changes in the turn that confirms the
 * subscription. A cluster without a standalone port sends no reports.
 *
 *   SUBSCRIBERS   number u32, then any number of: kind u8, count i32, nameLength u32, name
 *                 number 0: the receiver discards the sender's earlier reports
 *                 kind + 128, since 0.9: `count` is a signed number of moves (moving-subscribers.ts)
 *                 an empty body: the sender has missed a report, and asks for a full one
 *
 * The packets are loose. One without names is sent periodically, so that the loss of the last packet is detected too.
 */
import {matchesGlob} from '../../../base/glob.ts'
import {RELAY_GATHER_BYTES, RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {incarnationTag, type Link} from '../../cluster/peer/link.ts'
import {MESSAGE_SUBSCRIBERS} from '../../cluster/peer/message.ts'
import {PATTERN, hearsWrites} from '../session/subscriptions.ts'
import {MovingSubscribers} from './moving-subscribers.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {PubSub} from './pubsub.ts'
import type {Kind} from '../session/subscriptions.ts'
import type {MemberInfo} from '../../cluster/map/member.ts'
import type {Registry} from './registry.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'

/** A report is sent at least this often, so that a node notices within this time that it has missed one. */
const ROSTER_BEAT_MS = 1_000

const SILENCE_MS = 2 * ROSTER_BEAT_MS
const NUMBER_BYTES = 4
const HEAD_BYTES = 9
const MOVES = 128
const NOTHING = Buffer.alloc(0)

interface Heard {
  /** The number that the peer's next packet should have. */
  next: number
  /** When the peer's last packet arrived, in monotonic ms. */
  at: number
  /** How many of the peer's names may get the keyspace notification of a write (as `Registry.eventNames`). */
  eventNames: number
  /** The peer's subscriber counts, by kind and name. */
  readonly counts: readonly Map<string, number>[]
}

export class Roster {
  readonly #c: RelayContext
  /** This node's registries, indexed by kind. */
  readonly #registries: readonly Registry[]
  readonly #changed = [new Set<string>(), new Set<string>(), new Set<string>()]
  /** The moves to and from this node that it has not reported yet, by kind and name. */
  readonly #moved = [new Map<string, number>(), new Map<string, number>(), new Map<string, number>()]
  readonly #moving = new MovingSubscribers()
  /** For each peer, the number of packets sent to it since the start of its last full report. */
  readonly #told = new Map<Link, number>()
  readonly #heard = new Map<Link, Heard>()
  /** The live nodes that serve clients, as of the last tick. A node that has left counts until it disconnects. */
  #peers: readonly Link[] = []
  /** Monotonic ms of the last tick. */
  #now = 0
  #isDue = false
  #beatAt = Number.NEGATIVE_INFINITY

  constructor({channels, patterns, standaloneShards}: PubSub, context: RelayContext) {
    this.#c = context
    this.#registries = [channels, patterns, standaloneShards]
    for (const [kind, registry] of this.#registries.entries()) {
      registry.onChange = (name) => {
        if (this.#peers.length === 0) return
        this.#changed[kind]!.add(name)
        this.#isDue = true
        context.host.flushSoon()
      }
    }
  }

  get peers(): readonly Link[] {
    return this.#peers
  }

  /** True if a subscriber on any node, this one included, may get the keyspace notification of a write. */
  get hearsWrites(): boolean {
    if (this.#moving.eventNames > 0 || this.#registries.some(({eventNames}) => eventNames > 0)) return true
    return this.#peers.some((link) => (this.#heard.get(link)?.eventNames ?? 0) > 0)
  }

  /** False for a peer that is still reading the cluster map after its start, or is stalled or cut off. */
  isListening(link: Link): boolean {
    return this.#now - (this.#heard.get(link)?.at ?? Number.NEGATIVE_INFINITY) <= SILENCE_MS
  }

  count(kind: Kind, name: string): number {
    let sum = this.#moving.counts[kind]!.get(name) ?? 0
    for (const link of this.#peers) sum += this.#heard.get(link)?.counts[kind]!.get(name) ?? 0
    return Math.max(sum, 0)
  }

  /** The counts of each peer, and of the subscribers that are between two nodes. */
  #countsOf(kind: Kind): Map<string, number>[] {
    return [...this.#peers.flatMap((link) => this.#heard.get(link)?.counts[kind] ?? []), this.#moving.counts[kind]!]
  }

  /** The subscribed names on the other nodes. A name is listed once for each node that has it. */
  names(kind: Kind): string[] {
    return this.#countsOf(kind).flatMap((counts) => [...counts.keys()])
  }

  /**
   * Counts the distinct names on all nodes, including this one. To save time, it does not iterate over the largest set.
   */
  countNames(kind: Kind): number {
    const theirs = this.#countsOf(kind).filter(({size}) => size > 0)
    const [most, ...others] = [this.#registries[kind]!.byName, ...theirs].sort((a, b) => b.size - a.size)
    const added = new Set<string>()
    for (const names of others) for (const name of names.keys()) if (!most!.has(name)) added.add(name)
    return most!.size + added.size
  }

  /** Counts the other nodes' subscriptions to patterns that match the channel. */
  countMatching(channel: Buffer): number {
    let sum = sumMatching(this.#moving.counts[PATTERN]!, channel)
    for (const link of this.#peers) sum += sumMatching(this.#heard.get(link)?.counts[PATTERN] ?? [], channel)
    return Math.max(sum, 0)
  }

  /** Call this in the turn in which a moving subscriber ends or restores the subscription on this node. */
  noteMove(kind: Kind, name: string, change: number): void {
    if (this.#peers.length === 0) return
    this.#moving.add(kind, name, change, this.#now)
    this.#moved[kind]!.set(name, (this.#moved[kind]!.get(name) ?? 0) + change)
  }

  /** `now`: monotonic ms. */
  tick(now: number): void {
    this.#now = now
    this.#moving.expire(now)
    const map = this.#c.map()
    const {members} = map
    const former = this.#peers.filter(({isConnected, peerId}) => isConnected && this.#c.links.isFormer(peerId, map))
    const isWanted = members.some((member) => member?.standalonePort !== undefined)
    const current = (isWanted ? members : []).flatMap((member) => {
      const link = member && !member.isDown && hasSubscribers(member) && this.#c.links.ofMember(member.index)
      return link && link.isConnected ? [link] : []
    })
    this.#peers = [...current, ...former]
    for (const link of this.#heard.keys()) if (link.isClosed) this.#heard.delete(link)
    for (const link of this.#told.keys()) if (!this.#peers.includes(link)) this.#told.delete(link)
    if (now - this.#beatAt < ROSTER_BEAT_MS && this.#told.size === this.#peers.length) return
    this.#beatAt = now
    this.#isDue = this.#peers.length > 0
  }

  flush(): void {
    if (!this.#isDue) return
    this.#isDue = false
    const changes = this.#encode(this.#changed)
    for (const names of [...this.#changed, ...this.#moved]) names.clear()
    for (const link of this.#peers) {
      if (this.#c.host.queuedBytes(link.peerId) > RELAY_QUEUE_BYTES_MAX) this.#told.delete(link)
      else if (this.#told.has(link)) this.#tell(link, changes)
      else this.#tell(link, [...this.#encode(this.#registries.map((one) => one.names())), ...changes])
    }
  }

  #tell(link: Link, packets: readonly Buffer[]): void {
    let number = this.#told.get(link) ?? 0
    for (const packet of packets) {
      packet.writeUInt32LE(number++)
      link.sendLoose(MESSAGE_SUBSCRIBERS, packet)
    }
    if (number < 2 ** 31) this.#told.set(link, number)
    else this.#told.delete(link)
  }

  /** Encodes the names' subscriber counts into at least one packet. The caller fills in the packet numbers. */
  #encode(namesByKind: readonly Iterable<string>[]): Buffer[] {
    const packets: Buffer[][] = [[]]
    let bytes = 0
    for (const [kind, names] of namesByKind.entries()) {
      for (const name of names) {
        const moves = this.#moved[kind]!.get(name)
        if (bytes >= packets.length * RELAY_GATHER_BYTES) packets.push([])
        packets.at(-1)!.push(lineOf(kind, this.#registries[kind]!.of(name)?.size ?? 0, name))
        if (moves) packets.at(-1)!.push(lineOf(kind + MOVES, moves, name))
        bytes += HEAD_BYTES + name.length
      }
    }
    return packets.map((lines) => Buffer.concat([Buffer.alloc(NUMBER_BYTES), ...lines]))
  }

  receive(link: Link, body: Buffer): void {
    if (body.length < NUMBER_BYTES) return void this.#told.delete(link)
    const number = body.readUInt32LE()
    if (number === 0)
      this.#heard.set(link, {next: 0, at: 0, eventNames: 0, counts: this.#registries.map(() => new Map())})
    const heard = this.#heard.get(link)
    if (heard) heard.at = this.#now
    if (heard?.next !== number) return link.sendLoose(MESSAGE_SUBSCRIBERS, NOTHING)
    heard.next++
    for (let at = NUMBER_BYTES; at + HEAD_BYTES <= body.length;) {
      const kind = body[at]! % MOVES
      const counts = heard.counts[kind]
      const count = body.readInt32LE(at + 1)
      const end = at + HEAD_BYTES + body.readUInt32LE(at + 5)
      if (counts === undefined || end > body.length) return
      const name = body.toString('latin1', at + HEAD_BYTES, end)
      if (body[at]! >= MOVES) this.#moving.add(kind, name, count, this.#now)
      else {
        if (hearsWrites(kind, name)) heard.eventNames += Number(count > 0) - Number(counts.has(name))
        if (count === 0) counts.delete(name)
        else counts.set(name, count)
      }
      at = end
    }
  }
}

function lineOf(kind: number, count: number, name: string): Buffer {
  const line = Buffer.allocUnsafe(HEAD_BYTES + name.length)
  line[0] = kind
  line.writeInt32LE(count, 1)
  line.writeUInt32LE(name.length, 5)
  line.write(name, HEAD_BYTES, 'latin1')
  return line
}

function sumMatching(counts: Iterable<[string, number]>, channel: Buffer): number {
  let sum = 0
  for (const [pattern, count] of counts) if (matchesGlob(Buffer.from(pattern, 'latin1'), channel)) sum += count
  return sum
}

export function hasSubscribers({isVoterOnly, log, standalonePort}: MemberInfo): boolean {
  return (!isVoterOnly && !log) || standalonePort !== undefined
}

/** The origins that are members, also if they are down. */
export function originsIn({members}: ClusterMap): Set<number> {
  return new Set(members.flatMap((member) => (member ? incarnationTag(member.incarnation) : [])))
}
