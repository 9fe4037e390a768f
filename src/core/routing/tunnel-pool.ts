/**
 * A node's tunnels: one to each master that its clients need, dialled on first use, and one from each node whose
 * clients need this node. They are separate connections to the peer port, because on the cluster's own connections a
 * large reply would delay leases. Requests that were in flight when this node became their master reach it through a
 * tunnel to itself.
 */
import {BUSY_MS_MAX, FAILURE_TIMEOUT_MS, PEER_BACKOFF_MS_MIN} from '../../constants.ts'
import {Tunnel, loopTunnel} from '../../tunnel/tunnel.ts'
import {TUNNEL_HEARTBEAT_MS} from '../../tunnel/limits.ts'
import type {Cluster} from '../cluster/cluster.ts'
import type {ForwardingHost, TunnelLink} from './host.ts'
import type {Carrier, Stream} from '../../tunnel/stream.ts'
import type {Line} from '../../tunnel/tunnel.ts'
import type {Member} from '../cluster/map/member.ts'

/**
 * A master that is unreachable for this long is unreachable only from here. Otherwise the leader would have declared it
 * down by then.
 */
const MISSED_MS = FAILURE_TIMEOUT_MS + TUNNEL_HEARTBEAT_MS
/**
 * A master that is declared down after a stall of this length was too busy. After a shorter stall it was declared down
 * for another reason, such as a late lease. The value is far below BUSY_MS_MAX, because this node counts less of the
 * stall than the leader if it misses notices or stalls itself.
 */
const TOO_BUSY_MS = BUSY_MS_MAX / 2

type Accept = (stream: Stream, entryNode: string, address: string) => void

export class TunnelPool {
  /** Tunnels that ended because their master was declared down for being busy too long. */
  readonly tooBusy = new WeakSet<Carrier>()
  tooBusyCount = 0
  readonly #selfId: string
  readonly #accept: Accept
  readonly #host: ForwardingHost
  readonly #open = new Map<TunnelLink, Tunnel>()
  /** The last link that was dialled to each node, and when (monotonic ms), by node id. */
  readonly #dialled = new Map<string, {readonly link: TunnelLink; readonly at: number}>()
  /**
   * The time since which a master has had no working tunnel, by node id. Such a master is dialled even if no request
   * waits.
   */
  readonly #missedSince = new Map<string, number>()
  #toSelf: Tunnel | null = null
  #beatAt = 0

  constructor(selfId: string, accept: Accept, host: ForwardingHost) {
    this.#selfId = selfId
    this.#accept = accept
    this.#host = host
  }

  get toSelf(): Tunnel {
    return (this.#toSelf ??= loopTunnel(this.#host.loop, (stream, address) =>
      this.#accept(stream, this.#selfId, address),
    ))
  }

  get missesMaster(): boolean {
    const now = this.#host.loop.now()
    return [...this.#missedSince.values()].some((since) => now - since > MISSED_MS)
  }

  /** Returns the tunnel to this member, and dials it if necessary. Null if the tunnel is not open yet. */
  to(member: Member): Tunnel | null {
    const {id} = member
    const last = this.#dialled.get(id)
    if (last && !last.link.isOver) return this.#open.get(last.link) ?? null
    const at = this.#host.loop.now()
    if (last && at - last.at < PEER_BACKOFF_MS_MIN) return null
    const link = this.#host.dial(member)
    if (link) this.#dialled.set(id, {link, at})
    if (link) this.#miss(id)
    return null
  }

  #miss(id: string): void {
    if (!this.#missedSince.has(id)) this.#missedSince.set(id, this.#host.loop.now())
  }

  tick({map, stalls, now, hasLease}: Pick<Cluster, 'map' | 'stalls' | 'now' | 'hasLease'>): void {
    // Restart the timers while there is no lease: without a leader, a dead master is not declared down in time.
    if (!hasLease && !this.missesMaster)
      for (const id of this.#missedSince.keys()) this.#missedSince.set(id, this.#host.loop.now())
    for (const [id, {link}] of this.#dialled) {
      const member = map.member(id)
      const tunnel = this.#open.get(link)
      const shouldAnswer = member && !member.isDown && !member.stop && !stalls.isBusy(member.incarnation, now)
      if (!shouldAnswer || tunnel?.isSilent === false) this.#missedSince.delete(id)
      else if (tunnel) this.#miss(id)
      else if (this.#missedSince.has(id)) this.to(member)
      if (member?.isDown) {
        if (tunnel && tunnel.busyMs >= TOO_BUSY_MS && stalls.isBusy(member.incarnation, now)) {
          this.tooBusy.add(tunnel)
          this.tooBusyCount++
        }
        link.destroy()
      }
      if (!member && link.isOver) this.#dialled.delete(id)
    }
    if (now - this.#beatAt < TUNNEL_HEARTBEAT_MS) return
    this.#beatAt = now
    for (const [link, tunnel] of this.#open) tunnel.beat(stalls.isBusy(link.peer!.incarnation, now))
  }

  opened(link: TunnelLink): void {
    const {nodeId} = link.peer!
    const isOurs = link.expectedId !== null
    // A peer that dials again has abandoned its old tunnel, so no further request from that one may run.
    if (!isOurs)
      for (const old of this.#open.keys()) if (old.expectedId === null && old.peer!.nodeId === nodeId) old.destroy()
    const {loop} = this.#host
    const line: Line = {
      send: (packet) => (link.send(packet) ? link.flush() : loop.afterInput(() => link.destroy())),
      destroy: () => link.destroyUnlessEnding(),
    }
    const tunnel = new Tunnel(loop, line, isOurs ? null : (stream, address) => this.#accept(stream, nodeId, address))
    this.#open.set(link, tunnel)
    this.#host.log.info({peer: nodeId, dialled: isOurs}, 'tunnel opened')
  }

  packet(link: TunnelLink, bytes: Buffer): void {
    this.#open.get(link)?.receive(bytes)
  }

  left(link: TunnelLink): void {
    const tunnel = this.#open.get(link)
    if (!this.#open.delete(link)) return
    this.#host.log.info({peer: link.peer!.nodeId}, 'tunnel closed')
    tunnel!.lineEnded()
  }
}
