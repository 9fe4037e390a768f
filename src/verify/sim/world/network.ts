/**
 * The simulated network. It delays, drops, duplicates and reorders packets, and cuts directed pairs of processes. As
 * with TCP, a pair counts as connected until a cut has lasted a while. A cut link may also hold packets and deliver
 * them late ("blackhole, then deliver"), which is the harshest case. The port of a process that has crashed refuses its
 * peers, and so does a firewall that rejects their packets.
 */
import type {Prng} from '../../../base/prng.ts'
import type {Schedule} from './schedule.ts'

/** A cut of this length is noticed as a broken connection, ms. */
const BREAK_MS = 150
const CONNECT_MS = 5

export interface Endpoint {
  readonly id: string
  readonly incarnation: string
  /** False if packets to this endpoint are lost. */
  isAlive(): boolean
  receive(from: string, incarnation: string, packet: Buffer): void
  connected(id: string, incarnation: string): void
  disconnected(id: string): void
  refused(id: string, incarnation: string): void
}

/** Observes a packet. `from` and `to` are node ids. It must not change the packet. */
export type Tap = (from: string, to: string, packet: Buffer) => void

export interface NetworkFaults {
  /** Chances, 0..1. */
  readonly loss: number
  readonly duplicate: number
  readonly slow: number
  /** Ms. */
  readonly delay: number
  readonly slowDelay: number
}

export class Network {
  readonly #schedule: Schedule
  readonly #random: Prng
  readonly #endpoints = new Map<string, Endpoint>()
  /** `a>b`: nothing gets from a to b. */
  readonly #cuts = new Set<string>()
  readonly #connected = new Set<string>()
  readonly #held: {readonly from: Endpoint; readonly to: string; readonly packet: Buffer}[] = []
  readonly #lastAt = new Map<string, number>()
  faults: NetworkFaults = {loss: 0, duplicate: 0, slow: 0, delay: 0.3, slowDelay: 0}
  /** Extra delays for the packets from and to a node, by node id. */
  readonly delays = new Map<string, {readonly fromMs: number; readonly toMs: number}>()
  holdsBack = false
  /** Virtual ms. */
  healedAt = 0
  packets = 0
  /** The tunnels' packets, without heartbeats. They are not counted in `packets` (standalone/sim-link.ts). */
  tunnelPackets = 0
  bytes = 0
  /** Called for every packet that a process sends. `onDeliver` is called for every packet that arrives. */
  onSend: Tap = () => undefined
  onDeliver: Tap = () => undefined
  /** Asked before two processes are connected. */
  mayTalk: (a: Endpoint, b: Endpoint) => boolean = () => true

  constructor(schedule: Schedule, random: Prng) {
    this.#schedule = schedule
    this.#random = random
  }

