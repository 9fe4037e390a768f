/** The engine's part for search: the indexes, and what the commands keep between requests. */
import {Indexes} from '../../storage/search/indexes.ts'
import {Cursors} from './cursors.ts'
import {Shares} from './shares.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'
import type {Eviction} from '../../cluster/reclaim/eviction.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Effects} from '../../storage/changes/effects.ts'

const TIMEOUT_MS_DEFAULT = 500
/** A first scan may pass the memory limit by this share. */
const BUILD_EXCESS = 0.1
/** A restarted node gets more, because its replicas may have taken it above the limit before. */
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
  /** Each running query is told of the buckets that this node stops serving. */
  readonly lossListeners = new Set<(bucket: number) => void>()
  /** The setting `search-timeout`. */
  timeoutMs = TIMEOUT_MS_DEFAULT
  /** The flushes whose indexes are not gone from all nodes yet. */
  pendingDrops = 0
  /** The injected bugs `search-ungated` and `search-asks-once`. */
  isUngated = false
  asksOnce = false
  readonly #calls: PeerCalls
  /** By a peer's incarnation: its last answer, and the tick until which that holds. */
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

  /** The present indexes were there before this process joined its cluster. */
  noteStarting(): void {
    for (const upkeep of this.indexes.all) upkeep.isRebuild = true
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

  /** No index is in its first scan, or has many unlinked vectors. */
  get isReady(): boolean {
    return this.indexes.all.every(({isBuilt, index}) => isBuilt && index.unlinkedCount <= UNLINKED_MAX)
  }

  /** False while searches would be worse off at this peer than here. Asks the peer if that is not known. */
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
