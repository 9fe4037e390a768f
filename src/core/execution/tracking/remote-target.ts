/**
 * A proxy for a client on another node, to which a tracking client redirects its invalidations. One call is in flight
 * at a time, and carries all pending invalidations. If a call gets no answer, or too many are pending, the next call
 * invalidates all keys, and is repeated until it arrives.
 *
 * The client's node reports when it closes. If that report is lost, the next invalidation finds the client gone.
 */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {Session} from '../session/session.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {PeerCalls, Procedure} from '../../cluster/peer/calls.ts'

const GATHERED_BYTES_MAX = 1024 * 1024
const WRITER_BYTES = 256

export interface Invalidations {
  readonly id: number
  /** Each message is an array of keys in RESP, as Latin-1. Null invalidates all keys. */
  readonly messages: readonly (string | null)[]
}

/** Tells a node that the client with this id, to which some client redirects its invalidations, has closed. */
export const REPORT_CLOSED: Procedure<{engine: {tracking: {remoteTargetClosed(id: number): void}}}, number, null> = {
  name: 'redirect-closed',
  run({engine}, id, answer) {
    engine.tracking.remoteTargetClosed(id)
    answer(null)
  },
}

export interface Route {
  readonly calls: PeerCalls
  /** The nodes that may have the client. */
  readonly nodes: readonly Member[]
  /** The procedure that delivers invalidations. It returns false if the node has no such client. */
  readonly procedure: Procedure<never, Invalidations, boolean>
  /** The tracking client. */
  readonly source: Session
  /** Called when the target has disconnected. */
  readonly broken: () => void
}

export class RemoteTarget extends Session {
  readonly #route: Route
  #gathered: (string | null)[] = []
  #bytes = 0
  #isCalling = false

  constructor(id: number, route: Route) {
    super(id, '', '', 0, true)
    this.#route = route
  }

  /** Queues an invalidation. If `writeKeys` is null, all keys are invalidated. */
  send(writeKeys: ((out: ReplyWriter) => void) | null): void {
    if (writeKeys === null || this.#bytes > GATHERED_BYTES_MAX) {
      this.#gathered = [null]
      this.#bytes = 0
    } else {
      const out = new ReplyWriter(WRITER_BYTES)
      writeKeys(out)
      this.#gathered.push(out.buf.toString('latin1', 0, out.pos))
      this.#bytes += out.pos
    }
    if (!this.#isCalling) this.#call()
  }

  /** Notes that the client has closed, and tells the tracking client once. */
  closed(): void {
    if (this.isGone) return
    this.isGone = true
    this.#route.broken()
  }

  #call(): void {
    const {calls, procedure, source} = this.#route
    const nodes = this.#route.nodes.filter((node) => calls.current(node) !== null)
    const messages = this.#gathered.splice(0)
    this.#bytes = 0
    this.#isCalling = true
    calls.call(nodes, procedure, {id: this.id, messages}, ({results}) => {
      this.#isCalling = false
      if (results.includes(true)) return this.#gathered.length > 0 ? this.#call() : undefined
      if (source.tracking?.options.redirect !== this) return
      if (results.length < nodes.length) return this.send(null)
      this.closed()
    })
  }
}
