/**
 * A master's part in keeping an undo from reviving a key that was deleted after the flush.
 *
 * A DEL finds no key after a flush, so it would leave no trace in the data log. In buckets whose flush can be undone,
 * it is therefore recorded all the same. And while an undo runs, its connection has a watch (deletion-watch.ts).
 */
import {tagBucket} from '../../../base/database-tag.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {parsePosition} from '../../../record/log-position.ts'
import {DeletionWatch} from './deletion-watch.ts'
import type {WatchedBuckets} from '../../../protocol/undo.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Session} from '../session/session.ts'

export const WATCHES_MAX = 4

interface UndosEngine {
  readonly cluster: Cluster | null
  readonly effects: Effects
  readonly roles: Roles
}

export class Undos {
  /** True if the cluster has a data-log node, even one that is down. */
  hasLog = false
  readonly #engine: UndosEngine
  /** 1 for each bucket in which a flush may have deleted keys while the cluster had a data log. */
  readonly #isFlushed = new Uint8Array(BUCKET_COUNT)
  readonly #watches = new Map<Session, DeletionWatch>()
  /** The last event of the history that has been looked at. */
  #eventId = 0
  /** The bucket that the spread database had while it was ordinary, or -1. */
  #spreadFrom = -1

  constructor(engine: UndosEngine) {
    this.#engine = engine
  }

  /** True if the attempt to delete a missing key of this bucket must be recorded. */
  recordsMisses(bucket: number): boolean {
    if (!this.hasLog) return false
    return this.#isFlushed[bucket] === 1 || (this.#spreadFrom >= 0 && this.#isFlushed[this.#spreadFrom] === 1)
  }

  /** Called when this node flushes the bucket, or with no argument all buckets. The event reaches the others later. */
  noteFlush(bucket?: number): void {
    if (!this.hasLog) return
    if (bucket === undefined) this.#isFlushed.fill(1)
    else this.#isFlushed[bucket] = 1
  }

  /** Called whenever the cluster map changes. */
  follow({members, history, catalog: {spread}}: ClusterMap): void {
    this.hasLog = members.some((member) => member?.log !== undefined)
    this.#spreadFrom = spread === null ? -1 : tagBucket(spread.tag)
    if (history.lastId === this.#eventId) return
    for (const {kind, position = '', isLogged} of history.after(history.lastId < this.#eventId ? 0 : this.#eventId)) {
      if (kind !== 'flush' || (isLogged === false && !this.hasLog)) continue
      const bucket = parsePosition(position)?.bucket
      if (bucket === undefined) this.#isFlushed.fill(1)
      else this.#isFlushed[bucket] = 1
    }
    this.#eventId = history.lastId
  }

  /** Watches those of the buckets that this node serves. Returns null if there are too many undos. Needs a cluster. */
  watch(session: Session, id: string, buckets: readonly number[]): WatchedBuckets | null {
    const {cluster, effects, roles} = this.#engine
    const {sets, master} = cluster!
    this.forget(session)
    if (this.#watches.size === WATCHES_MAX) return null
    const served = buckets.filter((bucket) => roles.isServing(bucket))
    const watch = new DeletionWatch(id, new Map(served.map((bucket) => [bucket, effects.epoch[bucket]!])))
    this.#watches.set(session, watch)
    sets.taps.add(watch.tap)
    master.peersChanged()
    return served.map((bucket) => [bucket, effects.epoch[bucket]!, effects.settledSeq(bucket)])
  }

  /** The watch with this id, if it has seen all of the bucket's changes up to now. */
  watchOf(id: string, bucket: number): DeletionWatch | null {
    const {cluster, effects} = this.#engine
    const watch = this.#watches.values().find((one) => one.id === id)
    if (watch === undefined) return null
    cluster!.sets.flush()
    return watch.covers(bucket, effects.epoch[bucket]!) ? watch : null
  }

  forget(session: Session): void {
    const watch = this.#watches.get(session)
    if (watch === undefined) return
    const {cluster} = this.#engine
    this.#watches.delete(session)
    cluster?.sets.taps.delete(watch.tap)
    cluster?.master.peersChanged()
  }
}
