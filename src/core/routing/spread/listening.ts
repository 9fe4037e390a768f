/**
 * MONITOR and tracking with BCAST hear from the master of the selected database, or from all masters of the spread one,
 * without asking them anything.
 */
import {isElsewhere} from '../../execution/database/reach.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'

export class Listening {
  readonly #dispatch: Dispatch
  readonly #streams: SessionStreams
  /** The listeners of the node, whose `listen` is called with each tick. */
  readonly #all: Set<Listening>
  /** Without this node, and without masters that are out of reach. */
  #heard: readonly MasterStream[] = []

  constructor(dispatch: Dispatch, streams: SessionStreams, all: Set<Listening>) {
    this.#dispatch = dispatch
    this.#streams = streams
    this.#all = all
  }

  listen(): void {
    const {session} = this.#streams
    if (!session.isMonitor && !session.tracking?.options.isBroadcast) return this.stop()
    const before = this.#heard
    const heard = (this.#heard = this.#tunnels().map((tunnel) => this.#streams.toldOver(tunnel)))
    const isSame = heard.length === before.length && heard.every((master, i) => master === before[i])
    // It may have missed changes.
    if (!isSame && this.#all.has(this)) this.#streams.invalidate(null)
    this.#all.add(this)
  }

  #tunnels(): Tunnel[] {
    const dispatch = this.#dispatch
    const {roles, databases} = dispatch.engine
    const {isSpread, bucket} = databases.of(this.#streams.session.database)
    if (isSpread && !roles.isPassing) return dispatch.tunnelsToOthers()
    const tunnel = isElsewhere(roles, bucket) ? dispatch.tunnelTo(bucket) : null
    return tunnel === null ? [] : [tunnel]
  }

  stop(): void {
    this.#all.delete(this)
  }
}
