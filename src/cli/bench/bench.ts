/**
 * One run of the load generator. It finds the masters, loads the keys that the reads will ask for, and then measures.
 * Each client talks to one master and uses only its keys, so no request is redirected. While buckets move, a router
 * follows the redirected requests, and its map tells the clients where to go.
 */
import type {Address} from '../../base/address.ts'
import {Router} from '../../client/routing/router.ts'
import {KvError} from '../../errors.ts'
import {drive, type DriveOptions, type DriveOutcome} from './drive.ts'
import {BenchClient, type Follow} from './bench-client.ts'
import {loadsFor, type OperationName, type Share} from './mix.ts'
import {bytesOfRun, deleteKeys, prefixForAllMasters, requireRoom} from './own-keys.ts'
import {Placement} from './placement.ts'
import {LoadSource, makeValue, MixSource, requestArgs, type KeySpace, type RequestSource} from './requests.ts'
import {Stats} from './stats.ts'
import type {Access} from '../../client/connection/access.ts'

/** The most requests in flight on one client: while loading, and at a fixed rate when the server falls behind. */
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
  readonly router: Router
  readonly clients: number
  readonly value: Buffer
}

/** Errors: those of `Router.connect`, E_REFUSED, and E_CLOSED_MAYBE or E_TIMEOUT while loading. */
export async function runBench(asked: BenchPlan, watch: BenchWatch): Promise<BenchOutcome> {
  const router = await Router.connect(asked.nodes, {...asked.access, db: asked.db})
  const prefix = asked.isTemporary ? prefixForAllMasters(router.map, asked) : asked.space.prefix
  const plan = {...asked, space: {...asked.space, prefix}}
  let hasWritten = false
  try {
    const masters = router.map.masters.length
    if (masters === 0) throw new KvError('E_CONNECT', 'No node serves any bucket.')
    if (plan.checksRoom) await requireRoom(router, plan)
    hasWritten = bytesOfRun(plan) > 0
    const clients = Math.max(plan.clients, masters)
    const bench: Bench = {plan, watch, router, clients, value: makeValue(plan.valueBytes)}
    const {script} = plan.space
    // Each master of a Redis cluster has its own scripts.
    if (script)
      for (const master of router.map.masters)
        await (await router.connectionTo(master)).call(['SCRIPT', 'LOAD', script.source])
    for (const name of plan.isLoading ? loadsFor(plan.mix) : []) await load(bench, name)
    const stats = new Stats(plan.mix.length)
    const outcome = await measure(bench, stats)
    return {...outcome, stats, masters: router.map.servingIndexes().size, clients}
  } finally {
    if (plan.isTemporary && hasWritten)
      await deleteKeys(router, prefix).catch((error: unknown) => watch.onKeysLeft?.(prefix, error as Error))
    await router.close()
  }
}

async function load(bench: Bench, name: OperationName): Promise<void> {
  const {plan, watch, router, clients} = bench
  const placement = new Placement(router.map, plan.space, [name], clients)
  const sources = Array.from({length: clients}, (_, client) => {
    const [elements] = placement.choiceOf(client)
    return new LoadSource(name, plan.space, bench.value, {elements, ...placement.partOf(client)})
  })
  const stats = new Stats(1)
  const outcome = await drive({
    ...clientsOf(bench, {names: [name], placement, sources, stats, inFlightMax: LOAD_PIPELINE}),
    pipeline: LOAD_PIPELINE,
    requests: Infinity,
    durationMs: Infinity,
    ratePerSecond: undefined,
    replies: () => stats.replies,
    isLossFatal: true,
    signal: watch.signal,
    onTick: (elapsedMs) => {
      placement.update(router.map)
      watch.onProgress({phase: 'load', elapsedMs, stats, total: plan.space.size})
    },
  })
  if (outcome.isHung) throw new KvError('E_TIMEOUT', 'The node stopped answering while the keys were loaded.')
  if (stats.firstError !== undefined) {
    throw new KvError('E_REPLY', `The keys could not be loaded: ${stats.firstError}.`)
  }
}

function measure(bench: Bench, stats: Stats): Promise<DriveOutcome> {
  const {plan, watch, router, clients, value} = bench
  const names = plan.mix.map(({name}) => name)
  const placement = new Placement(router.map, plan.space, names, clients)
  const sources = Array.from(
    {length: clients},
    (_, client) => new MixSource(plan.mix, plan.space, value, placement.choiceOf(client)),
  )
  const inFlightMax = plan.ratePerSecond === undefined ? plan.pipeline : OPEN_LOOP_IN_FLIGHT_MAX
  return drive({
    ...clientsOf(bench, {names, placement, sources, stats, inFlightMax}),
    pipeline: plan.pipeline,
    requests: plan.requests,
    durationMs: plan.durationMs,
    ratePerSecond: plan.ratePerSecond,
    replies: () => stats.replies,
    isLossFatal: false,
    signal: watch.signal,
    onTick: (elapsedMs) => {
      if (placement.update(router.map)) {
        for (const [client, source] of sources.entries()) source.choice = placement.choiceOf(client)
      }
      watch.onProgress({phase: 'run', elapsedMs, stats, total: plan.requests})
    },
  })
}

interface Phase {
  readonly names: readonly OperationName[]
  readonly placement: Placement
  readonly sources: readonly RequestSource[]
  readonly stats: Stats
  readonly inFlightMax: number
}

/** How one phase opens its clients, at first and again. */
function clientsOf(
  {plan, router, clients, value}: Bench,
  {names, placement, sources, stats, inFlightMax}: Phase,
): Pick<DriveOptions, 'clientCount' | 'openClient' | 'homeOf'> {
  const follow: Follow = (operation, element) => {
    const {key, args} = requestArgs(plan.space, names[operation]!, element, value)
    return router.send(args, key)
  }
  const homeOf = (client: number): Address => placement.homeOf(client)
  return {
    clientCount: clients,
    homeOf,
    openClient: async (client) => {
      const address = homeOf(client)
      try {
        const {access, db} = plan
        return await BenchClient.open({address, access, db, source: sources[client]!, stats, inFlightMax, follow})
      } catch (error) {
        // Another node may have taken over from this one.
        router.refreshSoon()
        throw error
      }
    },
  }
}
