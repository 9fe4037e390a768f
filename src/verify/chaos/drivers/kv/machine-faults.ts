/**
 * Faults of a node's machine that kill no process and break no link: a suspend, a busy thread, a full disk
 * (preload.ts).
 */
import {LEASE_MS_MAX} from '../../../../constants.ts'
import {whyNotAway} from '../../budget.ts'
import {pause} from '../../deadline.ts'
import {drawTime, FAULT_MS_MAX, FAULT_MS_MIN, linksBetween, pick} from '../draws.ts'
import {planMove} from './moves.ts'
import {withOutsiders} from '../network-faults.ts'
import {claim, seconds} from '../process-faults.ts'
import type {FaultTools} from '../cluster.ts'
import type {FaultPlan} from '../fault-book.ts'
import type {KvCluster, KvFaultTools} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

/** Long enough for other nodes to take over, and to accept writes that the sleeping node does not have. */
const SLEEP_MS_MIN = 2 * LEASE_MS_MAX
const SLEEP_MS_MAX = 6 * LEASE_MS_MAX
/**
 * After a node wakes, its peers' traffic stays held for up to this long, as if it waited for a TCP retransmission. So
 * clients may reach the node first.
 */
const UNHEARD_MS_MAX = LEASE_MS_MAX

const BUSY_MS_MIN = 1_000
const BUSY_MS_MAX = 5_000
/** One time in so many, the node is busy for longer than the 10 s that its cluster waits. */
const TOO_BUSY_ONE_IN = 8
const TOO_BUSY_MS = 12_000

/** Draws a data node that has no fault, and without which the others keep a majority. */
async function drawAway({cluster, prng}: FaultTools<KvCluster>): Promise<KvPlace | null> {
  const place = pick(
    prng,
    cluster.dataPlaces.filter(({state, isBusy}) => state === 'up' && !isBusy),
  )
  const facts = await cluster.facts()
  return place && facts && whyNotAway(facts, [place.name]) === null ? place : null
}

export async function planSleep(tools: FaultTools<KvCluster>): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const place = await drawAway(tools)
  if (!place) return null
  const ms = drawTime(prng, SLEEP_MS_MIN, SLEEP_MS_MAX)
  const unheardMs = prng.below(UNHEARD_MS_MAX)
  const others = cluster.places.map(({name}) => name).filter((name) => name !== place.name)
  let hear = (): void => undefined
  return claim(place, {
    places: [place.name],
    note: `its machine sleeps for ${seconds(ms)}; its links return ${unheardMs} ms after it wakes`,
    begin: () => {
      hear = cluster.disturb({kind: 'late'}, linksBetween([place.name], withOutsiders(cluster, others)))
      place.sleep()
    },
    finish: async (wait) => {
      await wait(ms)
      place.resume()
      await pause(unheardMs)
      hear()
    },
  })
}

export async function planBusy(tools: FaultTools<KvCluster>): Promise<FaultPlan | null> {
  const {prng} = tools
  const place = await drawAway(tools)
  if (!place) return null
  const ms = prng.below(TOO_BUSY_ONE_IN) === 0 ? TOO_BUSY_MS : drawTime(prng, BUSY_MS_MIN, BUSY_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `its thread is busy for ${seconds(ms)}`,
    begin: () => place.occupy(),
    finish: async (wait) => {
      await wait(ms)
      place.resume()
    },
  })
}

/** Also moves some buckets, so that the node has new Raft entries to write while its disk is full. */
export async function planDiskFull(tools: KvFaultTools): Promise<FaultPlan | null> {
  const place = await drawAway(tools)
  const news = await planMove(tools)
  if (!place || !news) return null
  const ms = drawTime(tools.prng, FAULT_MS_MIN, FAULT_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `its disk is full for ${seconds(ms)}`,
    begin: () => void (place.isDiskFull = true),
    finish: async (wait) => {
      const moving = news.finish(wait)
      // Awaited below.
      moving.catch(() => undefined)
      await wait(ms)
      place.isDiskFull = false
      await moving
    },
  })
}
