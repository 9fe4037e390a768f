/**
 * The last step of a node's start. A node that creates a cluster, or restarts as its only member, serves at once. A
 * node that joins gets its buckets later.
 *
 * Clients that connect meanwhile are kept waiting, because that is brief and spares them an error. But a node whose
 * cluster has no majority waits for an operator. Its clients must get errors, and its `CLUSTER STATE` shows what it
 * waits for.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {NO_NODE} from '../../core/cluster/map/layout.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'
import type {ClientServer} from '../clients/server.ts'

const POLL_MS = 2
/** Clients of a starting node wait this long before they get errors. A healthy cluster admits a node sooner. */
const SILENT_MS = 1_000
const LATE_POLL_MS = 50

export interface Admission {
  /** Returns the cluster core, or null for a moment while the node starts over with another cluster. */
  cluster(): Cluster | null
  isRefused(cluster: Cluster): boolean
  /** Returns the error that keeps the node from taking part in Raft, or null. */
  trouble(): Error | null
  tick(): void
}

/** Resolves when the node is admitted or refused, or after `timeoutMs`. Rejects with the error from `trouble`. */
export async function untilAdmitted(timeoutMs: number, admission: Admission): Promise<void> {
  const until = performance.now() + timeoutMs
  for (;;) {
    const cluster = admission.cluster()
    if (cluster && (cluster.isAdmitted || admission.isRefused(cluster) || performance.now() >= until)) return
    const trouble = admission.trouble()
    if (trouble) throw trouble
    await sleep(POLL_MS)
    admission.tick()
  }
}

/**
 * Settles as the search for the cluster does, or resolves earlier when other members have admitted the node. Nodes that
 * start together do not answer each other's search before their own has ended.
 */
export async function unlessAdmitted<T>(search: Promise<T>, cluster: () => Cluster | null): Promise<T | null> {
  const admitted = Promise.withResolvers<null>()
  const timer = setInterval(() => {
    const core = cluster()
    if (core?.isAdmitted && !isAlone(core)) admitted.resolve(null)
  }, POLL_MS)
  return Promise.race([search, admitted.promise]).finally(() => clearInterval(timer))
}

/**
 * Waits, for at most `timeoutMs`, until a node that is alone serves all buckets that are not lost, and until a node
 * that restarted with its journal has finished recovering.
 */
export async function untilServing(cluster: Cluster, timeoutMs: number): Promise<void> {
  const until = performance.now() + timeoutMs
  const isAwaited = (): boolean =>
    (isAlone(cluster) && !servesAll(cluster)) || cluster.map.member(cluster.self.id)?.isRecovering === true
  while (cluster.isAdmitted && isAwaited() && performance.now() < until) await sleep(POLL_MS)
}

/** True if this node is the only member in the cluster map. */
export function isAlone({map, self}: Cluster): boolean {
  return map.members.every((member) => member === null || member.id === self.id)
}

function servesAll({map, roles, hasLease}: Cluster): boolean {
  return hasLease && roles.servingCount === map.master.reduce((count, index) => count + Number(index !== NO_NODE), 0)
}

/** Ends the LOADING state, and starts serving clients. */
export function serve(server: ClientServer, engine: Engine): void {
  engine.isReading = false
  server.open()
}

/**
 * Reading a large log takes minutes. Clients that connect meanwhile wait for SILENT_MS, and then get Redis' LOADING
 * error until `serve` is called. With `isShut` no client is served. Resolves and rejects as `loading` does.
 */
export function openWhileLoading<T>(
  server: ClientServer,
  engine: Engine,
  loading: Promise<T>,
  isShut: boolean,
): Promise<T> {
  if (isShut) return loading
  const timer = setTimeout(() => {
    engine.isReading = true
    server.open()
  }, SILENT_MS)
  return loading.finally(() => clearTimeout(timer))
}

/**
 * Serves clients before the start has finished, if the cluster does not admit this node soon. Data commands then get
 * CLUSTERDOWN, while PING, INFO and CLUSTER work as usual. `isShut` prevents this, for a node that does not know its
 * users until it is admitted. An admitted node that is writing loaded data to its journal answers LOADING. Resolves and
 * rejects as `started` does.
 */
export function openWhenLate(
  server: ClientServer,
  engine: Engine,
  started: Promise<void>,
  isShut: boolean,
): Promise<void> {
  const since = performance.now()
  const timer = setInterval(() => {
    // Serve nothing yet: without a cluster core, the engine would act as master of all buckets.
    if (engine.cluster === null) return
    if (!engine.cluster.isAdmitted) {
      if (!isShut && performance.now() - since >= SILENT_MS) serve(server, engine)
    } else if (engine.cluster.replica.isLoading && performance.now() - since >= SILENT_MS) {
      // Answer LOADING until the start has finished: `loading.json` must be removed before the first write.
      engine.isReading = true
      server.open()
    }
  }, LATE_POLL_MS)
  return started.finally(() => clearInterval(timer))
}
