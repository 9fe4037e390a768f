/**
 * A session's streams to its masters, at the entry node. Its batch senders share them: one sender for an ordinary
 * database, and one for each bucket of the spread database.
 *
 * When a stream ends, its watched keys count as changed, and the client's cache of its tracked keys is invalidated.
 */
import {MasterStream, stateOf, type MasterStreamOwner} from './master-stream.ts'
import {
  CONTROL_UNWATCH,
  NOTE_INVALIDATE,
  NOTE_PAUSED,
  NOTE_PUBLISHED,
  controlRequest,
  NOTE_WAKE,
  NOTE_WOUNDED,
} from '../stream-protocol.ts'
import {CONTROL_SLEEP} from '../branch-protocol.ts'
import type {BorrowedSession} from '../../../protocol/retry-sessions.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Origin} from './attempts.ts'
import type {Dispatch, Sender} from './dispatch.ts'
import type {ClientConnection} from '../host.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'

const NOTHING = Buffer.alloc(0)
const STOP_SLEEPING = controlRequest(CONTROL_SLEEP)
const UNWATCH = controlRequest(CONTROL_UNWATCH)

interface Client extends Pick<ClientConnection, 'session' | 'relay' | 'push'> {
  /** Called when a request has published on the node with this index. */
  published?(index: number): void
  /** Called when CLIENT PAUSE holds a request on its master. */
  paused?(): void
}

/** Holds replies back until the earlier requests are answered. */
interface ReplyOrder {
  /** Calls `then` when the replies that have arrived so far have been sent to the client. */
  afterArrived(then: () => void): void
}

/** The session's transaction over several buckets (crossing/). */
export interface StreamListener {
  readonly isWaiting: boolean
  wounded(id: string): void
  woken(): void
  lost(master: MasterStream, wasSleeping: boolean): void
}

export class SessionStreams implements MasterStreamOwner, Origin {
  readonly session: Session
  state = ''
  /** The streams whose masters watch keys for the session, and those on which a blocking request sleeps. */
  readonly watching = new Set<MasterStream>()
  readonly sleeping = new Set<MasterStream>()
  listener: StreamListener | null = null
  replyOrder: ReplyOrder | null = null
  readonly #dispatch: Dispatch
  readonly #client: Client
  #masters: MasterStream[] = []
  #planned: Sender[] = []
  #isSending = false
  /** The retry session of the batches for the spread database that begin in this call of `send`. */
  #shared: BorrowedSession | null = null

  constructor(dispatch: Dispatch, client: Client) {
    this.session = client.session
    this.#dispatch = dispatch
    this.#client = client
  }

  /** True while CLIENT PAUSE holds one of the session's requests on a master. */
  get isPaused(): boolean {
    return this.#masters.some(({isPaused}) => isPaused)
  }

  /** Schedules the sender's `send` for the end of the turn. */
  plan(sender: Sender): void {
    if (this.#planned.push(sender) === 1) this.#dispatch.soon(this)
  }

  send(): void {
    const senders = this.#planned
    this.#planned = []
    this.#isSending = true
    for (const sender of senders) sender.send()
    this.#isSending = false
    this.#shared = null
  }

  borrow(isShared: boolean): BorrowedSession {
    if (!isShared || !this.#isSending) return this.#dispatch.retrySessions.borrow()
    if (this.#shared === null || this.#shared.buckets === 0)
      return (this.#shared = this.#dispatch.retrySessions.borrow())
    this.#shared.buckets++
    return this.#shared
  }

  over(tunnel: Tunnel): MasterStream {
    for (const master of this.#masters) if (master.stream.tunnel === tunnel) return master
    const master = new MasterStream(tunnel.open(this.session.address), this)
    if (this.#masters.push(master) > 1) this.#dispatch.watchIdle(this)
    return master
  }

  /** Like `over`. If no request of the client is in flight, this also sends the session's state to its master. */
  toldOver(tunnel: Tunnel, isIdle = false): MasterStream {
    const master = this.over(tunnel)
    if (isIdle || !master.isCarrying) master.tell((this.state ||= stateOf(this.session)), true)
    return master
  }

  unwatch(): void {
    for (const {stream} of this.watching) stream.send(UNWATCH)
    this.watching.clear()
  }

  stopSleeping(): void {
    for (const {stream} of this.sleeping) stream.send(STOP_SLEEPING)
    this.sleeping.clear()
  }

  note(kind: number, body: Buffer): void {
    if (kind === NOTE_INVALIDATE) this.invalidate(body.length === 0 ? null : Buffer.from(body), true)
    else if (kind === NOTE_PUBLISHED) this.#client.published?.(Number(body.toString()))
    else if (kind === NOTE_PAUSED) this.#client.paused?.()
    else if (kind === NOTE_WOUNDED) this.listener?.wounded(body.toString())
    else if (kind === NOTE_WAKE) this.listener?.woken()
    else if (this.session.isMonitor) this.#client.push((out) => out.raw(body))
  }

  /**
   * Sends the client an invalidation, after the replies that have already arrived: if it overtook a value's reply, the
   * cache would keep a stale value. `keys` is an array in RESP, or null for all keys. `isOfMaster` is true if a master
   * sent the invalidation, so that no request is running now.
   */
  invalidate(keys: Buffer | null, isOfMaster = false): void {
    if (this.session.tracking === null) return
    const pass = (): void => {
      this.#dispatch.engine.tracking.pass(this.session, keys)
      // An empty relay puts the invalidation right after the previous reply, so that the client reads both at once.
      if (isOfMaster) this.#client.relay(NOTHING, 0, 0)
    }
    if (this.replyOrder === null) pass()
    else this.replyOrder.afterArrived(pass)
  }

  /** Closes a stream. `isLost` is false if its master has handed a request back, and has run no later one. */
  leave(master: MasterStream, isLost: boolean): void {
    const senders = master.close()
    this.#masters = this.#masters.filter((other) => other !== master)
    this.invalidate(null)
    if (this.watching.delete(master)) this.session.isDirty ||= this.session.watchesElsewhere
    this.listener?.lost(master, this.sleeping.delete(master))
    for (const sender of senders) sender.streamEnded(master, isLost)
  }

  /**
   * Closes the streams that have been idle since the last call, unless they are needed for WATCH, tracking, MONITOR
   * or a transaction. Returns false if no stream is left.
   */
  closeIdle(): boolean {
    const keepsAll = this.session.tracking !== null || this.session.isMonitor || this.listener?.isWaiting === true
    this.#masters = this.#masters.filter((master) => {
      const isNeeded = master.wasUsed || master.isCarrying || this.watching.has(master) || keepsAll
      master.wasUsed = false
      if (!isNeeded) master.close()
      return isNeeded
    })
    return this.#masters.length > 0
  }

  close(): void {
    for (const master of this.#masters.splice(0)) master.close()
  }
}
