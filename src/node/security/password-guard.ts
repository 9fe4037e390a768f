/**
 * Stops a node that was started without the password that its cluster's clients need. The cluster refuses to admit it
 * (core/cluster/map/password.ts). This file ends the process with an explanation, and the node serves no client until
 * then.
 */
import {NEEDS_PASSWORD} from '../../core/cluster/map/password.ts'
import type {Facts} from '../cluster/cluster-facts.ts'
import {notLetIn} from '../cluster/find-peers.ts'
import type {ClusterEvent} from '../../core/cluster/cluster-host.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'

/**
 * True if the node has no password, although its cluster required one when the facts were saved. The cluster may have
 * dropped that requirement since.
 */
export function lacksPassword(facts: Facts, password = ''): boolean {
  return facts.wantsPassword && password === ''
}

export class PasswordGuard {
  readonly #password: string | undefined
  readonly #failed: (error: Error) => void
  #hasStarted = false

  /** `failed` stops a node that is already running. */
  constructor(password: string | undefined, failed: (error: Error) => void) {
    this.#password = password
    this.#failed = failed
  }

  /**
   * Fails the start if the node was not admitted and lacks the password. `why` is the cluster's reason for a refusal.
   * Errors: E_JOIN.
   */
  check({isAdmitted}: Cluster, why: string, facts: Facts): void {
    if (!isAdmitted && (why === NEEDS_PASSWORD || lacksPassword(facts, this.#password))) throw notLetIn(NEEDS_PASSWORD)
    this.#hasStarted = true
  }

  /** Stops a running node if its cluster, which was unreachable at startup, now refuses it for lack of the password. */
  heard(name: ClusterEvent, {reason}: Readonly<Record<string, unknown>>): void {
    if (name === 'join-refused' && reason === NEEDS_PASSWORD && this.#hasStarted) this.#failed(notLetIn(NEEDS_PASSWORD))
  }
}
