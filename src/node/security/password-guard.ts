/**
 * Stops a node that was started without the password that its cluster's clients need. The cluster refuses to admit it
 * (core/cluster/map/password.ts). This file ends the process with an explanation, and the node serves no client until
 * then.
 */
import {NEEDS_PASSWORD} from '../../core/cluster/map/password.ts'
import {keptPassword, type Facts} from '../cluster/cluster-facts.ts'
import {notLetIn} from '../cluster/find-peers.ts'
import type {ClusterEvent} from '../../core/cluster/cluster-host.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'

/**
 * Clients needed one when this node was in its cluster last, and now it has none. The cluster may have done away with
 * it meanwhile.
 */
export function lacksPassword(facts: Facts, password = ''): boolean {
  return keptPassword(facts) && password === ''
}

export class PasswordGuard {
  readonly #password: string | undefined
  readonly #failed: (error: Error) => void
  #hasStarted = false

  /** `failed`: a node that runs cannot go on. */
  constructor(password: string | undefined, failed: (error: Error) => void) {
    this.#password = password
    this.#failed = failed
  }

  /** At the end of the start, whether it is let in or not. `why`: what the cluster said. Errors: E_JOIN. */
  check({isAdmitted}: Cluster, why: string, facts: Facts): void {
    if (!isAdmitted && (why === NEEDS_PASSWORD || lacksPassword(facts, this.#password))) throw notLetIn(NEEDS_PASSWORD)
    this.#hasStarted = true
  }

  /** Its cluster was not to be had when it started, and is now. */
  heard(name: ClusterEvent, {reason}: Readonly<Record<string, unknown>>): void {
    if (name === 'join-refused' && reason === NEEDS_PASSWORD && this.#hasStarted) this.#failed(notLetIn(NEEDS_PASSWORD))
  }
}
