/**
 * One run of the load generator. It finds the masters, loads the keys that the reads will ask for, and then measures.
 * Each lane talks to one master and uses only its keys, so no request is redirected. While buckets move, a cluster
 * client follows the redirected requests, and its map tells the lanes where to go.
 */
import type {Address} from '../../base/address.ts'
import {Router} from '../../client/routing/router.ts'
import {KvError} from '../../errors.ts'
import {drive, type DriveOptions, type DriveOutcome} from './drive.ts'
import {Lane, type Follow} from './lane.ts'
import {loadsFor, type OperationName, type Share} from './mix.ts'
import {bytesOfRun, deleteKeys, prefixForAllMasters, requireRoom} from './own-keys.ts'
import {Placement} from './placement.ts'
import {LoadSource, makeValue, MixSource, requestArgs, type KeySpace, type RequestSource} from './requests.ts'
import {Stats} from './stats.ts'
import type {Access} from '../../client/connection/access.ts'

/** The most requests in flight on one lane: while loading, and at a fixed rate when the server falls behind. */
const LOAD_PIPELINE = 64
const OPEN_LOOP_IN_FLIGHT_MAX = 65_536

export interface BenchPlan {
  /** Nodes of one cluster. The first that answers is used. */
  readonly nodes: readonly Address[]
  readonly access: Access
  readonly db?: number | undefined
  readonly mix: readonly Share[]
  readonly clients: number
  readonly pipeline: number
  readonly valueBytes: number
  readonly space: KeySpace
  readonly requests: number
  readonly durationMs: number
  readonly ratePerSecond: number | undefined
  /** First write the keys that the mix reads. */
  readonly isLoading: boolean
  /** The run's prefix is its own, and its keys are deleted afterwards. */
  readonly isTemporary?: boolean
  /** Refuse a run whose keys would not fit below the server's memory limit. */
  readonly checksRoom?: boolean
}

export interface BenchProgress {
  readonly phase: 'load' | 'run'
  readonly elapsedMs: number
  readonly stats: Stats
  /** Requests that the phase will send, if that is known. */
  readonly total: number
}

export interface BenchWatch {
  /** Ends the run early; what was measured so far counts. */
  readonly signal: AbortSignal
  readonly onProgress: (progress: BenchProgress) => void
  /** The temporary keys could not be deleted. */
  readonly onKeysLeft?: (prefix: string, error: Error) => void
}

export interface BenchOutcome extends DriveOutcome {
  readonly stats: Stats
  readonly masters: number
  readonly clients: number
}

/** The state that the load phase and the run phase share. */
interface Bench {
  readonly plan: BenchPlan
  readonly watch: BenchWatch
  readonly client: Router
  readonly clients: number
  readonly value: Buffer
}

/** Errors: those of `Router.connect`, E_REFUSED, and E_CLOSED_MAYBE or E_TIMEOUT while loading. */
export async function runBench(asked: BenchPlan, watch: BenchWatch): Promise<BenchOutcome> {
  const client = await Router.connect(asked.nodes, {...asked.access, db: asked.db})
  const prefix = asked.isTemporary ? prefixForAllMasters(client.map, asked) : asked.space.prefix
  const plan = {...asked, space: {...asked.space, prefix}}
  let hasWritten = false
  try {
    const masters = client.map.masters.length
    if (masters === 0) throw new KvError('E_CONNECT', 'No node serves any bucket.')
    if (plan.checksRoom) await requireRoom(client, plan)
    hasWritten = bytesOfRun(plan) > 0
    const clients = Math.max(plan.clients, masters)
    const bench: Bench = {plan, watch, client, clients, value: makeValue(plan.valueBytes)}
    const {script} = plan.space
    // Each master of a Redis cluster has its own scripts.
    if (script)
      for (const master of client.map.masters)
        await (await client.connectionTo(master)).call(['SCRIPT', 'LOAD', script.source])
    for (const name of plan.isLoading ? loadsFor(plan.mix) : []) await load(bench, name)
    const stats = new Stats(plan.mix.length)
    const outcome = await measure(bench, stats)
    return {...outcome, stats, masters: client.map.servingIndexes().size, clients}
  } finally {
    if (plan.isTemporary && hasWritten)
      await deleteKeys(client, prefix).catch((error: unknown) => watch.onKeysLeft?.(prefix, error as Error))
    await client.close()
  }
}

