/**
 * Looks after the stale copies in a data dir. It keeps the note in the node's own log current (datalog/stale-note.ts).
 * It also deletes the logs that were set aside after a plain stop, `log.stale` and `log.stale-N`, once every bucket of
 * their cluster has all its copies again.
 */
import {readdir, rm} from 'node:fs/promises'
import {basename, dirname, join} from 'node:path'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {readStaleNote, writeStaleNote} from '../../datalog/stale-note.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {NodeLog} from '../log.ts'

const LOOK_MS = 1_000

export class StaleLogs {
  readonly #dir: string
  readonly #log: NodeLog
  /** The bucket ranges last written to the stale note, or null before the first write. */
  #noted: string | null = null
  #mayHaveAside = true
  #lookedAt = Number.NEGATIVE_INFINITY
  #work: Promise<void> = Promise.resolve()

  /** `dir` is the folder of the node's journal. */
  constructor(dir: string, log: NodeLog) {
    this.#dir = dir
    this.#log = log
  }

  tick(cluster: Cluster): void {
    if (cluster.isAdmitted && cluster.now - this.#lookedAt >= LOOK_MS) void this.update(cluster)
  }

  /** Errors: none; the next call tries again. */
  update(cluster: Cluster): Promise<void> {
    this.#lookedAt = cluster.now
    this.#work = this.#work
      .then(() => this.#update(cluster))
      .catch((error: unknown) => this.#log.warn({error: String(error)}, 'the list of stale copies was not updated'))
    return this.#work
  }

  async #update({map, bucketRoles, journal, isAdmitted, isGone, hasLease}: Cluster): Promise<void> {
    // Until it is admitted, the node does not know which of its loaded copies are stale.
    if (!journal?.isOn || journal.isBroken || !(isAdmitted || isGone)) return
    const buckets = bucketRoles.stale.onDisk
    const ranges = formatBuckets(buckets)
    if (ranges !== this.#noted) await writeStaleNote(this.#dir, {clusterId: map.clusterId, buckets})
    this.#noted = ranges
    if (!this.#mayHaveAside || !hasLease || map.master.some((_, bucket) => map.copyCount(bucket) <= map.replicas))
      return
    this.#mayHaveAside = false
    for (const name of await readdir(dirname(this.#dir))) {
      const path = join(dirname(this.#dir), name)
      if (name.replace(/-\d+$/, '') !== `${basename(this.#dir)}.stale`) continue
      if ((await readStaleNote(path))?.clusterId !== map.clusterId) continue
      await rm(path, {recursive: true, force: true})
      this.#log.info({dir: path}, 'all buckets have their copies again, so the stale ones were deleted')
    }
  }
}
