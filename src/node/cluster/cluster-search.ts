/** Finds the cluster of a node that is not admitted, at the addresses in `--join` and those that the node remembers. */
import {hasLeft, keptJoin, namesOthers, type Stored} from './cluster-facts.ts'
import {askOthers, findPeers, replacedCluster, type Asker, type NoneFound} from './find-peers.ts'
import {askWhileSlow} from './slow-seed.ts'
import type {Address} from '../../base/address.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {KvError} from '../../errors.ts'
import type {NodeLog} from '../log.ts'
import type {PeerAddress} from '../peer/peer-net.ts'

const SEEK_MS = 1_000

/** The node at this moment. */
export interface Seeker {
  /** Null: the node is between two clusters, or has stopped. */
  readonly cluster: Cluster | null
  readonly clusterId: string
  readonly stored: Stored
  readonly asker: Asker
  readonly join: readonly Address[]
  readonly rejoin: readonly Address[]
  /** From the cluster map. Empty until the node knows that again. */
  readonly peers: readonly PeerAddress[]
}

interface SearchHost {
  readonly log: NodeLog
  seeker(): Seeker
  dial(peers: readonly PeerAddress[]): void
  /** Forgets the old cluster, and asks to join. */
  startOver(): Promise<void>
  castOut(error: KvError): void
}

export class ClusterSearch {
  /** The addresses at which no node answered in the last round; null: there was no round yet. */
  silent: readonly Address[] | null = null
  readonly #host: SearchHost
  #soughtAt = Number.POSITIVE_INFINITY

  constructor(host: SearchHost) {
    this.#host = host
  }

  /** The first search. Null: the cluster was found, or there is no address to ask. */
  async begin(): Promise<NoneFound | null> {
    const host = this.#host
    host.dial(this.#knownPeers)
    if (host.seeker().rejoin.length === 0) return null
    const isNeeded = (none: NoneFound): boolean => !this.mayWait(none) && host.seeker().cluster?.isAdmitted === false
    return askWhileSlow(() => this.ask(), isNeeded, host.log)
  }

  /** A node with a past waits for its cluster, because the other nodes may start after it. */
  mayWait({isElsewhere, hint}: NoneFound): boolean {
    const {stored, join} = this.#host.seeker()
    const {state, facts} = stored
    if (state === null || join.length === 0) return state !== null
    if (!hasLeft(facts)) return !isElsewhere
    return hint === '' && (keptJoin(facts) === undefined || !namesOthers(join, facts))
  }

  /** Other nodes may have restarted at other peer ports, which no cluster map has. So each is asked for its own. */
  async tick(): Promise<void> {
    if (performance.now() - this.#soughtAt < SEEK_MS) return
    const {rejoin, asker} = this.#host.seeker()
    this.#soughtAt = Number.POSITIVE_INFINITY
    const {answers, silent} = await askOthers(rejoin, asker)
    this.silent = silent
    await this.ask(answers.flatMap(({waitsAt}) => waitsAt ?? []))
  }

  /** Asks once, and dials the peers. Null: a node has named them. */
  async ask(waiting: readonly PeerAddress[] = []): Promise<NoneFound | null> {
    const host = this.#host
    const {cluster, clusterId, stored, asker, join, rejoin} = host.seeker()
    const isFree = hasLeft(stored.facts)
    this.#soughtAt = Number.POSITIVE_INFINITY
    const found = await findPeers(rejoin, {...asker, isFree, clusterId: isFree ? '' : clusterId})
    this.#soughtAt = performance.now()
    const isSought = cluster?.isAdmitted === false && cluster === host.seeker().cluster
    const located = (peer: PeerAddress): PeerAddress => waiting.find(({id}) => id === peer.id) ?? peer
    if ('problems' in found) {
      if (isSought && waiting.length > 0) host.dial(this.#knownPeers.map(located))
      return found
    }
    if (!isSought) return null
    // A cluster without logs ends with its last node, and starts again from its savefile with another id.
    if (isFree && found.clusterId !== '' && found.clusterId !== clusterId) {
      if (stored.isBound && !namesOthers(join, stored.facts)) {
        host.castOut(replacedCluster(clusterId, found.clusterId))
        return null
      }
      await host.startOver()
    }
    host.dial(found.peers.map(located))
    return null
  }

  get #knownPeers(): readonly PeerAddress[] {
    const {stored, peers} = this.#host.seeker()
    const kept = stored.facts?.['peers']
    return Array.isArray(kept) && peers.length === 0 ? (kept as PeerAddress[]) : peers
  }
}
