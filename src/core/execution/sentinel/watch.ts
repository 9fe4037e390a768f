/**
 * The sentinel of a node: it follows the cluster map, and tells subscribers what has changed.
 *
 * The sentinel port has channels of its own, so its clients never see an application's messages. On the standalone
 * port, where each node names itself as the master, the only event is +switch-master when a node is lost. It goes only
 * to clients that subscribed to that very channel: an application's pattern must not match it.
 */
import {NO_DATABASE} from '../command/database-indexes.ts'
import {PubSub} from '../pubsub/pubsub.ts'
import {NO_DEPLOYMENT, addressOf, deploymentOf, without} from './deployment.ts'
import {SWITCH_MASTER, eventsBetween, masterText, switchText} from './events.ts'
import {pauseClients, holdersOf, type SwitchingNode} from './planned-switch.ts'
import {SENTINEL_DEFAULTS, USUAL_NAME} from './sentinel-settings.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Host} from '../host.ts'
import type {Deployment} from './deployment.ts'

/**
 * A sentinel keeps answering for this long after its lease ends. No node has a lease during a Raft election, and that
 * must not turn clients away from all sentinels.
 */
export const DOWN_AFTER_MS = 3_000
/** Limits for the master names that clients of the standalone port have asked for. */
const ASKED_NAMES_MAX = 256
const ASKED_NAME_CHARS_MAX = 256

interface WatchedNode extends SwitchingNode {
  readonly pubsub: PubSub
}

export class SentinelWatch {
  settings = SENTINEL_DEFAULTS
  /** The subscriptions of the sentinel port. */
  readonly pubsub: PubSub
  readonly #node: WatchedNode
  readonly #host: Host
  readonly #askedNames = new Set<string>()
  #known: {readonly map: ClusterMap; readonly revision: number; readonly deployment: Deployment} | null = null
  /** The deployment that was last announced to subscribers. */
  #told = NO_DEPLOYMENT
  /**
   * Set once the master of deployment `of` was asked to hold its clients. `isReady` becomes true when that call ends.
   */
  #hold: {readonly of: Deployment; isReady: boolean} | null = null
  /**
   * `isServing` as last announced. Null until the node first serves, so that its start is not announced as the end of
   * an outage.
   */
  #wasServing: boolean | null = null

  constructor(node: WatchedNode, host: Host) {
    this.#node = node
    this.#host = host
    this.pubsub = new PubSub(host)
  }

  get names(): readonly string[] {
    return [...new Set([USUAL_NAME, ...this.settings.names])]
  }

  /**
   * True if this node is a member and has had contact with a majority in the last seconds, so that its cluster map is
   * current.
   */
  get isServing(): boolean {
    const {cluster} = this.#node
    return cluster !== null && cluster.isAdmitted && cluster.now < cluster.gate.leaseUntil + DOWN_AFTER_MS
  }

  get quorum(): number {
    return ((this.#node.cluster?.raft.config.voters.length ?? 1) >> 1) + 1
  }

  /** The deployment according to this node's cluster map, which may be stale. */
  get deployment(): Deployment {
    const map = this.#node.cluster?.map
    if (!map) return NO_DEPLOYMENT
    if (this.#known?.map !== map || this.#known.revision !== map.revision)
      this.#known = {map, revision: map.revision, deployment: deploymentOf(map)}
    return this.#known.deployment
  }

  /** The deployment that the sentinel port reports. During a planned switch it still has the old master. */
  get announced(): Deployment {
    return this.#awaitedHolders.length > 0 ? this.#told : this.deployment
  }

  get #awaitedHolders(): ReturnType<typeof holdersOf> {
    const {master: from, sentinels} = this.#told
    const {master: to} = this.deployment
    if (!from || !to || addressOf(from) === addressOf(to) || sentinels.length === 0) return []
    if (this.#hold?.of === this.#told && this.#hold.isReady) return []
    return holdersOf(this.#node.cluster!, from, this.pubsub.channels.size + this.pubsub.patterns.size > 0)
  }

  #prepareSwitch(): void {
    const holders = this.#awaitedHolders
    if (holders.length === 0 || this.#hold?.of === this.#told) return
    const hold = (this.#hold = {of: this.#told, isReady: false as boolean})
    pauseClients(this.#node, holders, () => {
      hold.isReady = true
      this.tick()
    })
  }

  /**
   * Remembers a master name that a client asked for. The standalone port accepts any name, and a client ignores events
   * that lack its own.
   */
  noteName(name: string): void {
    if (name.length > ASKED_NAME_CHARS_MAX) return
    const names = this.#askedNames
    names.delete(name)
    names.add(name)
    if (names.size > ASKED_NAMES_MAX) names.delete(names.values().next().value!)
  }

  /** Publishes what has changed since the last call. */
  tick(): void {
    const {cluster} = this.#node
    // Publish nothing before admission, because a starting node replays past states of the cluster map.
    if (!cluster?.self.standalonePort || !(cluster.isAdmitted || cluster.isGone)) return
    this.#prepareSwitch()
    const before = this.#told
    const after = this.announced
    if (before !== after && after.master !== null) {
      this.#told = after
      for (const name of this.names)
        for (const [channel, message] of eventsBetween(before, after, name, this.quorum))
          this.#publish(channel, message)
      this.#tellStandalone(before, after)
    }
    if (this.isServing) this.#wasServing ??= true
    if (this.#wasServing !== !this.isServing || after.master === null || cluster.isGone) return
    this.#wasServing = this.isServing
    for (const name of this.names) this.#publish(this.isServing ? '-sdown' : '+sdown', masterText(name, after.master))
  }

  #publish(channel: string, message: string): void {
    this.pubsub.publish(Buffer.from(channel), Buffer.from(message))
  }

  #tellStandalone(before: Deployment, after: Deployment): void {
    const subscribers = [...(this.#node.pubsub.channels.of(SWITCH_MASTER) ?? [])]
    const names = new Set([...this.names, ...this.#askedNames])
    const messages = without(before.servers, [...after.servers, after.master!]).flatMap((lost) =>
      [...names].map((name) => switchText(name, lost, after.master!)),
    )
    for (const session of subscribers.filter(({database}) => database !== NO_DATABASE)) {
      for (const message of messages) {
        this.#host.push(session, (out) => {
          out.push(3)
          for (const text of ['message', SWITCH_MASTER, message]) out.bulkString(text)
        })
      }
    }
  }
}