  /** Adds a process, and connects it to all others that it can reach. */
  add(endpoint: Endpoint): void {
    this.#endpoints.set(endpoint.id, endpoint)
    for (const other of this.#endpoints.values()) if (other !== endpoint) this.#connectSoon(endpoint.id, other.id)
  }

  /** `isCrash` means that the process died without a goodbye while its machine is up, so its port refuses its peers. */
  remove(endpoint: Endpoint, isCrash: boolean): void {
    if (this.#endpoints.get(endpoint.id) !== endpoint) return
    this.#endpoints.delete(endpoint.id)
    for (const other of this.#endpoints.values()) {
      const isReached = !this.isCutFrom(endpoint.id, other.id) && !this.isCutFrom(other.id, endpoint.id)
      if (this.#disconnect(endpoint.id, other.id) && isCrash && isReached) this.#refuseSoon(other, endpoint)
    }
  }

  /** A firewall between the two resets their connection and refuses new ones, until the network heals. */
  reject(a: Endpoint, b: Endpoint): void {
    this.#cuts.add(`${a.id}>${b.id}`).add(`${b.id}>${a.id}`)
    if (!this.#disconnect(a.id, b.id)) return
    this.#refuseSoon(a, b)
    this.#refuseSoon(b, a)
  }

  cut(a: string, b: string): void {
    this.#cuts.add(`${a}>${b}`)
    this.#schedule.after(BREAK_MS, () => {
      if (this.isCutFrom(a, b) && this.isCutFrom(b, a)) this.#disconnect(a, b)
    })
  }

  heal(): void {
    this.healedAt = this.#schedule.now
    this.#cuts.clear()
    for (const {from, to, packet} of this.#held.splice(0)) this.#deliver(from, to, packet)
    const ids = [...this.#endpoints.keys()]
    for (const a of ids) for (const b of ids) if (a < b) this.#connectSoon(a, b)
  }

  get isCut(): boolean {
    return this.#cuts.size > 0
  }

  isCutFrom(a: string, b: string): boolean {
    return this.#cuts.has(`${a}>${b}`)
  }

  find(id: string): Endpoint | undefined {
    return this.#endpoints.get(id)
  }

  losesPacket(): boolean {
    return this.#chance(this.faults.loss)
  }

  /** When a packet that is sent now arrives. */
  drawArrival(): number {
    const {delay, slow, slowDelay} = this.faults
    const isLate = this.#chance(slow)
    return this.#schedule.now + delay * (0.5 + this.#unit()) + (isLate ? slowDelay * this.#unit() : 0)
  }

  send(from: Endpoint, to: string, packet: Buffer): boolean {
    if (!this.#connected.has(pair(from.id, to))) return false
    this.packets++
    this.bytes += packet.length
    this.onSend(from.id, to, packet)
    if (this.isCutFrom(from.id, to)) {
      if (this.holdsBack && this.#held.length < 1000) this.#held.push({from, to, packet})
      return true
    }
    if (this.losesPacket()) return true
    this.#deliver(from, to, packet)
    if (this.#chance(this.faults.duplicate)) this.#deliver(from, to, packet)
    return true
  }

  #deliver(from: Endpoint, to: string, packet: Buffer): void {
    const at = this.drawArrival() + (this.delays.get(from.id)?.fromMs ?? 0) + (this.delays.get(to)?.toMs ?? 0)
    // Deliver in order, as TCP does, except while the fault `slow` reorders packets.
    const key = `${from.id}>${to}`
    const ordered = this.faults.slow > 0 ? at : Math.max(at, this.#lastAt.get(key) ?? 0)
    this.#lastAt.set(key, ordered)
    const {incarnation} = from
    this.#schedule.after(ordered - this.#schedule.now, () => {
      const endpoint = this.#endpoints.get(to)
      if (!endpoint) return
      endpoint.receive(from.id, incarnation, packet)
      this.onDeliver(from.id, to, packet)
    })
  }

  #connectSoon(a: string, b: string): void {
    this.#schedule.after(CONNECT_MS * (0.5 + this.#unit()), () => {
      const one = this.#endpoints.get(a)
      const other = this.#endpoints.get(b)
      const isCut = this.isCutFrom(a, b) || this.isCutFrom(b, a)
      if (!one?.isAlive() || !other?.isAlive() || isCut || !this.mayTalk(one, other) || this.#connected.has(pair(a, b)))
        return
      this.#connected.add(pair(a, b))
      one.connected(other.id, other.incarnation)
      other.connected(one.id, one.incarnation)
    })
  }

  #refuseSoon(dialler: Endpoint, {id, incarnation}: Endpoint): void {
    this.#schedule.after(CONNECT_MS * (0.5 + this.#unit()), () => dialler.refused(id, incarnation))
  }

  /** False if they were not connected. */
  #disconnect(a: string, b: string): boolean {
    if (!this.#connected.delete(pair(a, b))) return false
    this.#endpoints.get(a)?.disconnected(b)
    this.#endpoints.get(b)?.disconnected(a)
    return true
  }

  #chance(probability: number): boolean {
    return probability > 0 && this.#unit() < probability
  }

  #unit(): number {
    return this.#random.next32() / 2 ** 32
  }
}

function pair(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`
}
