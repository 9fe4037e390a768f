/**
 * This node's links (peer/link.ts): one for each incarnation of a peer that is connected or in the cluster map. A
 * restarted peer has two for a while. The new incarnation may ask to join, and the old one still counts until the map
 * has removed it.
 */
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Member} from '../map/member.ts'
import type {PeerAddress} from '../cluster-host.ts'
import type {Link} from './link.ts'

export interface LinkState {
  readonly isConnected: boolean
  readonly unackedBytes: number
}

export class Links {
  readonly #make: (id: string, incarnation: string) => Link
  /** The links by node id and then by incarnation. */
  readonly #byId = new Map<string, Map<string, Link>>()
  readonly #byIndex: (Link | null)[] = []
  /** A cached list of all links. It is reset to null when a link is added or removed. */
  #all: readonly Link[] | null = null
  /** The last durable log entry. Received packets that depend on no later entry may be acknowledged. */
  released = 0
  /** The total size of the packets received from all peers. */
  receivedBytes = 0
  /** The nodes in the last result of `peers`. */
  #peers: readonly Member[] = []

  constructor(make: (id: string, incarnation: string) => Link) {
    this.#make = make
  }

  get all(): readonly Link[] {
    return (this.#all ??= [...this.#byId.values()].flatMap((links) => [...links.values()]))
  }

  /** Returns the link to the member's incarnation in the cluster map, or null. */
  ofMember(index: number): Link | null {
    return this.#byIndex[index] ?? null
  }

  /** Returns the link to whichever incarnation of the node is connected, or null. */
  connectedTo(id: string): Link | null {
    for (const link of this.#byId.get(id)?.values() ?? []) if (link.isConnected) return link
    return null
  }

  state(index: number): LinkState {
    const link = this.ofMember(index)
    return {isConnected: link?.isConnected ?? false, unackedBytes: link?.unackedBytes ?? 0}
  }

  of(id: string, incarnation: string): Link {
    let links = this.#byId.get(id)
    if (!links) {
      links = new Map()
      this.#byId.set(id, links)
    }
    let link = links.get(incarnation)
    if (!link) {
      link = this.#make(id, incarnation)
      link.release(this.released)
      links.set(incarnation, link)
      this.#all = null
    }
    return link
  }

  /** Returns true if an acknowledgement has become due. */
  release(mark = this.released): boolean {
    this.released = mark
    let isDue = false
    for (const link of this.all) if (link.release(mark)) isDue = true
    return isDue
  }

  /** Passes a packet to the link of the incarnation that sent it. `now` is in monotonic ms. */
  receive(id: string, incarnation: string, packet: Buffer, now: number): void {
    this.receivedBytes += packet.length
    this.of(id, incarnation).receive(packet, now)
  }

  /** Marks the link to this incarnation as connected, and those to the node's other incarnations as disconnected. */
  connected(id: string, incarnation: string, now: number): void {
    for (const [other, link] of this.#byId.get(id) ?? []) if (other !== incarnation) link.disconnected()
    this.of(id, incarnation).connected(now)
  }

  disconnected(id: string): void {
    for (const link of this.#byId.get(id)?.values() ?? []) link.disconnected()
  }

  /**
   * Updates the links after a change of the members. Closes those whose incarnation is neither in the map nor
   * connected.
   */
  follow(map: ClusterMap, selfId: string): void {
    this.#byIndex.length = 0
    for (const member of map.members) {
      if (member && member.id !== selfId) this.#byIndex[member.index] = this.of(member.id, member.incarnation)
    }
    for (const [id, links] of this.#byId) {
      for (const [incarnation, link] of links) {
        if (link.isConnected || map.member(id)?.incarnation === incarnation) continue
        link.close()
        links.delete(incarnation)
        this.#all = null
      }
      if (links.size === 0) this.#byId.delete(id)
    }
  }

  /**
   * Returns the nodes to stay connected to: the members, and former members that are still connected. A former member
   * may not know yet that it was removed and holds no buckets, and would wait forever without the connection. It
   * disconnects once it knows.
   */
  peers(map: ClusterMap, selfId: string): readonly PeerAddress[] {
    const members = map.members.flatMap((member) => (member && member.id !== selfId ? [member] : []))
    this.#peers = [...members, ...this.former(map)]
    return this.#peers.map(({id, peerHost, peerPort}) => ({id, host: peerHost, port: peerPort}))
  }

  /** The former members that are still connected, as the cluster map last listed them. */
  former(map: ClusterMap): Member[] {
    return this.#peers.filter(({id}) => map.member(id) === null && this.connectedTo(id) !== null)
  }

  /** True if the node is a former member whose connection has been kept. */
  isFormer(id: string, map: ClusterMap): boolean {
    return map.member(id) === null && this.#peers.some((peer) => peer.id === id)
  }
}
