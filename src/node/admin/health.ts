/**
 * Readiness: whether a load balancer or orchestrator may send clients to this node, with one line for each reason.
 *
 * An orchestrator uses the answer in two ways. In a rolling restart it stops the next node as soon as this one is
 * ready. So a process is not ready until the cluster has all its copies again, or the next stop could take a bucket's
 * last copy. It also sends no clients to an unready node. So a node that has been ready stays ready while it serves,
 * whatever happens to the others. Otherwise one failure would make all nodes unready and cause an outage.
 *
 * A process does not wait for copies that no node has the memory for. It would never get clients, and the orchestrator
 * would never start the node that brings the memory.
 */
import {isWhole, needsOf} from '../../core/execution/topology/bucket-health.ts'
import {viewOf} from '../../core/execution/topology/view.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'

/** A node stays ready for this long after its lease ends. That is enough to replace a dead leader on a busy machine. */
const FAILOVER_MS = 3_000

export interface Check {
  readonly name: string
  readonly isOk: boolean
  /** The reason for a failed check, or the current state for a passed one. */
  readonly text: string
}

export interface NodePhase {
  /** True once the node serves clients. */
  readonly isServing: boolean
  readonly isStopping: boolean
}

export class Readiness {
  readonly #engine: Engine
  readonly #phase: () => NodePhase
  /** The cluster in which this node has been ready (null without a cluster). Undefined if it has never been ready. */
  #wasReadyIn: Cluster | null | undefined = undefined

  constructor(engine: Engine, phase: () => NodePhase) {
    this.#engine = engine
    this.#phase = phase
  }

  /**
   * Runs the checks. Call it periodically too, so that the node counts as having been ready even if no probe came while
   * the cluster was healthy.
   */
  look(): Check[] {
    const checks = this.#checks()
    if (isReady(checks)) this.#wasReadyIn = this.#engine.cluster
    return checks
  }

  #checks(): Check[] {
    const {cluster, diskProblem} = this.#engine
    const {isServing, isStopping} = this.#phase()
    const isJoined = cluster === null || (cluster.isAdmitted && !cluster.isGone)
    // During a leader failover all nodes briefly lack a lease. The grace period keeps them from all becoming unready.
    const hasLease = cluster === null || cluster.now < cluster.gate.leaseUntil + FAILOVER_MS
    const whyNotJoined = cluster?.joinProblem || 'it is not let in yet, or was removed'
    return [
      check('serving', isServing, 'clients are served', 'it is still starting'),
      check('not-stopping', !isStopping, 'no stop was asked for', 'it is stopping'),
      check('joined', isJoined, 'it is a member', whyNotJoined),
      ...(diskProblem === '' ? [] : [check('disk', false, '', diskProblem)]),
      ...this.#ownDiskCheck(),
      check('lease', hasLease, 'the leader lets it answer', 'no lease from the leader: it may be cut off'),
      this.#copiesCheck(),
    ]
  }

  /**
   * A node whose disk refuses writes is unready if other nodes can take over its buckets. Otherwise it stays ready,
   * because it still serves reads, and being unready would cost clients those too.
   */
  #ownDiskCheck(): Check[] {
    const {cluster} = this.#engine
    const problem = cluster?.disk?.problem ?? ''
    if (!cluster || problem === '') return []
    const isNeeded = !cluster.isAdmitted || cluster.map.isUsable(cluster.selfIndex)
    const text = `this node cannot write its data to disk: ${problem}`
    return [check('own-disk', isNeeded, `${text}; writes are refused, reads still work`, `${text}; others take over`)]
  }

  #copiesCheck(): Check {
    const view = viewOf(this.#engine)
    if (isWhole(view)) return check('copies', true, 'all buckets have theirs', '')
    const text = lackText(view)
    const memory = this.#engine.cluster?.memory
    const {lost, down, underReplicated} = needsOf(view)
    const isShort = lost.length + down.length === 0 && (memory?.shortage?.buckets.length ?? 0) >= underReplicated.length
    if (isShort && memory?.shortage && !memory.willEvict)
      return check('copies', true, `${text}, because no node has the memory for more`, '')
    return check('copies', this.#wasReadyIn === this.#engine.cluster, `${text}, but this node serves what it has`, text)
  }
}

function check(name: string, isOk: boolean, good: string, bad: string): Check {
  return {name, isOk, text: isOk ? good : bad}
}

function lackText(view: Parameters<typeof needsOf>[0]): string {
  if (view.revision === 0) return 'nothing is known of the buckets yet'
  const {lost, down, underReplicated} = needsOf(view)
  const lacks = [
    [lost.length, 'are lost'],
    [down.length, 'wait for a node that is down'],
    [underReplicated.length, 'have too few copies'],
  ] as const
  return lacks.flatMap(([count, what]) => (count === 0 ? [] : [`${count} buckets ${what}`])).join(', ')
}

export function isReady(checks: readonly Check[]): boolean {
  return checks.every(({isOk}) => isOk)
}

/** Formats one line for each check, and a last line with the overall result. */
export function checksText(checks: readonly Check[]): string {
  const lines = checks.map(({name, isOk, text}) => `[${isOk ? '+' : '-'}] ${name}: ${text}\n`)
  return `${lines.join('')}${isReady(checks) ? 'ready' : 'not ready'}\n`
}

/** Formats the overall result and the failed checks as one line. */
export function verdictText(checks: readonly Check[]): string {
  const reasons = checks.filter(({isOk}) => !isOk).map(({name, text}) => `${name}: ${text}`)
  return reasons.length === 0 ? 'ready\n' : `not ready (${reasons.join('; ')})\n`
}
