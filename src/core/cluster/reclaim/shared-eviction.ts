/**
 * Evicts the coldest keys that a node holds, wherever their master is. A node cannot choose among its replicas' keys by
 * itself: replicas see no reads, and only a master may delete. So a nearly full node works in rounds with the masters
 * of its replicas, its *helpers*:
 *
 *   full node                                               helper
 *   divides the bytes by the offers (quotas.ts)
 *   evicts its own part                     -- EVICT -->    evicts from the buckets that the full node replicates
 *   applies the deletes                     <-- RECORDS --
 *   the round ends                          <-- EVICTED --  with a new offer
 *
 * Rounds begin a little below the limit, so writes rarely meet it. Those that do are parked until the round ends. If no
 * helper has anything to evict, the node evicts its own keys or refuses writes, like a node without replicas.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {MESSAGE_EVICT, MESSAGE_EVICTED} from '../peer/message.ts'
import {decodeEvict, decodeEvicted, encodeEvicted, type Evict} from './eviction-messages.ts'
import {Helper} from './helper.ts'
import {divide} from './quotas.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Link} from '../peer/link.ts'
import type {Candidates} from './candidates.ts'
import type {Eviction, Helpers} from './eviction.ts'
import type {Client, ParkedWork} from '../clients.ts'

/** Rounds begin this share of the limit below it, but at most MARGIN_BYTES_MAX below. */
const MARGIN_SHARE = 0.01
const MARGIN_BYTES_MAX = 4 * 1024 * 1024
/** A round frees up to this much more than necessary, so that not every write starts a new round. */
const EXTRA_BYTES_MAX = 32 * 1024
/** A longer gap between two turns was a stall of this node, and does not count against a helper. */
const TURN_GAP_MS_MAX = 50
const RETRY_MS = 5

export interface SharedEvictionHost {
  map(): ClusterMap
  selfIndex(): number
  /** Monotonic ms. */
  now(): number
  linkOf(index: number): Link | null
  requestWork(): void
}

export interface SharedEvictionEngine {
  readonly effects: Effects
  readonly eviction: Eviction
  readonly parking: ParkedWork
}

export class SharedEviction implements Helpers {
  readonly #engine: SharedEvictionEngine
  readonly #host: SharedEvictionHost
  #helpersByLink = new Map<Link, Helper>()
  #helperList: readonly Helper[] = []
  /** The revision of the cluster map from which the list of helpers was built. */
  #revision = -1
  #flushedAt = 0
  #isRoundDue = false
  #isInRound = false
  #hasParked = false
  #freedBytes = 0
  /**
   * `#creditBytes` is how much writes may still add above the limit without waiting. `#usedBytes` is the memory in use
   * at the last write.
   */
  #creditBytes = 0
  #usedBytes = 0
  /**
   * This node's state as a helper, by peer: the candidates in the buckets that the peer replicates, its pending
   * request, and the unsent answer.
   */
  readonly #candidates = new WeakMap<Link, Candidates>()
  readonly #requests = new Map<Link, Evict & {readonly index: number}>()
  readonly #answers = new Map<Link, Buffer>()
  #retryAt = Number.NEGATIVE_INFINITY

  constructor(engine: SharedEvictionEngine, host: SharedEvictionHost) {
    this.#engine = engine
    this.#host = host
    engine.eviction.helpers = this
    // A node that rejoins gets a new cluster core, so wake the writes that still wait for a round of the old one.
    engine.parking.wakePaused()
  }

  get canHelp(): boolean {
    const now = this.#host.now()
    return this.#excessBytes > 0 && this.#helpers.some((helper) => helper.canHelp(now))
  }

  get hasKeys(): boolean {
    return this.#excessBytes > 0 && this.#helpers.some(({hasKeys}) => hasKeys)
  }

  get isLate(): boolean {
    const now = this.#host.now()
    return this.#excessBytes > 0 && this.#helpers.some((helper) => helper.isLate(now))
  }

