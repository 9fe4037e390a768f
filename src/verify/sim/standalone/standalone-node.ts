/** A simulated process with a standalone port. It runs the real forwarding (core/routing/), and is its host. */
import {Dispatcher} from '../../../core/routing/dispatcher.ts'
import {Session} from '../../../core/execution/session/session.ts'
import {SimNode} from '../sim-node.ts'
import {SimConnection, type ConnectionOwner, type Outlet} from './sim-connection.ts'
import {SIM_FACTS} from './sim-facts.ts'
import {SimLink, type LinkOwner} from './sim-link.ts'
import type {Member} from '../../../core/cluster/map/member.ts'
import type {Barrier} from '../../../core/cluster/replication/gate.ts'
import type {HostFacts} from '../../../core/execution/host.ts'
import type {EventLoop} from '../../../tunnel/event-loop.ts'
import type {ForwardingHost} from '../../../core/routing/host.ts'
import type {TunnelPool} from '../../../core/routing/tunnel-pool.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {SimNodeOptions} from '../sim-node-options.ts'

export class StandaloneNode extends SimNode implements ConnectionOwner, LinkOwner {
  readonly links = new Set<SimLink>()
  readonly tunnels: TunnelPool
  readonly #o: SimNodeOptions
  readonly #forwarding: Dispatcher
  readonly #connections = new Map<Session, SimConnection>()
  readonly #afterInput: (() => void)[] = []
  readonly #loop: EventLoop = {
    now: () => this.#o.clock.now(),
    afterInput: (run) => void this.#afterInput.push(run),
    afterReads: (run) => this.#loop.after(0, run),
    after: (ms, run) => this.#o.schedule.after(ms, () => this.turn(run)),
  }
  #lastId = 0
  #stallsNext = false

  constructor(options: SimNodeOptions) {
    super(options)
    this.#o = options
    this.#forwarding = new Dispatcher(this.engine, this.#makeHost())
    this.tunnels = this.#forwarding.tunnels
  }

  #makeHost(): ForwardingHost {
    return {
      name: this.incarnation,
      loop: this.#loop,
      source: {tunnel: null, counts: {clients: 0, waiting: 0}, review: () => undefined},
      log: {info: () => undefined, warn: (_, message) => this.#o.trace(`${this.id.slice(0, 4)} ${message}`)},
      clients: () => this.#clients,
      find: (session) => this.#connections.get(session),
      newSession: (address, database) => this.#newSession(address, database),
      connect: (session, stream) => this.#connect(session, stream),
      dial: (member) => this.#dial(member),
    }
  }

  /** A client connects, with this database selected. */
  accept(database: number, outlet: Outlet): SimConnection {
    const connection = this.#connect(this.#newSession('client', database), outlet)
    connection.router = this.#forwarding.forwarderOf(connection)
    return connection
  }

  #newSession(address: string, database: number): Session {
    const session = new Session(++this.#lastId, address, 'here', this.#o.wallMs(), true)
    session.database = database
    return session
  }

  #connect(session: Session, outlet: Outlet): SimConnection {
    const connection = new SimConnection(this, session, outlet)
    this.#connections.set(session, connection)
    return connection
  }

  #dial({id}: Member): SimLink | null {
    const peer = this.#o.network.find(id)
    return peer instanceof StandaloneNode ? new SimLink(this.#o, this, peer) : null
  }

  get #clients(): SimConnection[] {
    return [...this.#connections.values()].filter(({session}) => session.entryNode === '')
  }

  /** The number of streams that this node serves for entry nodes. */
  get streamCount(): number {
    return this.#connections.size - this.#clients.length
  }

  seal(session: Session): Barrier | null {
    const barrier = this.cluster.gate.seal(session, this.#loop.now())
    if (barrier !== null && this.#stallsNext) this.pause()
    return barrier
  }

  closed(session: Session): void {
    this.#connections.delete(session)
    this.engine.disconnect(session)
  }

  // ---- life

  override get isBusy(): boolean {
    return super.isBusy || [...this.#connections.values()].some(({isBusy}) => isBusy)
  }

  override kill(isPowerCut?: boolean): void {
    super.kill(isPowerCut)
    for (const link of this.links) link.close()
    for (const {outlet} of this.#clients) outlet.destroy()
  }

  /** Stops after the next turn whose reply has to wait: the replicas get the write, and the client no answer. */
  override pauseMidTurn(): void {
    this.#stallsNext = true
  }

  override resume(): void {
    this.#stallsNext = false
    super.resume()
  }

  protected override tick(): void {
    super.tick()
    if (!this.isDead) this.#forwarding.tick()
  }

  protected override runInput(run: () => void): void {
    super.runInput(run)
    this.#endInput()
  }

  protected override endTurn(): void {
    do {
      this.#endInput()
      super.endTurn()
    } while (this.#afterInput.length > 0 && !this.isDead)
  }

  #endInput(): void {
    while (this.#afterInput.length > 0 && !this.isDead) this.#afterInput.shift()!()
  }

  // ---- the host of the engine and the cluster; each session is known either here or to the cluster port

  override sessions(): Iterable<Session> {
    // The base class asks while it restores a snapshot of the map, before these fields exist.
    return #connections in this ? this.#clients.map(({session}) => session) : []
  }

  override facts(): HostFacts {
    return SIM_FACTS
  }

  override complete(session: Session, write: (out: ReplyWriter) => void): void {
    this.#connections.get(session)?.complete(write)
    super.complete(session, write)
  }

  override completeWith(session: Session, pieces: readonly Buffer[]): void {
    super.completeWith(session, this.#connections.get(session)?.router!.frame?.(pieces) ?? pieces)
  }

  override push(session: Session, write: (out: ReplyWriter) => void): void {
    this.#connections.get(session)?.push(write)
  }

  override wake(session: Session): void {
    this.#loop.afterReads(() => this.#connections.get(session)?.wake())
    super.wake(session)
  }

  override close(session: Session): void {
    this.#loop.afterReads(() => this.#connections.get(session)?.outlet.end())
    super.close(session)
  }

  override release(session: Session): void {
    this.#connections.get(session)?.release()
    super.release(session)
  }

  override abort(session: Session): void {
    this.#connections.get(session)?.outlet.destroy()
    super.abort(session)
  }
}
