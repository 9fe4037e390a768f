/**
 * A node's tunnels: one to each master that its clients need, dialled when first needed, and one from each node whose clients need it. They are connections
 * to the peer port beside the cluster's own, where a large reply would delay leases. Requests that were on their way when this node became their master reach
 * it through a tunnel to itself.
 */
import {PEER_BACKOFF_MS_MIN} from '../../constants.ts'
import {Tunnel, loopTunnel} from './tunnel.ts'
import {TUNNEL_HEARTBEAT_MS} from './limits.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {NodeLog} from '../log.ts'
import type {Link} from '../peer/peer-link.ts'
import type {PeerNet, TunnelEvents} from '../peer/peer-net.ts'
import type {Carrier, Stream} from './stream.ts'
import type {Line} from './tunnel.ts'
import type {Member} from '../../core/cluster/map/member.ts'

type Accept = (stream: Stream, entryNode: string, address: string) => void

export class TunnelPool implements TunnelEvents {
  net: PeerNet | null = null
  /** Tunnels that ended because their master was declared down while it was busy. */
  readonly tooBusy = new WeakSet<Carrier>()
  readonly #selfId: string
  readonly #accept: Accept
  readonly #log: NodeLog
  readonly #open = new Map<Link, Tunnel>()
  /** By node id, the last link that was dialled, and when (monotonic ms). */
  readonly #dialled = new Map<string, {readonly link: Link; readonly at: number}>()
  #toSelf: Tunnel | null = null
  #beatAt = 0

  constructor(selfId: string, accept: Accept, log: NodeLog) {
    this.#selfId = selfId
    this.#accept = accept
    this.#log = log
  }

  get toSelf(): Tunnel {
    return (this.#toSelf ??= loopTunnel((stream, address) => this.#accept(stream, this.#selfId, address)))
  }

  /** Null: it is not open yet. */
  to({id, peerHost, peerPort}: Member): Tunnel | null {
    const last = this.#dialled.get(id)
    if (last && last.link.state !== 'closed' && last.link.state !== 'ending') return this.#open.get(last.link) ?? null
    const at = performance.now()
    if (last && at - last.at < PEER_BACKOFF_MS_MIN) return null
    const link = this.net?.dialTunnel({id, host: peerHost, port: peerPort})
    if (link) this.#dialled.set(id, {link, at})
    return null
  }

  tick({map, stalls, now}: Pick<Cluster, 'map' | 'stalls' | 'now'>): void {
    for (const [id, {link}] of this.#dialled) {
      const member = map.member(id)
      if (member?.isDown) {
        const tunnel = this.#open.get(link)
        if (tunnel && stalls.isBusy(member.incarnation, now)) this.tooBusy.add(tunnel)
        link.destroy()
      }
      if (!member && link.state === 'closed') this.#dialled.delete(id)
    }
    if (now - this.#beatAt < TUNNEL_HEARTBEAT_MS) return
    this.#beatAt = now
    for (const [link, tunnel] of this.#open) tunnel.beat(stalls.isBusy(link.peer!.incarnation, now))
  }

  opened(link: Link): void {
    const {nodeId} = link.peer!
    const isOurs = link.expectedId !== null
    // Its dialler has given the old one up: nothing more of that may be executed.
    if (!isOurs)
      for (const old of this.#open.keys()) if (old.expectedId === null && old.peer!.nodeId === nodeId) old.destroy()
    const line: Line = {
      send: (packet) => (link.send(packet) ? link.flush() : process.nextTick(() => link.destroy())),
      destroy: () => link.destroyUnlessEnding(),
    }
    this.#open.set(link, new Tunnel(line, isOurs ? null : (stream, address) => this.#accept(stream, nodeId, address)))
    this.#log.info({peer: nodeId, dialled: isOurs}, 'tunnel opened')
  }

  packet(link: Link, bytes: Buffer): void {
    this.#open.get(link)?.receive(bytes)
  }

  left(link: Link): void {
    const tunnel = this.#open.get(link)
    if (!this.#open.delete(link)) return
    this.#log.info({peer: link.peer!.nodeId}, 'tunnel closed')
    tunnel!.lineEnded()
  }
}
