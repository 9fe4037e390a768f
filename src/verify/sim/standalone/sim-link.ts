/**
 * One end of a tunnel's connection on the simulated network. A tunnel relies on TCP, so its packets arrive once and in
 * order: they wait while the network is cut, and a lost packet resets the connection.
 */
import type {TunnelLink} from '../../../core/routing/host.ts'
import type {TunnelPool} from '../../../core/routing/tunnel-pool.ts'
import type {Network} from '../world/network.ts'
import type {Schedule} from '../world/schedule.ts'

const RETRANSMIT_MS = 50
/** A packet of this size has only a tunnel's heartbeat. */
const CREDIT_BYTES = 8

export interface LinkOwner {
  readonly id: string
  readonly incarnation: string
  readonly tunnels: TunnelPool
  /** The process's open links, which close when it dies. */
  readonly links: Set<SimLink>
  turn(run: () => void): void
}

interface World {
  readonly schedule: Schedule
  readonly network: Network
}

export class SimLink implements TunnelLink {
  readonly peer: {readonly nodeId: string; readonly incarnation: string}
  readonly expectedId: string | null
  readonly far: SimLink
  isOver = false
  /**
   * For scenarios: `isMute` drops the packets that this end sends, and `isStalled` holds them back. A link that has
   * dropped a packet must not carry any more.
   */
  isMute = false
  isStalled = false
  readonly #world: World
  readonly #owner: LinkOwner
  /** For each packet in flight, the function that delivers it to the far end. */
  readonly #underWay: (() => void)[] = []
  #lastArrival = 0
  #isReset = false

  /** Dials the peer. `dialler` is given only for the peer's end. */
  constructor(world: World, owner: LinkOwner, peer: LinkOwner, dialler?: SimLink) {
    this.peer = {nodeId: peer.id, incarnation: peer.incarnation}
    this.expectedId = dialler ? null : peer.id
    this.#world = world
    this.#owner = owner
    this.far = dialler ?? new SimLink(world, peer, owner, this)
    owner.links.add(this)
    if (!dialler) this.#transmit(() => this.far.#open())
  }

  #open(): void {
    if (this.expectedId === null) this.#transmit(() => this.far.#open())
    this.#owner.tunnels.opened(this)
  }

  send(packet: Buffer): boolean {
    this.#isReset ||= this.#world.network.losesPacket()
    if (this.isOver || this.#isReset) return false
    if (this.isMute) return true
    const {far} = this
    if (packet.length > CREDIT_BYTES) this.#world.network.tunnelPackets++
    this.#transmit(() => far.#owner.tunnels.packet(far, Buffer.from(packet)))
    return true
  }

  flush(): void {}

  destroy(): void {
    if (this.isOver) return
    this.close()
    this.#owner.tunnels.left(this)
  }

  destroyUnlessEnding(): void {
    this.destroy()
  }

  /** Closes this end without notifying its owner. The far end learns of it after the packets in flight. */
  close(): void {
    this.isOver = true
    this.#owner.links.delete(this)
    this.#transmit(() => this.far.destroy())
  }

  #transmit(arrive: () => void): void {
    const {network, schedule} = this.#world
    this.#underWay.push(arrive)
    this.#lastArrival = Math.max(this.#lastArrival, network.drawArrival())
    schedule.after(this.#lastArrival - schedule.now, () => this.#deliverOldest())
  }

  #deliverOldest(): void {
    const {network, schedule} = this.#world
    const {far} = this
    if (this.isStalled || network.isCutFrom(this.#owner.id, this.peer.nodeId))
      return schedule.after(RETRANSMIT_MS, () => this.#deliverOldest())
    const arrive = this.#underWay.shift()!
    far.#owner.turn(() => void (far.isOver || arrive()))
  }
}
