/**
 * The master's side of a lane of `kv proxy`. The lane logs in with its client's own password, and each request is
 * checked here. If the login fails, all requests are handed back. The client's connection to its own node may still be
 * logged in.
 */
import {TUNNEL_SESSION_BYTES} from '../../../tunnel/limits.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {DONE, PARKED} from '../../execution/context.ts'
import {LaneRunner} from './lane-runner.ts'
import type {LaneState} from '../../../protocol/proxy-talk.ts'
import type {Request} from '../../../resp/request.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Stream, StreamReader} from '../../../tunnel/stream.ts'
import type {ClientConnection, ForwardingEngine, ForwardingHost, Router} from '../host.ts'
import type {CrossingDispatch} from '../crossing/crossing.ts'
import type {BatchRunner} from './batch-runner.ts'
import type {User} from '../../execution/acl/user.ts'
import type {Users} from '../../execution/acl/users.ts'

export class ProxyLane implements Router, StreamReader {
  readonly isBlocked = false
  readonly stopsAtClose = true
  readonly #engine: ForwardingEngine
  readonly #connection: ClientConnection
  readonly #stream: Stream
  readonly #runner: LaneRunner
  readonly #user: string
  /** True while the next request waits until the earlier replies have been sent. */
  #isThrottled = false

  constructor(
    dispatch: CrossingDispatch,
    host: ForwardingHost,
    unfinished: Map<string, BatchRunner>,
    stream: Stream,
    {address, state}: {address: string; state: LaneState},
  ) {
    const {engine} = dispatch
    const session = host.newSession(address, state.database)
    session.entryNode = state.node || engine.nodeId
    session.entryIndex = engine.cluster?.map.member(state.node)?.index ?? NO_NODE
    session.proto = state.protocol
    session.name = state.name
    session.isNoTouch = state.isNoTouch
    session.user = loginOf(engine.users, state) ?? engine.users.nobody
    session.isAuthenticated = true
    this.#engine = engine
    this.#user = session.user.name
    this.#stream = stream
    this.#connection = host.connect(session, stream)
    this.#connection.router = this
    this.#runner = new LaneRunner(dispatch, this.#connection, unfinished, 'proxy')
  }

  get isWaiting(): boolean {
    return this.#runner.driver?.isWaiting ?? false
  }

  execute(request: Request, out: ReplyWriter): number {
    if (this.isWaiting) return this.#runner.driver!.park()
    if (!this.#runner.takesNext()) {
      if (request.argc === 1 && request.len[0] === 0) this.#reportWatch(out)
      else if (!this.#runner.begin(request, this.#user)) this.close()
      return DONE
    }
    this.#isThrottled = this.#stream.unreadBytes > TUNNEL_SESSION_BYTES
    return this.#isThrottled ? PARKED : this.#runner.execute(request, out)
  }

  /** Answers ASK_WATCH. Without a lease, another master may have changed the keys. */
  #reportWatch(out: ReplyWriter): void {
    const {watched, isDirty} = this.#connection.session
    this.#engine.gate?.touchLease()
    out.integer(Number(watched.size > 0 && !isDirty))
  }

  beforeSeal(): void {
    this.#runner.beforeSeal()
  }

  handBack(): void {
    this.#runner.handBack()
  }

  drain(then: () => void): void {
    this.#runner.driver!.drain(then)
  }

  close(): void {
    this.#runner.driver?.close()
    this.#stream.destroy()
  }

  data(bytes: Buffer, from: number, to: number): void {
    this.#connection.receiveForwarded(bytes, from, to)
  }

  drained(): void {
    if (this.#isThrottled) this.#connection.wake()
  }

  closed(): void {
    this.#connection.onClose()
  }
}

function loginOf(users: Users, {user, password}: LaneState): User | null {
  if (password === null) return users.isOpen ? users.default : null
  return users.authenticate(user, Buffer.from(password, 'latin1'))
}
