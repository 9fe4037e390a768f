/**
 * Every node accepts every command on the standalone port, and forwards those for a database that it does not serve:
 *
 *   entry node   client -> Connection -> Forwarder -> Courier -> Leg -> Stream -+
 *                                                                               | Tunnel
 *   master       engine <- Guest <- Connection <----------------------- Stream -+
 *
 * This file connects these parts, and is their interface to the engine.
 */
import {randomBytes} from 'node:crypto'
import {lookAtLease} from '../../core/execution/database/cut-off.ts'
import {ERR_NO_MASTER} from '../../core/execution/database/forwarding.ts'
import {isElsewhere} from '../../core/execution/database/route.ts'
import {writeKeys} from '../../core/execution/tracking/tracking.ts'
import {Courier} from './courier.ts'
import {Forwarder, type ForwarderDispatch} from './forwarder.ts'
import {Guest} from './guest.ts'
import {NOTE_INVALIDATE, writeNote} from './protocol.ts'
import {SwitchHold} from './switch-hold.ts'
import {TunnelPool} from './tunnel-pool.ts'
import {Passing} from '../passing/passing.ts'
import type {BlockedRequest} from '../../core/execution/waiting/blocking.ts'
import type {Forwarding} from '../../core/execution/database/forwarding.ts'
import type {Engine} from '../../core/engine.ts'
import type {Session} from '../../core/execution/session.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Connection, ConnectionPool} from '../clients/connection.ts'
import type {NodeLog} from '../log.ts'
import type {PeerNet} from '../peer/peer-net.ts'
import type {Carrier, Stream} from './stream.ts'
import type {Tunnel} from './tunnel.ts'

const RETRY_MS = 3
const RETRIES_PER_MS = 200
const CONFIRM_MS = 100
/** Couriers that send in one turn: after a failover all want to, and heartbeats must get through. */
const TURN_COURIERS = 500

export class Tunnels implements Forwarding, ForwarderDispatch {
  readonly engine: Engine
  readonly name = randomBytes(8).toString('hex')
  readonly hold: SwitchHold
  readonly #connections: ConnectionPool
  readonly #pool: TunnelPool
  readonly #log: NodeLog
  readonly #passing: Passing
  readonly #listeners = new Set<Forwarder>()
  readonly #soon: Courier[] = []
  readonly #later = new Set<Courier>()
  #unconfirmed = new Set<Courier>()
  #retryMs = RETRY_MS

  constructor(connections: ConnectionPool, log: NodeLog) {
    this.engine = connections.engine
    this.#connections = connections
    this.#log = log
    this.hold = new SwitchHold(connections.connections)
    this.#pool = new TunnelPool(this.engine.nodeId, this.#accept, log)
    this.#passing = new Passing(this.engine, log)
    this.engine.databases.forwarding = this
  }

  get passing(): Forwarding['passing'] {
    return this.#passing.counts
  }

  migrationChanged(): void {
    setImmediate(() => this.#passing.review())
  }

  holdClients(announce: () => void): void {
    this.hold.begin(announce)
  }

  attach(net: PeerNet): void {
    this.#pool.net = net
    net.tunnels = this.#pool
  }

  forwarderOf(connection: Connection): Forwarder {
    return new Forwarder(this, connection, this.#listeners)
  }

  readonly #accept = (stream: Stream, entryNode: string, address: string): void => {
    const guest = new Guest(this.#connections, stream, entryNode, address)
    stream.reader = guest
    this.#connections.guests.set(guest.connection.session.id, guest.connection)
  }

  tick(): void {
    const {cluster} = this.engine
    if (cluster === null) return
    lookAtLease(cluster)
    this.#pool.tick(cluster)
    for (const listener of this.#listeners) listener.listen()
  }

  tunnelTo(database: number): Tunnel | null {
    const {databases, roles, cluster, nodeId} = this.engine
    if (roles.isPassing) return this.#passing.tunnel
    const {bucket} = databases.of(database)
    if (!isElsewhere(roles, bucket)) return this.#pool.toSelf
    const master = cluster?.map.members[cluster.map.master[bucket]!]
    return master && !master.isDown && master.id !== nodeId ? this.#pool.to(master) : null
  }

  wasTooBusy(tunnel: Carrier): boolean {
    return this.#pool.tooBusy.has(tunnel)
  }

  soon(courier: Courier): void {
    if (this.#soon.push(courier) === 1) setImmediate(this.#send)
  }

  readonly #send = (): void => {
    const couriers = this.#soon.splice(0, TURN_COURIERS)
    if (this.#soon.length > 0) setImmediate(this.#send)
    for (const courier of couriers) courier.send()
  }

  later(courier: Courier): void {
    if (this.#later.size === 0) setTimeout(this.#retry, this.#retryMs).unref()
    this.#later.add(courier)
  }

  readonly #retry = (): void => {
    for (const courier of this.#later) courier.plan()
    this.#retryMs = RETRY_MS + Math.floor(this.#later.size / RETRIES_PER_MS)
    this.#later.clear()
  }

  confirmSoon(courier: Courier): void {
    if (this.#unconfirmed.size === 0) setTimeout(this.#confirm, CONFIRM_MS).unref()
    this.#unconfirmed.add(courier)
  }

  readonly #confirm = (): void => {
    const couriers = this.#unconfirmed
    this.#unconfirmed = new Set()
    for (const courier of couriers) courier.confirm()
  }

  handBack(session: Session, blocked: BlockedRequest | null): void {
    const connection = this.#connections.find(session)
    const router = connection?.router
    if (router instanceof Guest) router.handBack()
    else if (router instanceof Forwarder && blocked !== null) router.handBack(blocked)
    else connection?.complete((out) => out.error(ERR_NO_MASTER))
  }

  isBlocked(session: Session): boolean {
    return this.#connections.find(session)?.router?.isBlocked ?? false
  }

  unblock(session: Session, write: (out: ReplyWriter) => void): void {
    const router = this.#connections.find(session)?.router
    if (router instanceof Forwarder) router.unblock(write)
  }

  changed(session: Session): void {
    const router = this.#connections.find(session)?.router
    if (router instanceof Forwarder) router.changed()
  }

  invalidate(session: Session, keys: readonly Buffer[] | null): void {
    this.#connections.find(session)?.push((out) => writeNote(out, NOTE_INVALIDATE, () => keys && writeKeys(out, keys)))
  }

  putBack(database: number, args: readonly (string | Buffer)[]): void {
    const courier = this.ask(database, args, (reply) => {
      const text = reply.toString().trim()
      if (!text.startsWith('-')) return
      this.#log.warn({database, error: text.slice(1)}, 'cannot put back what was popped for a disconnected client')
    })
    courier.receiptIn = this.engine.databases.of(database)
  }

  ask(database: number, args: readonly (string | Buffer)[], done: (reply: Buffer) => void): Courier {
    let reply: readonly Buffer[] = []
    const session = this.#connections.newSession('node', '', database)
    session.user = this.engine.users.root
    const courier: Courier = new Courier(this, {
      session,
      relay: (bytes, from, to) => (reply = [bytes.subarray(from, to)]),
      relayPieces: (pieces) => (reply = pieces),
      push: () => undefined,
      executed: () => undefined,
      answered: () => {
        courier.close()
        done(Buffer.concat(reply))
      },
    })
    courier.database = database
    courier.unanswered.addArguments(args)
    courier.plan()
    return courier
  }
}
