/** The interface that faults need from a cluster of processes of any kind. */
import {KvError} from '../../../errors.ts'
import {pause} from '../deadline.ts'
import type {DriverOptions} from '../driver.ts'
import type {Prng} from '../../../base/prng.ts'
import type {BudgetFacts} from '../budget.ts'
import type {FaultPlan} from './fault-book.ts'
import type {ProcessPlace} from './place.ts'
import type {LinkEffect, LinkName} from './proxy.ts'

export interface FaultyCluster {
  readonly places: readonly ProcessPlace[]
  /**
   * Names of clients that are on the network of the nodes. They stay with the majority, and lose their links to a node
   * that a fault hits.
   */
  readonly outsiders?: readonly string[]
  /** Whether SIGTERM makes a node hand its buckets over or only exit, and roughly how long that takes. */
  readonly stopping: {readonly isHandover: boolean; readonly ms: number}
  /**
   * Gathers the facts for the fault budget. Null if too little is known. The place `also` counts as up although it has
   * a fault.
   */
  facts(also?: ProcessPlace): Promise<BudgetFacts | null>
  /** Starts the place's process, and resolves when it serves. */
  start(place: ProcessPlace): Promise<void>
  /** Replaces a node that lost its disk: the cluster removes `formerId`, and the new node at this place takes over. */
  replace(place: ProcessPlace, formerId: string): Promise<void>
  /** Returns the leader's place, if the system has a leader and it is known. */
  leader(): Promise<ProcessPlace | undefined>
  /** Applies an effect to links, and returns the function that removes it. */
  disturb(effect: LinkEffect, links: readonly LinkName[]): () => void
}

/** The context in which a fault is planned. */
export interface FaultTools<Cluster extends FaultyCluster = FaultyCluster> {
  readonly cluster: Cluster
  readonly prng: Prng
  readonly replicas: number
  /** Data nodes at the beginning. */
  readonly nodes: number
  /** Adds an event to the report. */
  event(text: string): void
}

/** Plans one fault. Resolves to null if the fault is not allowed now. */
export type Planner<Cluster extends FaultyCluster = FaultyCluster> = (
  tools: FaultTools<Cluster>,
) => Promise<FaultPlan | null>

/** The data nodes that are up and whose processes no fault has claimed. */
export function freeData({places}: FaultyCluster): ProcessPlace[] {
  return places.filter(({role, state, isBusy}) => role === 'data' && state === 'up' && !isBusy)
}

const POLL_MS = 100

/** Resolves when a starting cluster is healthy. Errors: E_TIMEOUT after `timeoutMs`. */
export async function untilWell(
  ailments: () => Promise<readonly string[]>,
  now: () => number,
  timeoutMs: number,
): Promise<void> {
  const until = now() + timeoutMs
  for (;;) {
    const left = await ailments()
    if (left.length === 0) return
    if (now() > until) throw new KvError('E_TIMEOUT', `Not all nodes were healthy in time. ${left.join(' ')}`)
    await pause(POLL_MS)
  }
}

/** Starts the given places. A failed start becomes an event, and later health checks report the node as down. */
export async function startAgain(
  cluster: FaultyCluster,
  places: readonly ProcessPlace[],
  event: DriverOptions['event'],
): Promise<void> {
  const starting = places.map(async (place) => {
    try {
      await cluster.start(place)
    } catch (error) {
      event(error instanceof Error ? error.message : `${place.name} does not start`)
    }
  })
  await Promise.all(starting)
}
