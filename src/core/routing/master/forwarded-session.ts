/**
 * The master's side of a forwarded session: an ordinary connection over a stream. It hands a request back instead of
 * replying MOVED.
 */
import {BatchHeader} from '../../../protocol/batch-header.ts'
import {parseSafeInteger} from '../../../base/numbers.ts'
import {DEFAULT_USER} from '../../../base/user-names.ts'
import {DATABASES_MAX} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {BatchRunner, type BatchSource} from './batch-runner.ts'
import {DONE, ELSEWHERE, PARKED, WAITING} from '../../execution/context.ts'
import {untagged} from '../../execution/command/tagging.ts'
import {mayHavePublished, messageCount} from '../waking.ts'
import {REPLY_ON, type QueuedCommand} from '../../execution/session/session.ts'
import {endWatches} from '../../execution/admission/transaction-queue.ts'
import {
  CONTROL_BATCH,
  CONTROL_POSITION,
  CONTROL_STATE,
  CONTROL_UNWATCH,
  NOTE_BLOCKED,
  NOTE_HANDED_BACK,
  NOTE_PAUSED,
  NOTE_PUBLISHED,
  NOTE_REPHRASED,
  NOTE_SPLIT,
  NOTE_TRANSACTION,
  NOTE_UNSERVED,
  insertNote,
  noteOf,
  writeNote,
  writeRequest,
  NOTE_STRAYED,
} from '../stream-protocol.ts'
import {TUNNEL_SESSION_BYTES} from '../../../tunnel/limits.ts'
import {LaneRunner} from './lane-runner.ts'
import {CONTROL_LANE} from '../../../tunnel/lane-header.ts'
import {scriptName} from '../../execution/database/strays.ts'
import {CONTROL_DECIDE} from '../branch-protocol.ts'
import {BranchRunner} from './branch-runner.ts'
import type {Session} from '../../execution/session/session.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {ClientConnection, ForwardingEngine, ForwardingHost, Router} from '../host.ts'
import type {CrossingDispatch} from '../crossing/crossing.ts'
import type {SessionState} from '../stream-protocol.ts'
import type {Stream, StreamReader} from '../../../tunnel/stream.ts'
import type {Request} from '../../../resp/request.ts'

export class ForwardedSession implements Router, StreamReader, BatchSource {
  readonly isWaiting = false
  readonly isBlocked = false
  readonly stopsAtClose = true
  readonly #connection: ClientConnection
  readonly #engine: ForwardingEngine
  readonly #session: Session
  readonly #stream: Stream
  readonly #dispatch: CrossingDispatch
  readonly #header = new BatchHeader()
  readonly #batches: BatchRunner
  readonly #unfinished: Map<string, BatchRunner>
  /** Null until the stream is used as a lane. */
  #lane: LaneRunner | null = null
  /** Null until the session takes part in a transaction over several buckets. */
  #branch: BranchRunner | null = null
  /** The user's name, kept apart from the session so that receipts are still found after the user is deleted. */
  #user = DEFAULT_USER
  /** True while the next request waits until the earlier replies have been sent. */
  #isThrottled = false
  /** True if the entry node has recalled a blocking request that CLIENT PAUSE was holding. */
  #isRecalled = false
  /** True if the session's transaction has become a hold, and will be answered later. */
  #owesTransaction = false

  constructor(
    dispatch: CrossingDispatch,
    host: ForwardingHost,
    unfinished: Map<string, BatchRunner>,
    stream: Stream,
    {entryNode, address}: {entryNode: string; address: string},
  ) {
    const {engine} = dispatch
    this.#engine = engine
    this.#stream = stream
    this.#session = host.newSession(address, 0)
    this.#session.entryNode = entryNode
    this.#session.entryIndex = engine.cluster?.map.member(entryNode)?.index ?? NO_NODE
    this.#session.isAuthenticated = true
    this.#dispatch = dispatch
    this.#unfinished = unfinished
    this.#batches = new BatchRunner(engine, this.#session, this, unfinished)
    this.#connection = host.connect(this.#session, stream)
    this.#connection.router = this
  }

