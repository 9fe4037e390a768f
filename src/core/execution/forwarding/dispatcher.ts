/**
 * Every node accepts every command on the standalone port, and forwards those for a database that it does not serve:
 *
 *   entry node   client -> connection -> Forwarder -> BatchSender -> MasterStream -> Stream -+
 *                                                                                            | Tunnel
 *   master       engine <- ForwardedSession <- connection <------------------------- Stream -+
 *
 * This file connects these parts, and is their interface to the engine. The connections are the host's (host.ts).
 */
import {LEVEL_RECEIPTS} from '../../../base/feature-level.ts'
import {RetrySessions} from '../../../protocol/retry-sessions.ts'
import {lookAtLease} from '../database/cut-off.ts'
import {isElsewhere} from '../database/route.ts'
import {writeKeys} from '../tracking/tracking.ts'
import {BatchReceiver} from './outside/batch-receiver.ts'
import {BatchSender} from './batch-sender.ts'
import {Forwarder, type ForwarderDispatch} from './forwarder.ts'
import {ForwardedSession} from './forwarded-session.ts'
import {NOTE_INVALIDATE, writeNote} from './protocol.ts'
import {Stamps} from './stamps.ts'
import {SwitchPause} from './switch-pause.ts'
import {TunnelPool} from './tunnel-pool.ts'
import type {BatchRunner} from '../batches/batch-runner.ts'
import type {Sender} from './dispatch.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'
import type {Forwarding} from './forwarding.ts'
import type {Session} from '../session.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {EventLoop} from './event-loop.ts'
import type {ClientConnection, ForwardingEngine, ForwardingHost} from './host.ts'
import type {Carrier, Stream} from './stream.ts'
import type {Tunnel} from './tunnel.ts'

const RETRY_MS = 3
const RETRIES_PER_MS = 200
const CONFIRM_MS = 100
/** Senders that send in one turn: after a failover all want to, and heartbeats must get through. */
const TURN_SENDERS = 500
/** Of the commands that nodes ask each other, these leave no receipt. */
const ASKS_NO_WRITE = new Set<unknown>(['DBSIZES', 'SCRIPT', 'FUNCTION'])

export class Dispatcher implements Forwarding, ForwarderDispatch {
  readonly engine: ForwardingEngine
  readonly name: string
  readonly loop: EventLoop
  readonly retrySessions: RetrySessions
  readonly stamps = new Stamps()
  readonly switchPause: SwitchPause
  readonly tunnels: TunnelPool
  readonly #host: ForwardingHost
  readonly #listeners = new Set<Forwarder>()
  readonly #soon: Sender[] = []
  readonly #later = new Set<Sender>()
  readonly #unfinished = new Map<string, BatchRunner>()
  #unconfirmed = new Set<{confirm(): void}>()
  #retryMs = RETRY_MS

