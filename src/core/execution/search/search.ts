/** The engine's search state: the indexes, and the data that search commands keep between requests. */
import {Indexes} from '../../storage/search/indexes.ts'
import {JobPace} from '../waiting/job-pace.ts'
import {Cursors} from './cursors.ts'
import {Shares} from './shares.ts'
import {USUAL_DEFAULTS, type QueryDefaults} from '../../../search/match/query-request.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'
import type {Eviction} from '../../cluster/reclaim/eviction.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Effects} from '../../storage/changes/effects.ts'

const TIMEOUT_MS_DEFAULT = 500
/** An index's first scan may exceed the memory limit by this fraction. */
const BUILD_EXCESS = 0.1
/**
 * A rebuild after a restart may exceed the limit by more, because the node's replicas may have taken it above the limit
 * before.
 */
const REBUILD_EXCESS = 0.5
/** A node with more unlinked vectors than this answers too slowly to be given buckets. */
const UNLINKED_MAX = 50_000
const READINESS_TICKS = 5

interface SearchingNode {
  readonly effects: Effects
  readonly roles: Roles
  readonly eviction: Eviction
  readonly calls: PeerCalls
}

export const ASK_INDEX_READINESS: Procedure<{readonly engine: {readonly search: Search}}, null, boolean> = {
  name: 'index-readiness',
  isRepeatable: true,
  run: ({engine}, _, answer) => answer(engine.search.isReady),
}

export class Search {
  readonly indexes: Indexes
  readonly cursors: Cursors
  readonly shares: Shares
  /** The driver lets long searches rest while the node shares its core with other processes. */
  readonly pace = new JobPace()
  /** Running queries register here, and are called with each bucket that this node stops serving. */
  readonly lossListeners = new Set<(bucket: number) => void>()
  /** The setting `search-timeout`. */
  timeoutMs = TIMEOUT_MS_DEFAULT
  /** The settings `search-default-dialect` and `search-default-scorer`. */
  readonly defaults: QueryDefaults = {...USUAL_DEFAULTS}
  /** The number of flushes whose indexes are not yet dropped on all nodes. */
  pendingDrops = 0
  /** The injected bugs `search-ungated` and `search-asks-once`. */
  isUngated = false
  asksOnce = false
  readonly #calls: PeerCalls
  /** Each peer's last answer and the tick at which it expires, keyed by the peer's incarnation. */
  readonly #readiness = new Map<string, {isReady: boolean; until: number}>()
  #ticks = 0

  constructor({effects, roles, eviction, calls}: SearchingNode) {
    const hasRoom = (isRebuild: boolean): boolean =>
      eviction.maxBytes === 0 || eviction.excessBytes < (isRebuild ? REBUILD_EXCESS : BUILD_EXCESS) * eviction.maxBytes
    this.indexes = new Indexes(effects, hasRoom)
    this.cursors = new Cursors(effects)
    this.shares = new Shares(roles)
    this.#calls = calls
  }

  /** Marks the current indexes as rebuilds, because they existed before this process joined its cluster. */
  noteStarting(): void {
    for (const upkeep of this.indexes.all) {
      upkeep.isRebuild = true
      upkeep.isNew = false
    }
  }

  tick(): void {
    this.#ticks++
    this.indexes.tick()
    this.cursors.tick()
    for (const [peer, {until}] of this.#readiness) if (until < this.#ticks) this.#readiness.delete(peer)
  }

  roleChanged(bucket: number, isServed: boolean): void {
    this.shares.forgetRoles()
    if (!isServed) for (const listener of this.lossListeners) listener(bucket)
  }

  /** True if every index has finished its first scan, and none has too many unlinked vectors. */
  get isReady(): boolean {
    return this.indexes.all.every(({isBuilt, index}) => isBuilt && index.unlinkedCount <= UNLINKED_MAX)
  }

  /** False while the peer's indexes are not ready although this node's are. Asks the peer if its state is not known. */
  mayHandOver(peer: Member): boolean {
    if (this.indexes.all.length === 0) return true
    const known = this.#readiness.get(peer.incarnation)
    if (known) return known.isReady
    const asked = {isReady: !this.isReady, until: Infinity}
    this.#readiness.set(peer.incarnation, asked)
    this.#calls.call([peer], ASK_INDEX_READINESS, null, ({results}) => {
      asked.isReady ||= results[0] === true
      asked.until = this.#ticks + READINESS_TICKS
    })
    return asked.isReady
  }
}