  execute(request: Request, out: ReplyWriter): number {
    const session = this.#session
    if (session.closesAfterReply) return DONE
    // This node may have heard of the user later than the entry node.
    if (session.user === this.#engine.users.nobody) this.#findUser()
    const isOnLane = this.#lane !== null && this.#lane.takesNext()
    if (request.len[0] === 0 && request.argc >= 3 && kindOf(request) !== CONTROL_DECIDE)
      return this.#control(request, out)
    this.#isThrottled = this.#stream.unreadBytes > TUNNEL_SESSION_BYTES
    if (this.#isThrottled) return PARKED
    if (isOnLane) return this.#lane!.execute(request, out)
    if (this.#branch?.isOpen) return this.#branch.execute(request, out)
    if (this.#isStarting || this.#isRecalled) {
      this.#writeLast(out, NOTE_HANDED_BACK)
      return DONE
    }
    const start = out.pos
    const {inTransaction} = session
    const messages = messageCount(this.#engine)
    const verdict = session.inTransaction ? this.#inTransaction(request, out) : this.#batches.execute(request, out)
    // The entry node has already counted MULTI and sent the replies OK and QUEUED, so do not repeat that here.
    if (session.inTransaction && !inTransaction) this.#engine.uncountLast()
    if (session.inTransaction) out.rewind(start)
    if (mayHavePublished(this.#engine, session, messages, verdict === WAITING))
      insertNote(out, start, NOTE_PUBLISHED, String(this.#engine.cluster?.selfIndex))
    if (verdict === WAITING) this.#reportBlocked(out)
    if (verdict === PARKED && session.isPaused && this.#dispatch.reportsPauses) writeNote(out, NOTE_PAUSED)
    if (verdict !== ELSEWHERE) return verdict
    this.#writeLast(out, this.#batches.isUnserved ? NOTE_UNSERVED : NOTE_HANDED_BACK)
    return DONE
  }

  /**
   * True while this node loads its data at startup. It then hands requests back, because the entry node's cluster map
   * may be stale. Only a node that loads a backup answers LOADING.
   */
  get #isStarting(): boolean {
    return this.#engine.isLoading && !this.#engine.cluster?.replica.isLoading
  }

  beforeSeal(): void {
    this.#batches.close()
    this.#lane?.beforeSeal()
  }

  wakeSoon(): void {
    this.#dispatch.wakeSoon(this.#connection)
  }

  run(request: Request, out: ReplyWriter): number {
    return request.len[0] === 0
      ? this.#needBranch().execute(request, out)
      : this.#engine.execute(this.#session, request, out)
  }

  #needBranch(): BranchRunner {
    return (this.#branch ??= new BranchRunner(this.#engine, this.#connection))
  }

  superseded(): void {
    this.close()
  }

  invalidate(): void {
    this.#engine.databases.forwarding?.invalidate(this.#session, null)
  }

  split(out: ReplyWriter): void {
    writeNote(out, NOTE_SPLIT)
  }

  #inTransaction(request: Request, out: ReplyWriter): number {
    let verdict = DONE
    writeNote(out, NOTE_TRANSACTION, () => (verdict = this.#batches.execute(request, out)))
    this.#owesTransaction = verdict === WAITING
    this.#leaveToEntryNode()
    return verdict
  }

  frame(pieces: readonly Buffer[]): readonly Buffer[] {
    if (!this.#owesTransaction) return pieces
    this.#owesTransaction = false
    this.#leaveToEntryNode()
    return noteOf(NOTE_TRANSACTION, pieces)
  }

  /** Undoes the subscriptions and the reply mode that a transaction has set here. The entry node handles those. */
  #leaveToEntryNode(): void {
    this.#engine.pubsub.forget(this.#session)
    this.#session.replyMode = REPLY_ON
  }

  #reportBlocked(out: ReplyWriter): void {
    const blocked = this.#engine.blocking.of(this.#session)
    if (blocked === undefined) return
    if (blocked.command.fullName === 'xread') writeNote(out, NOTE_REPHRASED, () => writeRequest(out, untagged(blocked)))
    writeNote(out, NOTE_BLOCKED)
  }

  /**
   * Hands a blocked request back before the stream closes. Otherwise the entry node could not know that it has popped
   * nothing.
   */
  beforeEnd(): void {
    const {blocking} = this.#engine
    if (!blocking.has(this.#session)) return
    blocking.forget(this.#session)
    this.handBack()
  }

  /** Hands the unfinished WAITING request back to the entry node. */
  handBack(): void {
    if (this.#lane?.isActive) return this.#lane.handBack()
    this.#connection.complete((out) => this.#writeLast(out, NOTE_UNSERVED))
  }

  #writeLast(out: ReplyWriter, kind: number): void {
    if (this.#session.strayed !== null) return this.#reportStray(out, this.#session.strayed)
    const {batch} = this.#session
    const promotedAt = batch && this.#engine.cluster?.master.promotedAt[batch.bucket]
    writeNote(out, kind, () => promotedAt && out.raw(Buffer.from(String(promotedAt))))
    this.#session.closesAfterReply = true
  }

  /** The stream stays open, because closing it would end the session's watches and empty its client's cache. */
  #reportStray(out: ReplyWriter, script: QueuedCommand): void {
    writeNote(out, NOTE_STRAYED, () => out.raw(Buffer.from(scriptName(script), 'latin1')))
    this.#session.strayed = null
    this.#session.closesAfterReply = this.#session.batch === null
    this.#batches.dropRest()
  }

  #control(request: Request, out: ReplyWriter): number {
    const {buf, off, len} = request
    const kind = kindOf(request)
    if (kind === CONTROL_LANE) {
      this.#batches.end()
      this.#lane ??= new LaneRunner(this.#dispatch, this.#connection, this.#unfinished, 'node')
      if (!this.#lane.begin(request, this.#user)) this.#stream.destroy()
    } else if (kind === CONTROL_BATCH) {
      const header = this.#header
      this.#batches.end()
      if (header.read(buf, off[2]!, len[2]!)) this.#batches.begin(header, this.#user)
      else if (len[2] !== 0) this.#stream.destroy()
    } else if (kind === CONTROL_POSITION) this.#batches.skipTo(parseSafeInteger(buf, off[2]!, len[2]!))
    else if (kind === CONTROL_UNWATCH) endWatches({session: this.#session, effects: this.#engine.effects})
    else if (kind === CONTROL_STATE) {
      const state = parseState(buf.toString('utf8', off[2], off[2]! + len[2]!))
      if (state === null) this.#stream.destroy()
      else this.#adopt(state)
    } else {
      this.#batches.end()
      return this.#needBranch().execute(request, out)
    }
    return DONE
  }

  #findUser(): void {
    const {users} = this.#engine
    this.#session.user = this.#user === users.root.name ? users.root : (users.named(this.#user) ?? users.nobody)
  }

  #adopt(state: SessionState): void {
    const session = this.#session
    const {tracking, monitors} = this.#engine
    this.#user = state.user ?? DEFAULT_USER
    this.#findUser()
    session.database = state.database
    session.proto = state.proto
    session.name = state.name
    session.clientId = state.id
    session.isNoTouch = state.isNoTouch
    session.isMonitor = state.isMonitor
    if (state.isMonitor) monitors.add(session)
    else monitors.delete(session)
    if (state.tracking === null || session.tracking?.options.isBroadcast) tracking.stop(session)
    if (state.tracking === null) return
    tracking.start(session, {...state.tracking, redirect: null})
    session.tracking!.isExcepted = state.isExcepted
  }

  data(bytes: Buffer, from: number, to: number): void {
    this.#connection.receiveForwarded(bytes, from, to)
  }

  recalled(): void {
    this.#branch?.recalled()
    this.#engine.blocking.handBack(this.#session)
    this.#isRecalled = this.#session.isPaused
    if (this.#isRecalled) this.#connection.wake()
  }

  drained(): void {
    if (this.#isThrottled) this.#connection.wake()
  }

  closed(): void {
    this.#batches.disconnect()
    this.#branch?.closed()
    this.#connection.onClose()
  }

  drain(then: () => void): void {
    then()
  }

  close(): void {
    this.#stream.destroy()
  }
}

function kindOf({buf, off}: Request): string {
  return String.fromCharCode(buf[off[1]!]!)
}

function parseState(text: string): SessionState | null {
  try {
    const state = JSON.parse(text) as SessionState
    const {database, proto, name, tracking} = state
    const texts = [name, ...(tracking === null ? [] : tracking.prefixes)]
    const isDatabase = Number.isInteger(database) && database >= 0 && database < DATABASES_MAX
    return isDatabase && (proto === 2 || proto === 3) && texts.every((one) => typeof one === 'string') ? state : null
  } catch {
    return null
  }
}
