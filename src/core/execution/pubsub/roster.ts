/**
 * Tracks the subscriber counts of the other nodes, for PUBLISH and PUBSUB on the standalone port. Asking would cost
 * each PUBLISH a round trip, and a script cannot wait. So each node reports its changes in the turn that confirms the
 * subscription. A cluster without a standalone port sends no reports.
 *
 *   SUBSCRIBERS   number u32, then any number of: kind u8, count u32, nameLength u32, name
 *                 number 0: the receiver discards the sender's earlier reports
 *                 an empty body: the sender has missed a report, and asks for a full one
 *
 * The packets are loose. One without names is sent periodically, so that the loss of the last packet is detected too.
 */
import {matchesGlob} from '../../../base/glob.ts'
import {RELAY_GATHER_BYTES, RELAY_QUEUE_BYTES_MAX} from '../../../constants.ts'
import {LEVEL_DATABASES} from '../database/databases.ts'
import {MESSAGE_SUBSCRIBERS} from '../../cluster/peer/message.ts'
import {PATTERN, hearsWrites} from '../session/subscriptions.ts'
import type {Link} from '../../cluster/peer/link.ts'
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
  /** For each peer, the number of packets sent to it since the start of its last full report. */
  readonly #told = new Map<Link, number>()
  readonly #heard = new Map<Link, Heard>()
  /** The live nodes that serve clients, as of the last tick. */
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
    const isHere = this.#registries.some(({eventNames}) => eventNames > 0)
    return isHere || this.#peers.some((link) => (this.#heard.get(link)?.eventNames ?? 0) > 0)
  }

  /** False for a peer that is still reading the cluster map after its start, or is stalled or cut off. */
  isListening(link: Link): boolean {
    return this.#now - (this.#heard.get(link)?.at ?? Number.NEGATIVE_INFINITY) <= SILENCE_MS
  }

  count(kind: Kind, name: string): number {
    return this.#peers.reduce((sum, link) => sum + (this.#heard.get(link)?.counts[kind]!.get(name) ?? 0), 0)
  }

  /** The subscribed names on the other nodes. A name is listed once for each node that has it. */
  names(kind: Kind): string[] {
    return this.#peers.flatMap((link) => [...(this.#heard.get(link)?.counts[kind]!.keys() ?? [])])
  }

  /**
   * Counts the distinct names on all nodes, including this one. To save time, it does not iterate over the largest set.
   */
  countNames(kind: Kind): number {
    const theirs = this.#peers.flatMap((link) => this.#heard.get(link)?.counts[kind] ?? [])
    const [most, ...others] = [this.#registries[kind]!.byName, ...theirs].sort((a, b) => b.size - a.size)
    const added = new Set<string>()
    for (const names of others) for (const name of names.keys()) if (!most!.has(name)) added.add(name)
    return most!.size + added.size
  }

  /** Counts the other nodes' subscriptions to patterns that match the channel. */
  countMatching(channel: Buffer): number {
    let sum = 0
    for (const link of this.#peers) {
      for (const [pattern, count] of this.#heard.get(link)?.counts[PATTERN] ?? []) {
        if (matchesGlob(Buffer.from(pattern, 'latin1'), channel)) sum += count
      }
    }
    return sum
  }

  /** `now`: monotonic ms. */
  tick(now: number): void {
    this.#now = now
    const {members, level} = this.#c.map()
    const isWanted = level >= LEVEL_DATABASES && members.some((member) => member?.standalonePort !== undefined)
    this.#peers = (isWanted ? members : []).flatMap((member) => {
      const link = member && !member.isDown && hasSubscribers(member) && this.#c.links.ofMember(member.index)
      return link && link.isConnected ? [link] : []
    })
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
    for (const names of this.#changed) names.clear()
    for (const link of this.#peers) {
      if (this.#c.host.queuedBytes(link.peerId) > RELAY_QUEUE_BYTES_MAX) this.#told.delete(link)
      else this.#tell(link, this.#told.has(link) ? changes : this.#encode(this.#registries.map((one) => one.names())))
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
        const line = Buffer.allocUnsafe(HEAD_BYTES + name.length)
        line[0] = kind
        line.writeUInt32LE(this.#registries[kind]!.of(name)?.size ?? 0, 1)
        line.writeUInt32LE(name.length, 5)
        line.write(name, HEAD_BYTES, 'latin1')
        if (bytes >= packets.length * RELAY_GATHER_BYTES) packets.push([])
        packets.at(-1)!.push(line)
        bytes += line.length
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
      const counts = heard.counts[body[at]!]
      const count = body.readUInt32LE(at + 1)
      const end = at + HEAD_BYTES + body.readUInt32LE(at + 5)
      if (counts === undefined || end > body.length) return
      const name = body.toString('latin1', at + HEAD_BYTES, end)
      if (hearsWrites(body[at]!, name)) heard.eventNames += Number(count > 0) - Number(counts.has(name))
      if (count === 0) counts.delete(name)
      else counts.set(name, count)
      at = end
    }
  }
}

export function hasSubscribers({isVoterOnly, log, standalonePort}: MemberInfo): boolean {
  return (!isVoterOnly && !log) || standalonePort !== undefined
}
