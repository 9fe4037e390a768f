/**
 * Every node accepts every command on the standalone port, and forwards those for a database that it does not serve:
 *
 *   entry node   client -> connection -> Forwarder -> BatchSender -> MasterStream -> Stream -+
 *                                                                                            | Tunnel
 *   master       engine <- ForwardedSession <- connection <------------------------- Stream -+
 *
 * In the spread database plain requests take lanes, and a Scatter gives the others a BatchSender for each bucket
 * (spread/). A request over several buckets is a transaction (crossing/).
 *
 * This file connects these parts, and is their interface to the engine. The connections are the host's (host.ts).
 */
import {LEVEL_10} from '../../base/feature-level.ts'
import {RetrySessions} from '../../protocol/retry-sessions.ts'
import {awaitAllDeliveries} from '../execution/cluster-wide/delivery.ts'
import {isElsewhere} from '../execution/database/reach.ts'
import type {Session} from '../execution/session/session.ts'
import {writeKeys} from '../execution/tracking/tracking.ts'
import {BatchReceiver} from './batch-receiver.ts'
import {LastPops} from './entry/last-pops.ts'
import {putBackOf} from './entry/put-back.ts'
import {DeliveryRounds} from './entry/delivery-rounds.ts'
import {Forwarder, type ForwarderDispatch} from './entry/forwarder.ts'
import {ForwardedSession} from './master/forwarded-session.ts'
import {NOTE_INVALIDATE, writeNote} from './stream-protocol.ts'
import {QueuePool} from './spread/bucket-queue.ts'
import {Stamps} from './outgoing/stamps.ts'
import {SwitchPause} from './entry/switch-pause.ts'
import {TunnelPool} from './tunnel-pool.ts'
import {ProxyLane} from './master/proxy-lane.ts'
import {SPREAD_TAG, isLive} from '../../base/spread.ts'
import {notifiesOfWrites} from './waking.ts'
import {STREAM_IDLE_MS} from '../../tunnel/limits.ts'
import type {BatchRunner} from './master/batch-runner.ts'
import type {Sender} from './outgoing/dispatch.ts'
import type {BlockedRequest} from '../execution/waiting/blocking.ts'
import type {Forwarding} from '../execution/database/forwarding.ts'
import type {Listening} from './spread/listening.ts'
import {ReplyWriter} from '../../resp/reply-writer.ts'
import type {EventLoop} from '../../tunnel/event-loop.ts'
import type {ClientConnection, ForwardingEngine, ForwardingHost} from './host.ts'
import type {Carrier, Stream} from '../../tunnel/stream.ts'
import type {Tunnel} from '../../tunnel/tunnel.ts'
import type {LaneState} from '../../protocol/proxy-talk.ts'
import {askOnce} from './outgoing/ask-once.ts'
import {Turns} from './crossing/turns.ts'
import {FinishedTransactions} from './crossing/decider.ts'
import {OwnRequests} from './own-requests.ts'

const RETRY_MS = 3
const RETRIES_PER_MS = 200
const CONFIRM_MS = 100
/**
 * The most senders that send in one turn. After a failover all of them are ready, and heartbeats must still get
 * through.
 */
const TURN_SENDERS = 500

export class Dispatcher implements Forwarding, ForwarderDispatch {
  readonly engine: ForwardingEngine
  readonly loop: EventLoop
  readonly retrySessions: RetrySessions
  readonly stamps = new Stamps()
  readonly deliveryRounds = new DeliveryRounds((done) => awaitAllDeliveries(this.engine, done))
  readonly switchPause: SwitchPause
  readonly tunnels: TunnelPool
  readonly queues: QueuePool = new QueuePool(this)
  readonly listeners = new Set<Listening>()
  readonly lastPops = new LastPops()
  readonly joinedReplies = new ReplyWriter()
  readonly finished: FinishedTransactions = new FinishedTransactions(this)
  readonly turns: Turns = new Turns(this)
  readonly #host: ForwardingHost
  readonly #own: OwnRequests
  readonly #idling = new Set<{closeIdle(): boolean}>()
  readonly #soon: Pick<Sender, 'send'>[] = []
  readonly #later = new Set<Sender>()
  readonly #unfinished = new Map<string, BatchRunner>()
  #unconfirmed = new Set<{confirm(): void}>()
  #retryMs = RETRY_MS
  #transactionCount = 0

  constructor(engine: ForwardingEngine, host: ForwardingHost) {
    this.engine = engine
    this.loop = host.loop
    this.#host = host
    this.#own = new OwnRequests(this, host)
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
    return new Forwarder(this, connection)
  }

