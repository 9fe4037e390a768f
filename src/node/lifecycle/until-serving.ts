/**
 * The last step of a node's start. A node that creates a cluster, or restarts as its only member, serves at once. A
 * node that joins gets its buckets later.
 *
 * Clients that connect meanwhile are kept waiting, because that is brief and spares them an error. But a node whose
 * cluster has no majority waits for an operator. Its clients must be told so, and its `CLUSTER STATE` says what it
 * waits for.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {NO_NODE} from '../../core/cluster/map/layout.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'
import type {ClientServer} from '../clients/server.ts'

const POLL_MS = 2
/** Longer than it takes to be let in by a cluster that runs. */
const SILENT_MS = 1_000
const LATE_POLL_MS = 50

export interface Admission {
  /** None for a moment while it begins again. */
  cluster(): Cluster | null
  isRefused(cluster: Cluster): boolean
  /** What keeps it from agreeing to anything. */
  trouble(): Error | null
  tick(): void
}

/** Resolves when the node is let in, refused, or after `timeoutMs`. Errors: `trouble`. */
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
 * Resolves when a node that is alone, or came back with what only it may have, serves all that is not lost, or after
 * `timeoutMs`.
 */
export async function untilServing(cluster: Cluster, timeoutMs: number): Promise<void> {
  const until = performance.now() + timeoutMs
  const isAwaited = (): boolean =>
    (isAlone(cluster) && !servesAll(cluster)) || cluster.map.member(cluster.self.id)?.isRecovering === true
  while (cluster.isAdmitted && isAwaited() && performance.now() < until) await sleep(POLL_MS)
}

/** Nobody else is in the map. */
export function isAlone({map, self}: Cluster): boolean {
  return map.members.every((member) => member === null || member.id === self.id)
}

function servesAll({map, roles, hasLease}: Cluster): boolean {
  return hasLease && roles.servingCount === map.master.reduce((count, index) => count + Number(index !== NO_NODE), 0)
}

/** Clients are served from now on. */
export function serve(server: ClientServer, engine: Engine): void {
  engine.isReading = false
  server.open()
}

/**
 * To read a large log takes minutes. Clients that connect meanwhile are kept waiting for a moment, as ever, and then
 * told in Redis' words, until `serve`. `isShut`: it must not listen to any. Resolves and rejects as `loading` does.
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
 * Serves clients before the start is over if the cluster does not let this node in soon: with CLUSTERDOWN for their
 * data, and PING, INFO and CLUSTER as ever. `isShut`: it must not, because its users are not known before. A node that
 * was let in, and writes loaded content to its log, answers LOADING. Resolves and rejects as the start does.
 */
export function openWhenLate(
  server: ClientServer,
  engine: Engine,
  started: Promise<void>,
  isShut: boolean,
): Promise<void> {
  const since = performance.now()
  const timer = setInterval(() => {
    // Without a cluster core the engine would take all buckets for its own.
    if (engine.cluster === null) return
    if (!engine.cluster.isAdmitted) {
      if (!isShut && performance.now() - since >= SILENT_MS) serve(server, engine)
    } else if (engine.cluster.replica.isLoading && performance.now() - since >= SILENT_MS) {
      // Until the start is over: the data dir must say that the load has ended before the first write.
      engine.isReading = true
      server.open()
    }
  }, LATE_POLL_MS)
  return started.finally(() => clearInterval(timer))
}
