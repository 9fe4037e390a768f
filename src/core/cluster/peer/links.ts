/**
 * This node's links (peer/link.ts): one for each incarnation of a peer that is connected or in the cluster map. A
 * restarted peer has two for a while. The new incarnation may ask to join, and the old one still counts until the map
 * has removed it.
 */
import type {ClusterMap} from '../map/cluster-map.ts'
import type {PeerAddress} from '../cluster-host.ts'
import type {Link} from './link.ts'

export interface LinkState {
  readonly isConnected: boolean
  readonly unackedBytes: number
}

export class Links {
  readonly #make: (id: string, incarnation: string) => Link
  /** By node id, then incarnation. */
  readonly #byId = new Map<string, Map<string, Link>>()
  readonly #byIndex: (Link | null)[] = []
  /** All of them; null when one came or went. */
  #all: readonly Link[] | null = null
  /** What has this mark, and all before it, may be acknowledged. */
  released = 0
  /** Of all packets that came, from whomever. */
  receivedBytes = 0
  /** As `peers` gave them last. */
  #peers: readonly PeerAddress[] = []

  constructor(make: (id: string, incarnation: string) => Link) {
    this.#make = make
  }

  get all(): readonly Link[] {
    return (this.#all ??= [...this.#byId.values()].flatMap((links) => [...links.values()]))
  }

  /** The link with the incarnation that the map has for this member. */
  ofMember(index: number): Link | null {
    return this.#byIndex[index] ?? null
  }

  /** The link with whichever incarnation is connected. */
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

  release(mark: number): void {
    this.released = mark
    for (const link of this.all) link.release(mark)
  }

  /** A packet of this process came. `now`: monotonic ms. */
  receive(id: string, incarnation: string, packet: Buffer, now: number): void {
    this.receivedBytes += packet.length
    this.of(id, incarnation).receive(packet, now)
  }

  /** A connection with this incarnation is there; one with another is not any more. */
  connected(id: string, incarnation: string, now: number): void {
    for (const [other, link] of this.#byId.get(id) ?? []) if (other !== incarnation) link.disconnected()
    this.of(id, incarnation).connected(now)
  }

  disconnected(id: string): void {
    for (const link of this.#byId.get(id)?.values() ?? []) link.disconnected()
  }

  /**
   * Members came, went, or were restarted: links of incarnations that are neither in the map nor connected are closed.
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
   * The nodes to be connected with: the members, and who was one and is on the line still. That one may not know yet
   * that it is out, nor that it holds nothing any more, and would wait for ever to be told so; when it knows it hangs
   * up.
   */
  peers(map: ClusterMap, selfId: string): readonly PeerAddress[] {
    const members = map.members.filter((member) => member !== null && member.id !== selfId)
    const former = this.#peers.filter(({id}) => map.member(id) === null && this.connectedTo(id) !== null)
    this.#peers = [
      ...members.map((member) => ({id: member!.id, host: member!.peerHost, port: member!.peerPort})),
      ...former,
    ]
    return this.#peers
  }

  /** True if it was a member, and has been kept on the line since. */
  isFormer(id: string, map: ClusterMap): boolean {
    return map.member(id) === null && this.#peers.some((peer) => peer.id === id)
  }
}