  /**
   * Parks a write until the round ends, unless credit is left. After a round, writes may use half of what it freed. So
   * they continue while a lowered limit is being reached, and memory use still falls.
   */
  parks(session: Client): boolean {
    const {usedBytes} = this.#engine.effects.keyspace.memory
    this.#creditBytes -= Math.max(0, usedBytes - this.#usedBytes)
    this.#usedBytes = usedBytes
    if (this.#creditBytes > 0) return false
    this.#engine.parking.waitForUnpause(session)
    this.#hasParked = true
    this.#host.requestWork()
    return true
  }

  /** Handles an EVICT or EVICTED message from the member at `index`. */
  receive(link: Link, index: number, type: number, body: Buffer): void {
    if (type === MESSAGE_EVICT) {
      const request = decodeEvict(body)
      if (request) this.#requests.set(link, {...request, index})
      return
    }
    const answer = decodeEvicted(body)
    if (!answer) return
    this.#helpersByLink.get(link)?.answered(answer, this.#host.now())
    this.#freedBytes += answer.freedBytes
  }

  /**
   * Called at the end of each turn, after the links have the turn's records. It evicts nothing, because a client's
   * requests may be only partly executed.
   */
  flush(now: number): void {
    const gapMs = Math.min(now - this.#flushedAt, TURN_GAP_MS_MAX)
    this.#flushedAt = now
    if (this.#answers.size > 0) this.#sendAnswers()
    if (this.#canAnswer) this.#host.requestWork()
    const isFull = this.#excessBytes > 0
    if (!isFull && !this.#isInRound && !this.#hasParked) return
    const helpers = this.#helpers
    for (const helper of helpers) {
      helper.wait(gapMs, now)
      if (isFull) helper.renew(now)
    }
    if (helpers.some(({isAwaited}) => isAwaited)) return
    this.#isRoundDue = isFull && helpers.some(({hasKeys}) => hasKeys)
    if (this.#isInRound || !this.#isRoundDue) this.#endRound()
    if (this.#isRoundDue) this.#host.requestWork()
  }

  work(): void {
    if (this.#canAnswer) this.#help()
    if (this.#isRoundDue) this.#beginRound()
  }

  // ---- as a full node

  /** The bytes in use above the mark at which rounds begin. 0 if eviction is off or paused. */
  get #excessBytes(): number {
    const {eviction} = this.#engine
    if (eviction.maxBytes === 0 || !eviction.rules.evictsAny || eviction.isPaused) return 0
    return eviction.excessBytes + eviction.keptFreeBytes + this.#marginBytes
  }

  get #marginBytes(): number {
    return Math.min(this.#engine.eviction.maxBytes * MARGIN_SHARE, MARGIN_BYTES_MAX)
  }

  get #helpers(): readonly Helper[] {
    const map = this.#host.map()
    if (map.revision === this.#revision) return this.#helperList
    const self = this.#host.selfIndex()
    const indexes = new Set<number>()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (holds(map, self, bucket)) indexes.add(map.master[bucket]!)
    if (self === NO_NODE) indexes.clear()
    const links = [...indexes].flatMap((index) => this.#host.linkOf(index) ?? [])
    this.#helpersByLink = new Map(links.map((link) => [link, this.#helpersByLink.get(link) ?? new Helper(link)]))
    this.#helperList = [...this.#helpersByLink.values()]
    this.#revision = map.revision
    return this.#helperList
  }

  #beginRound(): void {
    const {eviction, effects} = this.#engine
    const {keyspace} = effects
    const helpers = this.#helpers.filter(({hasKeys}) => hasKeys)
    this.#isRoundDue = false
    if (this.#excessBytes <= 0 || helpers.length === 0) return
    // The deletes of the last round may not have freed their memory yet.
    if (keyspace.hasGarbage || keyspace.unfinished.size > 0 || eviction.spare()) return
    const own = eviction.offer(eviction.own)
    const offers = [...helpers.map(({offer}) => offer), ...(own.ranks.length > 0 ? [own] : [])]
    const bytes = this.#excessBytes + Math.min(this.#marginBytes, EXTRA_BYTES_MAX)
    const keys = (bytes * (keyspace.keyCount + 1)) / keyspace.memory.usedBytes
    this.#isInRound = true
    for (const [i, quota] of divide(offers, bytes, keys, eviction.random).entries()) {
      if (i === helpers.length) this.#freedBytes += eviction.evict(eviction.own, quota)
      else if (quota.samples > 0) helpers[i]!.ask(quota)
    }
  }

  #endRound(): void {
    if (this.#hasParked) this.#engine.parking.wakePaused()
    this.#isInRound = this.#hasParked = false
    if (this.#freedBytes > 0) {
      this.#creditBytes = this.#freedBytes / 2
      this.#usedBytes = Number.POSITIVE_INFINITY
    }
    this.#freedBytes = 0
  }

  // ---- as a helper

  get #canAnswer(): boolean {
    return this.#requests.size > 0 && !this.#engine.eviction.isPaused && this.#host.now() >= this.#retryAt
  }

  #help(): void {
    const {eviction} = this.#engine
    for (const [link, request] of this.#requests) {
      const {index, serial} = request
      const candidates =
        this.#candidates.get(link) ?? eviction.candidatesIn((bucket) => holds(this.#host.map(), index, bucket))
      this.#candidates.set(link, candidates)
      const freedBytes = link.isClosed || link.isBroken ? 0 : eviction.evict(candidates, request)
      const offer = eviction.offer(candidates)
      // Retry instead of sending an empty offer. The peer would evict its own hot keys, although the cold keys here are
      // blocked only for a moment.
      if (freedBytes === 0 && offer.ranks.length === 0 && candidates.isHindered) {
        this.#retryAt = this.#host.now() + RETRY_MS
        continue
      }
      this.#requests.delete(link)
      this.#answers.set(link, encodeEvicted({...offer, serial, freedBytes}))
    }
  }

  /**
   * Sends the answers behind any side queue that is sending, where the deletes may wait behind a large group. If an
   * answer overtook its deletes, the peer would ask for the same bytes again.
   */
  #sendAnswers(): void {
    for (const [link, answer] of this.#answers) {
      const [bucket = -1] = link.sideQueues.sending
      link.appendFor(bucket, MESSAGE_EVICTED, answer)
    }
    this.#answers.clear()
  }
}

/** True if the member at `index` has a copy of the bucket, or is getting one. */
function holds(map: ClusterMap, index: number, bucket: number): boolean {
  return map.isInSync(bucket, index) || map.syncing[bucket] === index
}
