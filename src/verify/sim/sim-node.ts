/**
 * One process of the simulated cluster: the real engine and cluster core, on a simulated clock, network and disk. It
 * can be killed (it loses its memory and unsynced data), paused (nothing runs, the clock continues), suspended (the
 * clock stops too) and asked to leave.
 */
import {BareHost} from '../../threads/bare-host.ts'
import {Cluster} from '../../core/cluster/cluster.ts'
import {PARKED, WAITING} from '../../core/execution/context.ts'
import {GROUP_COMMIT_MS} from '../../core/cluster/peer/group-commit.ts'
import {Engine} from '../../core/engine.ts'
import {Session} from '../../core/execution/session/session.ts'
import {ReplyWriter} from '../../resp/reply-writer.ts'
import {decode} from './world/wire.ts'
import {SimLoop} from './world/sim-loop.ts'
import {openLogs} from './sim-logs.ts'
import {SimShutdown} from './sim-shutdown.ts'
import {lowerThresholds} from './thresholds.ts'
import type {ClusterEvent, ClusterHost} from '../../core/cluster/cluster-host.ts'
import type {RaftWrite} from '../../core/cluster/consensus/types.ts'
import type {Host} from '../../core/execution/host.ts'
import type {Endpoint} from './world/network.ts'
import type {SimJournal} from './world/sim-journal.ts'
import type {SimNodeOptions} from './sim-node-options.ts'
import type {Answer, Held, Pending} from './sim-requests.ts'
import type {MemberInfo} from '../../core/cluster/map/member.ts'

const TICK_MS = 25
/** The longest that a starting node refuses clients while it waits to be admitted to the cluster. */
const CLOSED_MS = 3_000

export class SimNode extends BareHost implements Endpoint, Host, ClusterHost {
  readonly id: string
  readonly incarnation: string
  readonly engine: Engine
  readonly cluster: Cluster
  readonly stopping: SimShutdown
  readonly #o: SimNodeOptions
  readonly #loop: SimLoop
  readonly #out = new ReplyWriter()
  readonly #pending = new Map<Session, Pending>()
  readonly #held = new Map<Session, Held>()
  #isDead = false
  #stallsNext = false
  #isStalled = false
  /** The remaining inputs of the turn in which the process was paused. */
  #restOfTurn: (() => void)[] = []
  /** The process' clock at the beginning of the turn. */
  #turnAt = 0
  #isWorkPlanned = false
  #sessions = 0
  #isOpen = false
  /** When the process was last resumed, in virtual ms. */
  resumedAt = 0
  /** The number of inputs that the process has run. Its state changes only during an input. */
  turns = 0
  #isGathering = false

