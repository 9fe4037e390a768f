/**
 * A standalone or forwarded session on a simulated node. It does what forwarding needs of node/clients/connection.ts,
 * without that one's buffers and limits.
 */
import {DONE, PARKED} from '../../../core/execution/context.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {copyRequest, type Request} from '../../../resp/request.ts'
import type {Barrier} from '../../../core/cluster/replication/gate.ts'
import type {ClientConnection, Router} from '../../../core/routing/host.ts'
import type {Session} from '../../../core/execution/session/session.ts'

const REPLY_BYTES = 256

/** The destination of replies: a client or a tunnel. Closing it leads to `SimConnection.onClose`. */
export interface Outlet {
  readonly isDestroyed: boolean
  send(bytes: Buffer): unknown
  end(): void
  destroy(): void
}

export interface ConnectionOwner {
  /** As `Gate.seal`, at this moment. */
  seal(session: Session): Barrier | null
  closed(session: Session): void
}

export class SimConnection implements ClientConnection {
  readonly session: Session
  readonly outlet: Outlet
  router: Router | null = null
  readonly #owner: ConnectionOwner
  readonly #decoder = new RequestDecoder()
  /** The requests that are not executed yet. `#verdict` is the result of the last attempt. */
  readonly #requests: Request[] = []
  #verdict = DONE
  /** While a request runs: the pushes that must follow its reply. */
  #pushes: Buffer[] | null = null
  readonly #replies: {readonly bytes: Buffer; readonly barrier: Barrier | null}[] = []

  constructor(owner: ConnectionOwner, session: Session, outlet: Outlet) {
    this.#owner = owner
    this.session = session
    this.outlet = outlet
  }

  get isBusy(): boolean {
    return this.#replies.length > 0 || (this.router!.isWaiting && !this.router!.isBlocked)
  }

  receiveForwarded(bytes: Buffer, from: number, to: number): void {
    const decoder = this.#decoder
    for (let at = from; at < to && decoder.next(bytes, at, to) === COMPLETE; at = decoder.used)
      this.#requests.push(copyRequest(decoder.request))
    if (this.#verdict === DONE) this.complete()
  }

  wake(): void {
    if (this.#verdict === PARKED) this.complete()
  }

  complete(write?: (out: ReplyWriter) => void): void {
    const {session, outlet} = this
    const out = new ReplyWriter(REPLY_BYTES)
    write?.(out)
    if (write) this.router!.lanes?.keepReply(out, 0)
    this.#verdict = DONE
    while (this.#verdict === DONE && this.#requests.length > 0 && !session.closesAfterReply && !outlet.isDestroyed) {
      const start = out.pos
      this.#pushes = []
      this.#verdict = this.router!.execute(this.#requests[0]!, out)
      if (this.#verdict === DONE) this.router!.lanes?.keepReply(out, start)
      for (const push of this.#pushes) out.raw(push)
      this.#pushes = null
      if (this.#verdict !== PARKED) this.#requests.shift()
    }
    this.router!.beforeSeal?.()
    this.router!.lanes?.seal()
    this.#reply(out.take(), this.#owner.seal(session))
  }

  relay(bytes: Buffer, from: number, to: number): void {
    this.#reply(Buffer.from(bytes.subarray(from, to)), null)
  }

  relayPieces(pieces: readonly Buffer[]): void {
    this.#reply(Buffer.concat(pieces), null)
  }

  push(write: (out: ReplyWriter) => void): void {
    const out = new ReplyWriter(REPLY_BYTES)
    write(out)
    if (this.#pushes === null) this.#reply(out.take(), null)
    else this.#pushes.push(out.take())
  }

  #reply(bytes: Buffer, barrier: Barrier | null): void {
    this.#replies.push({bytes, barrier})
    this.release()
  }

  /** Sends the replies that no barrier holds back. */
  release(): void {
    const replies = this.#replies
    while (replies.length > 0 && replies[0]!.barrier?.isOpen !== false) this.outlet.send(replies.shift()!.bytes)
    if (replies.length === 0 && this.session.closesAfterReply) this.outlet.end()
  }

  onClose(): void {
    this.router!.close()
    this.#owner.closed(this.session)
  }
}
