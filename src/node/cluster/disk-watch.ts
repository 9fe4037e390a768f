/**
 * Reports whether this node can write its Raft log, both in the node's log and through the engine (CLUSTER STATE,
 * /readyz).
 */
import type {Engine} from '../../core/engine.ts'
import type {KvError} from '../../errors.ts'
import type {NodeLog} from '../log.ts'

export class DiskWatch {
  /** The error that has made the Raft log permanently unwritable, or null. */
  failure: Error | null = null
  readonly #engine: Engine
  readonly #log: NodeLog

  constructor(engine: Engine, log: NodeLog) {
    this.#engine = engine
    this.#log = log
  }

  /** `trouble` is the Raft store's current error, or null. Returns true if the store has just recovered. */
  look(trouble: KvError | null): boolean {
    const wasWell = this.#engine.diskProblem === ''
    if (wasWell === (trouble === null)) return false
    this.#engine.diskProblem = trouble === null ? '' : `${trouble.message}; ${trouble.hint}`
    if (trouble === null) this.#log.info({}, 'the Raft log can be written again: this node votes')
    else
      this.#log.error(
        {error: trouble.message, hint: trouble.hint},
        'the Raft log cannot be written: this node does not vote until it can',
      )
    return !wasWell
  }

  /** Records a permanent failure. A node that cannot persist its votes and entries must stop taking part in Raft. */
  fail(error: Error): void {
    if (this.failure) return
    this.failure = error
    const words = 'the Raft log cannot be written: this node no longer takes part in consensus'
    this.#log.error({error: error.message}, words)
  }
}