  constructor(options: SimNodeOptions) {
    super()
    this.#o = options
    this.#loop = new SimLoop(options.schedule, options.turnMs, {
      beginTurn: () => void (this.#turnAt = this.#clock()),
      runInput: (run) => this.runInput(run),
      endTurn: () => this.endTurn(),
    })
    this.id = options.id
    this.incarnation = options.incarnation
    const {id, incarnation, port, log, journal, state, random, injectedBugs} = options
    this.engine = new Engine({nodeId: id, seed: random.next32(), now: this.#o.wallMs()}, this)
    if (options.isLong) {
      this.engine.firstStepBudget = 4
      this.engine.keyspace.types.documents.pieceBytes = 100
      this.engine.scripting.runner.firstRunMs = 0
    }
    const self: MemberInfo = {
      id,
      incarnation,
      host: '10.0.0.1',
      port,
      peerHost: '10.0.0.1',
      peerPort: port + 10_000,
      isVoterOnly: log !== null,
      ...(log && {log: log.mode}),
      ...(options.hasSubscribers && {standalonePort: port + 1_000}),
      ...((log ?? journal) && {hasDataDir: true}),
    }
    const common = {self, seed: random.next32(), now: this.#clock(), state, injectedBugs}
    const disks = openLogs(this, options, () => this.#clock())
    this.cluster = new Cluster(this.engine, {...common, ...disks}, this)
    this.engine.cluster = this.cluster
    this.stopping = new SimShutdown(this, options.schedule)
    if (options.isLong) lowerThresholds(this, {largeBytes: 1_000, partBytes: 2_000, longValueBytes: 1_000})
    options.disk.open(id)
    options.network.add(this)
    options.schedule.after(CLOSED_MS, () => (this.#isOpen = true))
    this.#planTick()
  }

  /** The disk of the node's journal, or null if it has none. */
  get ownDisk(): SimJournal | null {
    return this.#o.journal?.disk ?? null
  }

  // ---- life

  get isDead(): boolean {
    return this.#isDead
  }

  get isPaused(): boolean {
    return this.#loop.isPaused
  }

  /** True if clients can connect: the node was admitted to its cluster, or has waited CLOSED_MS for that. */
  get isOpen(): boolean {
    return this.#isOpen && !this.#isDead && !this.stopping.isClosed
  }

  get isBusy(): boolean {
    return this.#pending.size + this.#held.size > 0
  }

  /**
   * True if the lease would let the node reply now. False while its machine sleeps, because on waking it first learns
   * how long it slept.
   */
  get holdsLease(): boolean {
    return !this.#o.clock.isStopped && this.#clock() < this.cluster.gate.leaseUntil
  }

  turn(run: () => void): void {
    this.#enter(run)
  }

  isAlive(): boolean {
    return !this.#isDead
  }

  /** With `isPowerCut`, the journal also loses its unsynced data. */
  kill(isPowerCut = false): void {
    this.#isDead = true
    if (isPowerCut) this.#o.journal?.disk.cut()
    this.#loop.takeWaiting()
    this.#restOfTurn = []
    this.#o.network.remove(this, !isPowerCut && !this.stopping.hasEnded)
    this.scriptThreads.close()
    this.#o.disk.crash(this.id)
    this.#o.log?.disk.crash()
    for (const {answer} of this.#pending.values()) answer(null)
    for (const {answer} of this.#held.values()) answer(null)
    this.#pending.clear()
    this.#held.clear()
  }

  pause(): void {
    this.#loop.isPaused = true
  }

  /** Pauses the process and stops its monotonic clock until `resume`. */
  sleep(): void {
    this.pause()
    this.#o.clock.stop()
  }

  /** Stops in the middle of the next turn that answers a client. */
  pauseMidTurn(): void {
    this.#stallsNext = true
  }

  resume(): void {
    this.resumedAt = this.#o.schedule.now
    const sleptMs = this.#o.clock.goOn()
    if (sleptMs > 0 && !this.#o.injectedBugs.has('sleep-unnoticed')) this.cluster.membership.slept(sleptMs)
    this.#loop.isPaused = false
    this.#stallsNext = false
    this.#isStalled = false
    for (const run of this.#restOfTurn.splice(0)) {
      if (this.#isDead || this.isPaused) break
      this.runInput(run)
      this.endTurn()
    }
    for (const run of this.#loop.takeWaiting()) this.#enter(run)
  }

  // ---- clients

  /**
   * Runs a client's requests. `answer` gets all replies together, possibly much later. Returns a function that closes
   * the connection, and calls back when this process has noticed that or is dead.
   */
  request(requests: readonly Buffer[], answer: Answer, earlier?: Session): (then: () => void) => void {
    const session = earlier ?? new Session(++this.#sessions, 'client', 'here', this.#o.wallMs(), true)
    const read = (run: () => void, ifDead: () => void): void => {
      if (this.#isStalled) this.#restOfTurn.push(run)
      else this.#enter(run, ifDead)
    }
    read(
      () => this.#execute(session, {requests: requests.map(decode), replies: [], answer}),
      () => answer(null),
    )
    return (then) => read(() => this.#disconnect(session, then), then)
  }

  #disconnect(session: Session, then: () => void): void {
    this.#pending.delete(session)
    this.#held.delete(session)
    this.engine.disconnect(session)
    then()
  }

  #execute(session: Session, pending: Pending): void {
    for (let request = pending.requests[0]; request; request = pending.requests[0]) {
      this.#out.clear()
      this.engine.setTime(this.#o.wallMs())
      const verdict = this.engine.execute(session, request, this.#out)
      if (verdict === PARKED || verdict === WAITING) {
        this.#pending.set(session, pending)
        return
      }
      this.#answered(pending)
    }
    this.#answer(session, pending)
  }

  #answered({requests, replies}: Pending): void {
    requests.shift()
    replies.push(Buffer.from(this.#out.buf.subarray(0, this.#out.pos)))
  }

  /**
   * Sends the replies through the gate. A process can be paused here, after executing a command and before checking its
   * lease. Requests that arrive meanwhile are read and executed in the rest of that turn.
   */
  #answer(session: Session, {replies, answer}: Pending): void {
    const bytes = Buffer.concat(replies)
    const seal = (): void => {
      const now = this.#o.injectedBugs.has('lease-before-read') ? this.#turnAt : this.#clock()
      const barrier = this.cluster.gate.seal(session, now)
      if (barrier) this.#held.set(session, {barrier, bytes, answer})
      else answer(bytes)
    }
    if (!this.#stallsNext) return seal()
    this.#stallsNext = false
    this.#isStalled = true
    this.#loop.isPaused = true
    this.#held.set(session, {barrier: null, bytes, answer})
    this.#restOfTurn.push(() => {
      if (this.#held.delete(session)) seal()
    })
  }

  // ---- the engine's host

  complete(session: Session, write: (out: ReplyWriter) => void): void {
    const pending = this.#pending.get(session)
    if (!pending) return
    this.#pending.delete(session)
    this.#out.clear()
    write(this.#out)
    this.#answered(pending)
    this.#execute(session, pending)
  }

  completeWith(session: Session, pieces: readonly Buffer[]): void {
    this.complete(session, (out) => pieces.forEach((piece) => out.raw(piece)))
  }

  override close(session: Session): void {
    const pending = this.#pending.get(session)
    this.#pending.delete(session)
    pending?.answer(null)
  }

  wake(session: Session): void {
    this.#o.schedule.after(0, () =>
      this.#enter(() => {
        const pending = this.#pending.get(session)
        if (!pending) return
        this.#pending.delete(session)
        this.#execute(session, pending)
      }),
    )
  }

  push(_session: Session, _write: (out: ReplyWriter) => void): void {}

  override exit(reason: string): void {
    this.#o.trace(`${this.id.slice(0, 4)} exits: ${reason}`)
    this.kill()
  }

  requestWork(): void {
    if (this.#isWorkPlanned) return
    this.#isWorkPlanned = true
    this.#o.schedule.after(0.1, () =>
      this.#enter(() => {
        this.#isWorkPlanned = false
        this.engine.setTime(this.#o.wallMs())
        if (this.engine.work(this.#o.workBudget)) this.requestWork()
      }),
    )
  }

  // ---- the cluster's host

  /** The simulated network does not copy packets, and may deliver one late or twice. */
  readonly keepsPackets = true

  sendPacket(id: string, packet: Buffer): boolean {
    return this.#o.network.send(this, id, packet)
  }

  queuedBytes = (): number => 0

  /** Every turn ends with a flush. */
  flushSoon(): void {}

  persist(write: RaftWrite): void {
    this.#o.disk.write(this.id, write, () => this.#enter(() => this.cluster.persisted(write.id, this.#clock())))
  }

  setPeers(): void {}

  release(session: Session): void {
    const held = this.#held.get(session)
    if (!held?.barrier?.isOpen) return
    this.#held.delete(session)
    held.answer(held.bytes)
  }

  abort(session: Session): void {
    const held = this.#held.get(session)
    this.#held.delete(session)
    held?.answer(null)
  }

  event(name: ClusterEvent, detail: Readonly<Record<string, unknown>>): void {
    if (name === 'admitted') this.#isOpen = true
    if (name === 'cluster-stop') this.stopping.follow()
    this.#o.trace(`${this.id.slice(0, 4)} ${name} ${JSON.stringify(detail).slice(0, 300)}`)
  }

  // ---- the network

  receive(from: string, incarnation: string, packet: Buffer): void {
    // A copy: a doubled packet must not be changed by the first reader.
    this.#enter(() => this.cluster.receive(from, incarnation, Buffer.from(packet), this.#clock()))
  }

  connected(id: string, incarnation: string): void {
    this.#enter(() => this.cluster.connected(id, incarnation, this.#clock()))
  }

  disconnected(id: string): void {
    this.#enter(() => this.cluster.disconnected(id))
  }

  refused(id: string, incarnation: string): void {
    this.#enter(() => this.cluster.refused(id, incarnation, this.#clock()))
  }

  // ---- time

  #planTick(): void {
    this.#o.schedule.after(TICK_MS / this.#o.clock.drift, () => {
      if (this.#isDead) return
      this.#enter(() => this.tick())
      this.#planTick()
    })
  }

  protected tick(): void {
    this.engine.tick(this.#o.wallMs())
    if (!this.#isDead) this.cluster.tick(this.#clock())
  }

  /** Runs an input of this process. A paused process runs it later, and a dead one calls `ifDead` instead. */
  #enter(run: () => void, ifDead: () => void = () => undefined): void {
    if (this.#isDead) return ifDead()
    this.#loop.enter(run)
  }

  protected runInput(run: () => void): void {
    this.turns++
    this.engine.setTime(this.#o.wallMs())
    run()
  }

  protected endTurn(): void {
    if (this.#isDead) return
    this.cluster.flush(this.#clock())
    if (this.#isGathering || !this.cluster.gate.groupCommit.isGathering) return
    this.#isGathering = true
    this.#o.schedule.after(GROUP_COMMIT_MS, () => this.#enter(() => (this.#isGathering = false)))
  }

  #clock(): number {
    return this.#o.clock.now()
  }
}