  takeBatches(session: Session): void {
    const connection = this.#host.find(session)
    if (connection && !(connection.router instanceof BatchReceiver))
      connection.router = new BatchReceiver(this, connection, this.#unfinished)
  }

  readonly #accept = (stream: Stream, entryNode: string, address: string): void => {
    stream.reader = new ForwardedSession(this, this.#host, this.#unfinished, stream, {entryNode, address})
  }

  acceptLane(stream: Stream, address: string, state: LaneState): void {
    stream.reader = new ProxyLane(this, this.#host, this.#unfinished, stream, {address, state})
  }

  /** The host calls it after each tick of the cluster. */
  tick(): void {
    const {cluster} = this.engine
    if (cluster === null) return
    this.tunnels.tick(cluster)
    this.lastPops.tick(this.loop.now())
    for (const listener of this.listeners) listener.listen()
  }

  get sendsBatches(): boolean {
    return !this.engine.roles.isPassing
  }

  get reportsPauses(): boolean {
    return (this.engine.cluster?.map.level ?? LEVEL_10) >= LEVEL_10
  }

  get laneDatabase(): number | null {
    const {databases} = this.engine
    if (!this.sendsBatches || !isLive(databases.spread) || notifiesOfWrites(this.engine)) return null
    return databases.indexOf(SPREAD_TAG)
  }

  newTransactionId(): string {
    return `${this.#host.name}.${++this.#transactionCount}`
  }

  get missesMaster(): boolean {
    return this.tunnels.missesMaster
  }

  tunnelTo(bucket: number): Tunnel | null {
    const {roles, cluster, nodeId} = this.engine
    if (roles.isPassing) return this.#host.source.tunnel
    if (!isElsewhere(roles, bucket)) return this.tunnels.toSelf
    const master = cluster?.map.members[cluster.map.master[bucket]!]
    return master && !master.isDown && master.id !== nodeId ? this.tunnels.to(master) : null
  }

  tunnelsToOthers(): Tunnel[] {
    const {cluster, nodeId} = this.engine
    const others = cluster?.map.members.filter(
      (member) => member && !member.isDown && !member.isVoterOnly && member.id !== nodeId,
    )
    return others?.flatMap((member) => this.tunnels.to(member!) ?? []) ?? []
  }

  watchIdle(streams: {closeIdle(): boolean}): void {
    if (this.#idling.size === 0) this.loop.after(STREAM_IDLE_MS, this.#closeIdle)
    this.#idling.add(streams)
  }

  readonly #closeIdle = (): void => {
    for (const streams of this.#idling) if (!streams.closeIdle()) this.#idling.delete(streams)
    if (this.#idling.size > 0) this.loop.after(STREAM_IDLE_MS, this.#closeIdle)
  }

  wasTooBusy(tunnel: Carrier): boolean {
    return this.tunnels.tooBusy.has(tunnel)
  }

  soon(sender: Pick<Sender, 'send'>): void {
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

  unblock(session: Session, isError: boolean): boolean {
    return this.#host.find(session)?.router?.unblock?.(isError) ?? false
  }

  changed(session: Session): void {
    this.#host.find(session)?.router?.changed?.()
  }

  invalidate(session: Session, keys: readonly Buffer[] | null): void {
    this.#host.find(session)?.push((out) => writeNote(out, NOTE_INVALIDATE, () => keys && writeKeys(out, keys)))
  }

  served({session, command, request}: BlockedRequest, reply: Buffer): void {
    const putBack = putBackOf(command, request)
    if (putBack !== null) this.lastPops.note(session, putBack, reply, this.loop.now())
  }

  putBackLast(token: string, checksum: number): boolean {
    const pop = this.lastPops.take(token, checksum)
    if (pop !== null) this.putBack(pop.database, pop.args)
    return pop !== null
  }

  putBack(database: number, args: readonly (string | Buffer)[]): void {
    this.#own.putBack(database, args)
  }

  ask(database: number, args: readonly (string | Buffer)[], done: (reply: Buffer) => void, bucket?: number): void {
    this.#own.ask({database}, args, done, bucket)
  }

  transact(
    {database, proto}: Pick<Session, 'database' | 'proto'>,
    args: readonly (string | Buffer)[],
    done: (reply: Buffer) => void,
  ): void {
    this.#own.transact({database, proto}, args, done)
  }

  askMaster(bucket: number, words: readonly string[], done: (reply: Buffer | null) => void): () => void {
    const tunnel = this.engine.roles.isPassing ? null : this.tunnelTo(bucket)
    if (tunnel !== null) return askOnce(tunnel, words, done)
    done(null)
    return () => undefined
  }

  writeToEach(
    database: number,
    buckets: readonly number[],
    args: readonly string[],
    done: (reply: Buffer) => void,
  ): void {
    this.#own.writeToEach(database, buckets, args, done)
  }
}
