/** Blocked requests stay blocked behind a fence. Otherwise they would pop what a tool is writing, or has copied. */
import {mayWrite} from '../command/command.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import {conversionVerdict} from '../database/conversion.ts'
import {BlockedRequests} from './blocked-requests.ts'
import {fenceError, hasFence} from '../admission/fences.ts'
import type {CommandPort} from '../context.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'

export class FencedRequests extends BlockedRequests {
  readonly #engine: CommandPort

  constructor(engine: CommandPort) {
    super(engine)
    this.#engine = engine
  }

  override mayServe(blocked: BlockedRequest): boolean {
    return super.mayServe(blocked) && !(hasFence(this.#engine) && this.#isFenced(blocked))
  }

  #isFenced(blocked: BlockedRequest): boolean {
    const {databases, now} = this.#engine
    const index = blocked.session.database
    if (fenceError(this.#engine, index, blocked) !== null) return true
    if (index === NO_DATABASE) return false
    return conversionVerdict(databases, databases.of(index).tag, mayWrite(blocked.command), now) !== 'runs'
  }
}