  constructor(engine: ForwardingEngine, host: ForwardingHost) {
    this.engine = engine
    this.name = host.name
    this.loop = host.loop
    this.#host = host
    this.retrySessions = new RetrySessions(host.name, 'node')
    this.switchPause = new SwitchPause(host)
    this.tunnels = new TunnelPool(engine.nodeId, this.#accept, host)
    engine.databases.forwarding = this
  }

  get passing(): Forwarding['passing'] {
    return this.#host.source.counts
  }

  migrationChanged(): void {
    this.loop.afterReads(() => this.#host.source.review())
  }

  pauseClients(announce: () => void): void {
    this.switchPause.begin(announce)
  }

  forwarderOf(connection: ClientConnection): Forwarder {
    return new Forwarder(this, connection, this.#listeners)
  }

  takeBatches(session: Session): void {
    const connection = this.#host.find(session)
    if (connection && !(connection.router instanceof BatchReceiver))
      connection.router = new BatchReceiver(this, connection, this.#unfinished)
  }

  readonly #accept = (stream: Stream, entryNode: string, address: string): void => {
    stream.reader = new ForwardedSession(this, this.#host, this.#unfinished, stream, {entryNode, address})
  }

  /** The host calls it after each tick of the cluster. */
  tick(): void {
    const {cluster} = this.engine
    if (cluster === null) return
    lookAtLease(cluster)
    this.tunnels.tick(cluster)
    for (const listener of this.#listeners) listener.listen()
  }

  get sendsBatches(): boolean {
    const {cluster, roles} = this.engine
    return !roles.isPassing && (cluster === null || cluster.map.level >= LEVEL_RECEIPTS)
  }

  tunnelTo(database: number): Tunnel | null {
    const {databases, roles, cluster, nodeId} = this.engine
    if (roles.isPassing) return this.#host.source.tunnel
    const {bucket} = databases.of(database)
    if (!isElsewhere(roles, bucket)) return this.tunnels.toSelf
    const master = cluster?.map.members[cluster.map.master[bucket]!]
    return master && !master.isDown && master.id !== nodeId ? this.tunnels.to(master) : null
  }

  wasTooBusy(tunnel: Carrier): boolean {
    return this.tunnels.tooBusy.has(tunnel)
  }

  soon(sender: Sender): void {
    if (this.#soon.push(sender) === 1) this.loop.afterReads(this.#send)
  }

  readonly #send = (): void => {
    const senders = this.#soon.splice(0, TURN_SENDERS)
    if (this.#soon.length > 0) this.loop.afterReads(this.#send)
    for (const sender of senders) sender.send()
  }

  later(sender: Sender): void {
    if (this.#later.size === 0) this.loop.after(this.#retryMs, this.#retry)
    this.#later.add(sender)
  }

  readonly #retry = (): void => {
    for (const sender of this.#later) sender.plan()
    this.#retryMs = RETRY_MS + Math.floor(this.#later.size / RETRIES_PER_MS)
    this.#later.clear()
  }

  wakeSoon(connection: {wake(): void}): void {
    this.loop.after(RETRY_MS, () => connection.wake())
  }

  confirmSoon(sender: {confirm(): void}): void {
    if (this.#unconfirmed.size === 0) this.loop.after(CONFIRM_MS, this.#confirm)
    this.#unconfirmed.add(sender)
  }

  readonly #confirm = (): void => {
    const senders = this.#unconfirmed
    this.#unconfirmed = new Set()
    for (const sender of senders) sender.confirm()
  }

  handBack(session: Session, blocked: BlockedRequest | null): void {
    this.#host.find(session)?.router?.handBack(blocked)
  }

  isBlocked(session: Session): boolean {
    return this.#host.find(session)?.router?.isBlocked ?? false
  }

  unblock(session: Session, write: (out: ReplyWriter) => void): void {
    this.#host.find(session)?.router?.unblock?.(write)
  }

  changed(session: Session): void {
    this.#host.find(session)?.router?.changed?.()
  }

  invalidate(session: Session, keys: readonly Buffer[] | null): void {
    this.#host.find(session)?.push((out) => writeNote(out, NOTE_INVALIDATE, () => keys && writeKeys(out, keys)))
  }

  putBack(database: number, args: readonly (string | Buffer)[]): void {
    const sender = this.ask(database, args, (reply) => {
      const text = reply.toString().trim()
      if (!text.startsWith('-')) return
      this.#host.log.warn({database, error: text.slice(1)}, 'cannot put back what was popped for a disconnected client')
    })
    sender.older.receiptIn = this.engine.databases.of(database)
  }

  ask(database: number, args: readonly (string | Buffer)[], done: (reply: Buffer) => void): BatchSender {
    let reply: readonly Buffer[] = []
    const session = this.#host.newSession('node', database)
    session.user = this.engine.users.root
    const sender: BatchSender = new BatchSender(this, {
      session,
      relay: (bytes, from, to) => (reply = [bytes.subarray(from, to)]),
      relayPieces: (pieces) => (reply = pieces),
      push: () => undefined,
      executed: () => undefined,
      answered: () => {
        sender.close()
        done(Buffer.concat(reply))
      },
    })
    sender.database = database
    sender.unanswered.addArguments(args)
    if (args[0] === 'MOVE') sender.exclusive = {kind: 'unrepeatable', isExcepted: false, since: this.loop.now()}
    else if (!ASKS_NO_WRITE.has(args[0])) sender.unanswered.markWrite()
    sender.plan()
    return sender
  }
}