async function load(bench: Bench, name: OperationName): Promise<void> {
  const {plan, watch, client, clients} = bench
  const placement = new Placement(client.map, plan.space, [name], clients)
  const sources = Array.from({length: clients}, (_, lane) => {
    const [elements] = placement.choiceOf(lane)
    return new LoadSource(name, plan.space, bench.value, {elements, ...placement.partOf(lane)})
  })
  const stats = new Stats(1)
  const outcome = await drive({
    ...lanesOf(bench, {names: [name], placement, sources, stats, inFlightMax: LOAD_PIPELINE}),
    pipeline: LOAD_PIPELINE,
    requests: Infinity,
    durationMs: Infinity,
    ratePerSecond: undefined,
    replies: () => stats.replies,
    isLossFatal: true,
    signal: watch.signal,
    onTick: (elapsedMs) => {
      placement.update(client.map)
      watch.onProgress({phase: 'load', elapsedMs, stats, total: plan.space.size})
    },
  })
  if (outcome.isHung) throw new KvError('E_TIMEOUT', 'The node stopped answering while the keys were loaded.')
  if (stats.firstError !== undefined) {
    throw new KvError('E_REPLY', `The keys could not be loaded: ${stats.firstError}.`)
  }
}

function measure(bench: Bench, stats: Stats): Promise<DriveOutcome> {
  const {plan, watch, client, clients, value} = bench
  const names = plan.mix.map(({name}) => name)
  const placement = new Placement(client.map, plan.space, names, clients)
  const sources = Array.from(
    {length: clients},
    (_, lane) => new MixSource(plan.mix, plan.space, value, placement.choiceOf(lane)),
  )
  const inFlightMax = plan.ratePerSecond === undefined ? plan.pipeline : OPEN_LOOP_IN_FLIGHT_MAX
  return drive({
    ...lanesOf(bench, {names, placement, sources, stats, inFlightMax}),
    pipeline: plan.pipeline,
    requests: plan.requests,
    durationMs: plan.durationMs,
    ratePerSecond: plan.ratePerSecond,
    replies: () => stats.replies,
    isLossFatal: false,
    signal: watch.signal,
    onTick: (elapsedMs) => {
      if (placement.update(client.map)) {
        for (const [lane, source] of sources.entries()) source.choice = placement.choiceOf(lane)
      }
      watch.onProgress({phase: 'run', elapsedMs, stats, total: plan.requests})
    },
  })
}

interface Lanes {
  readonly names: readonly OperationName[]
  readonly placement: Placement
  readonly sources: readonly RequestSource[]
  readonly stats: Stats
  readonly inFlightMax: number
}

/** How one phase opens its lanes, at first and again. */
function lanesOf(
  {plan, client, clients, value}: Bench,
  {names, placement, sources, stats, inFlightMax}: Lanes,
): Pick<DriveOptions, 'laneCount' | 'openLane' | 'homeOf'> {
  const follow: Follow = (operation, element) => {
    const {key, args} = requestArgs(plan.space, names[operation]!, element, value)
    return client.send(args, key)
  }
  const homeOf = (lane: number): Address => placement.homeOf(lane)
  return {
    laneCount: clients,
    homeOf,
    openLane: async (lane) => {
      const address = homeOf(lane)
      try {
        const {access, db} = plan
        return await Lane.open({address, access, db, source: sources[lane]!, stats, inFlightMax, follow})
      } catch (error) {
        // Another node may have taken over from this one.
        client.refreshSoon()
        throw error
      }
    },
  }
}
