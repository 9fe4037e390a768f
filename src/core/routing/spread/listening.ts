/**
 * Keeps streams open for a session with MONITOR or BCAST tracking, even if it sends no requests: to the master of the
 * selected database, or to all masters of the spread one.
 */
import {isElsewhere} from '../../execution/database/reach.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'

export class Listening {
  readonly #dispatch: Dispatch
  readonly #streams: SessionStreams
  /** All listeners of the node. Their `listen` is called at each tick. */
  readonly #all: Set<Listening>
  /** The streams to the masters that the session listens to. This node and unreachable masters are left out. */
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
    // If the set of masters has changed, the client may have missed invalidations, so invalidate all keys.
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
