/** An operator's planned stops, with the code of `kv node stop --restart` and `kv cluster stop`. */
import {stopCluster} from '../../../../cli/cluster/stop.ts'
import {stopNode} from '../../../../cli/node/stop.ts'
import {KvError} from '../../../../errors.ts'
import {whyNotAway} from '../../budget.ts'
import {pause} from '../../deadline.ts'
import {CHAOS_STEP_TIMEOUT_MS} from '../../limits.ts'
import {drawTime, FAULT_MS_MAX, pick} from '../draws.ts'
import {claim, orderlyEnd, seconds} from '../process-faults.ts'
import {hasOnlyCopy, newestUntil, wasLeaving} from './kv-states.ts'
import type {FaultPlan} from '../fault-book.ts'
import type {KvCluster, KvFaultTools} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

/** The signals to all nodes arrive within this time. */
const SIGNALS_MS = 800
/** Between two starts after a stop of all nodes. It is long enough for a node to tell others that it waits. */
const STARTS_APART_MS = 3_000
const VOTERS_MIN = 3

export async function planRestart(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const free = cluster.dataPlaces.filter(({state, isBusy}) => state === 'up' && !isBusy)
  const place = pick(prng, free)
  const facts = await cluster.facts()
  if (!place || !facts || cluster.fsync === 'no' || whyNotAway(facts, [place.name]) !== null) return null
  const downMs = drawTime(prng, 0, FAULT_MS_MAX)
  return claim(place, {
    places: [place.name],
    note: `kv node stop --restart, ${seconds(downMs)} down`,
    begin: () => place.expectEnd(true),
    finish: async (wait) => {
      const {address, access} = place
      try {
        await stopNode({
          address,
          access,
          isRestart: true,
          isForced: false,
          timeoutMs: CHAOS_STEP_TIMEOUT_MS,
          onWait() {},
        })
      } catch (error) {
        if (error instanceof KvError && error.code === 'E_REFUSED') {
          place.expectEnd(false)
          return tools.event(`the restart of ${place.name} is refused: ${error.message}`)
        }
        // A second request would force the stop.
        if (!(error instanceof KvError && error.code === 'E_TIMEOUT')) place.signalStop()
      }
      await orderlyEnd(tools, place)
      await wait(downMs)
      await cluster.start(place)
    },
  })
}

/**
 * No other fault may be active. An overloaded machine can still cost a node its copies just before the stop, so the
 * last cluster map decides whether a disk may be lost.
 */
export async function planStopAll(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng, replicas} = tools
  const facts = cluster.isCalm && cluster.fsync !== 'no' ? await cluster.facts() : null
  if (!facts || facts.hasLeftovers || facts.copySets.some((copies) => copies.length <= replicas)) return null
  const isBySignal = prng.below(2) === 0
  const places = (isBySignal ? cluster.dataPlaces : cluster.places).filter(({state}) => state === 'up')
  const data = places.filter(({role}) => role === 'data')
  const lost = replicas > 0 && facts.voters.length >= VOTERS_MIN ? pick(prng, data) : undefined
  const delays = places.map(() => prng.below(SIGNALS_MS))
  const how = isBySignal ? 'SIGTERM to all data nodes' : 'kv cluster stop'
  const stop = async (): Promise<void> => {
    if (isBySignal) await Promise.all(places.map((place, i) => pause(delays[i]!).then(() => place.beginStop())))
    else await stopByCommand(cluster, places)
    await Promise.all(places.map((place) => orderlyEnd(tools, place)))
  }
  return {
    isAlone: true,
    places: places.map(({name}) => name),
    note: `${how}; ${lost ? `the disk of ${lost.name} is lost; ` : ''}nodes restart one by one`,
    begin: () => places.forEach((place) => (place.isBusy = true)),
    finish: async (wait) => {
      try {
        const last = await newestUntil(stop(), data)
        const keepsDisk =
          lost !== undefined && (last === null || hasOnlyCopy(last, lost.nodeId) || wasLeaving(last, lost.nodeId))
        if (keepsDisk)
          tools.event(`${lost.name} keeps its disk, because it may have the only copy of a bucket, or the only vote`)
        await startInTurn(tools, places, keepsDisk ? undefined : lost, wait)
      } finally {
        for (const place of places) place.isBusy = false
      }
    },
  }
}

export async function stopByCommand(cluster: KvCluster, places: readonly KvPlace[]): Promise<void> {
  const state = await cluster.stateAt(places[0]!)
  for (const place of places) place.expectEnd(true)
  await stopCluster(state, places[0]!.access, CHAOS_STEP_TIMEOUT_MS).catch((error: unknown) => {
    for (const place of places) place.expectEnd(false)
    throw error
  })
}

/** The node without a disk starts first, with `--bootstrap-expect`. It must wait for the others. */
async function startInTurn(
  {cluster}: KvFaultTools,
  places: readonly KvPlace[],
  lost: KvPlace | undefined,
  wait: (ms: number) => Promise<void>,
): Promise<void> {
  const lostId = lost?.nodeId
  lost?.wipe()
  if (lost) lost.expects = places.filter(({role}) => role === 'data').length
  const others = places.filter((place) => place !== lost)
  const addresses = others.filter(({role}) => role === 'data').map(({address}) => address)
  const starts = others.map((place, i) => wait(Math.min(i, 1) * STARTS_APART_MS).then(() => cluster.start(place)))
  const ends = await Promise.allSettled([...starts, lost?.start(() => addresses)])
  if (lost) lost.expects = null
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  if (lost) await cluster.replace(lost, lostId!)
}
