/** Finds the cluster of a node that is not admitted, at the addresses in `--join` and those that the node remembers. */
import {namesOthers, type Stored} from './cluster-facts.ts'
import {askOthers, findPeers, replacedCluster, type Asker, type NoneFound} from './find-peers.ts'
import {askWhileSlow} from './slow-seed.ts'
import type {Address} from '../../base/address.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {KvError} from '../../errors.ts'
import type {OfflineUpgrade} from './offline-upgrade.ts'
import type {NodeLog} from '../log.ts'
import type {PeerAddress} from '../peer/peer-net.ts'

const SEEK_MS = 1_000

/** The current state of the node that searches for its cluster. */
export interface Seeker {
  /** Null if the node is between two clusters, or has stopped. */
  readonly cluster: Cluster | null
  readonly clusterId: string
  readonly stored: Stored
  readonly asker: Asker
  readonly join: readonly Address[]
  readonly rejoin: readonly Address[]
  /** The peers in the cluster map. Empty until the node has a map again. */
  readonly peers: readonly PeerAddress[]
}

interface SearchHost {
  readonly log: NodeLog
  readonly upgrade: OfflineUpgrade
  seeker(): Seeker
  dial(peers: readonly PeerAddress[]): void
  /** Forgets the old cluster, and asks to join. */
  startOver(): Promise<void>
  castOut(error: KvError): void
}

export class ClusterSearch {
  /** The addresses at which no node answered in the last round. Null before the first round. */
  silent: readonly Address[] | null = null
  readonly #host: SearchHost
  #soughtAt = Number.POSITIVE_INFINITY

  constructor(host: SearchHost) {
    this.#host = host
  }

  /** Runs the first search. Resolves to null if the cluster was found, or if there is no address to ask. */
  async begin(): Promise<NoneFound | null> {
    const host = this.#host
    host.dial(this.#knownPeers)
    if (host.seeker().rejoin.length === 0) return null
    const isNeeded = (none: NoneFound): boolean => !this.mayWait(none) && host.seeker().cluster?.isAdmitted === false
    return askWhileSlow(() => this.ask(), isNeeded, host.log)
  }

  /**
   * True if the node may keep waiting. A node with stored state waits for its cluster, whose other nodes may start
   * later.
   */
  mayWait({isElsewhere, hint}: NoneFound): boolean {
    const {stored, join} = this.#host.seeker()
    const {state, facts} = stored
    if (state === null || join.length === 0) return state !== null
    if (!facts.hasLeft) return !isElsewhere
    return hint === '' && (facts.join === undefined || !namesOthers(join, facts))
  }

  /**
   * Searches again, and asks each node for its own peer port. It may have restarted on a port that is in no cluster map
   * yet, or in only some nodes' maps.
   */
  async tick(): Promise<void> {
    if (performance.now() - this.#soughtAt < SEEK_MS) return
    const {rejoin, asker} = this.#host.seeker()
    this.#soughtAt = Number.POSITIVE_INFINITY
    const {answers, silent} = await askOthers(rejoin, asker)
    this.silent = silent
    if (!(await this.#passes(this.#host.upgrade.checkMembers(answers)))) return
    await this.ask(answers.flatMap(({ownAddress}) => ownAddress ?? []))
  }

  /**
   * Asks for the cluster's peers once, and dials them. Resolves to null if a node supplied them. `reported` has the
   * addresses that nodes gave for themselves, which override those in the answer.
   */
  async ask(reported: readonly PeerAddress[] = []): Promise<NoneFound | null> {
    const host = this.#host
    const {cluster, clusterId, stored, asker, join, rejoin} = host.seeker()
    const isFree = stored.facts.hasLeft
    this.#soughtAt = Number.POSITIVE_INFINITY
    const found = await findPeers(rejoin, {...asker, isFree, clusterId: isFree ? '' : clusterId})
    if ('peers' in found && !(await this.#passes(host.upgrade.checkSeed(found)))) return null
    this.#soughtAt = performance.now()
    const isSought = cluster?.isAdmitted === false && cluster === host.seeker().cluster
    const located = (peer: PeerAddress): PeerAddress => reported.find(({id}) => id === peer.id) ?? peer
    if ('problems' in found) {
      if (isSought && reported.length > 0) host.dial(this.#knownPeers.map(located))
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

  /** Resolves to false if the check of the feature level has failed, which stops a node that is not admitted. */
  async #passes(check: Promise<void>): Promise<boolean> {
    try {
      await check
      return true
    } catch (error) {
      if (this.#host.seeker().cluster?.isAdmitted === false) this.#host.castOut(error as KvError)
      return false
    }
  }

  get #knownPeers(): readonly PeerAddress[] {
    const {stored, peers} = this.#host.seeker()
    return peers.length === 0 ? stored.facts.peers : peers
  }
}
