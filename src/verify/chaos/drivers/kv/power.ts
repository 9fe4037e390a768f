/**
 * A power cut: several or all nodes are killed at once, lose what they had not synced (power-loss.ts), and restart. The
 * budget of copies is not consulted, because the disks have the data. But no other fault may be active meanwhile, and a
 * copy that is still being made would not count.
 *
 *   always     clients work to the last moment, and nothing that was acknowledged may be missing
 *   everysec   a bucket that loses all its copies may lose its last second. So clients pause for that long first, and
 *              then nothing may be missing
 */
import {formatBytes} from '../../../../tools/text/units.ts'
import {LOG_LAZY_SYNC_MS} from '../../../../constants.ts'
import {pause} from '../../deadline.ts'
import {drawSome, drawTime} from '../draws.ts'
import {KILLED_MS_MAX, KILLED_MS_MIN, seconds} from '../process-faults.ts'
import type {Prng} from '../../../../base/prng.ts'
import type {FaultPlan} from '../fault-book.ts'
import type {KvCluster, KvFaultTools} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

/** One in this many power cuts hits all data nodes. */
const ALL_ONE_IN = 2
/** One in this many power cuts loses all unsynced data on every disk. The others lose a random part. */
const NOTHING_LEFT_ONE_IN = 2
/** How long clients pause before the cut: the sync interval, plus time for the sync itself on a busy machine. */
const REST_MS = 2 * LOG_LAZY_SYNC_MS

export async function planPower(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const free = cluster.dataPlaces.filter(({state, isBusy}) => state === 'up' && !isBusy)
  if (!cluster.isCalm || free.length < 2) return null
  const facts = await cluster.facts()
  if (!facts || facts.hasLeftovers || facts.copySets.some((copies) => copies.length === 0)) return null
  const isForAll = prng.below(ALL_ONE_IN) === 0
  const places = isForAll ? free : drawSome(prng, free, 2 + prng.below(free.length - 1))
  const downMs = drawTime(prng, KILLED_MS_MIN, KILLED_MS_MAX)
  const damage = prng.fork()
  const names = places.map(({name}) => name)
  const takesAllCopies = facts.copySets.some((copies) => copies.every((name) => names.includes(name)))
  const who = isForAll ? 'all data nodes' : names.join(', ')
  return {
    isAlone: true,
    places: names,
    note: `power cut of ${who}: unsynced writes may be lost; started again after ${seconds(downMs)}`,
    begin: async () => {
      for (const place of places) place.isBusy = true
      const unsynced = await cutPower(cluster, places, damage, takesAllCopies)
      tools.event(`power cut with ${formatBytes(unsynced)} not synced`)
    },
    finish: async (wait) => {
      await wait(downMs)
      try {
        await Promise.all(places.map((place) => cluster.start(place)))
      } finally {
        for (const place of places) place.isBusy = false
      }
    },
  }
}

/**
 * Kills the processes and damages their unsynced data. Resolves to the number of unsynced bytes. `takesAllCopies` means
 * that some bucket loses all its copies, so clients pause first unless fsync is `always`. Errors: those of the disk.
 */
export async function cutPower(
  cluster: KvCluster,
  places: readonly KvPlace[],
  prng: Prng,
  takesAllCopies: boolean,
): Promise<number> {
  cluster.isResting = takesAllCopies && cluster.fsync !== 'always'
  try {
    if (cluster.isResting) await pause(REST_MS)
    await Promise.all(places.map((place) => place.kill()))
  } finally {
    cluster.isResting = false
  }
  const chance = prng.below(NOTHING_LEFT_ONE_IN) === 0 ? null : prng
  return places.reduce((sum, place) => sum + place.losePower(chance), 0)
}
