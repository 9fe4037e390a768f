/**
 * Forwards a session's requests for one bucket to its current master, and brings the replies back.
 *
 *   handed back          the master executed nothing further: all unanswered requests go to the next master
 *   the stream is lost   they go there too, and each runs once (batch-attempts.ts). The old server of a migration
 *                        gets none of them twice (migration-attempts.ts)
 *   no master            after DATABASE_PATIENCE_MS: CLUSTERDOWN, or `outcome unknown` for a request that may have run
 *
 * The batch of a sender outside the cluster is handed back to that sender in all three cases
 * (sender/passed-attempts.ts).
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {NO_BUCKET} from '../../execution/session/session.ts'
import {Outgoing, type Attempts} from '../outgoing/attempts.ts'
import {BatchAttempts} from './batch-attempts.ts'
import {MigrationAttempts} from './migration-attempts.ts'
import {
  NOTE_BLOCKED,
  NOTE_HANDED_BACK,
  NOTE_REPHRASED,
  NOTE_SPLIT,
  NOTE_TRANSACTION,
  NOTE_UNSERVED,
  NOTE_DECIDED,
  NOTE_STRAYED,
} from '../stream-protocol.ts'
import {Unanswered} from '../outgoing/unanswered.ts'
import type {Dispatch, Sender} from '../outgoing/dispatch.ts'
import type {ClientConnection, ForwardingEngine} from '../host.ts'
import type {MasterStream, Passenger} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {PassedAttempts} from './passed-attempts.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'
import type {Carrier} from '../../../tunnel/stream.ts'

/** If a master has kept the requests this long, it was the right one, and the timeout for finding a master restarts. */
const SETTLED_MS = 1_000
/** The bounds of the backoff before requests go again to a node that has handed them back. */
const RETRY_MS_MIN = 2
const RETRY_MS_MAX = 100
/** Another sender's batch waits only this long for a master, because that sender may reach one through another node. */
const PASSED_PATIENCE_MS = 500

export interface Addressee extends Pick<ClientConnection, 'relay' | 'relayPieces'> {
  /** Called when the transaction was executed, just before its reply is relayed. */
  executed(): void
  /** Called when replies were relayed, and their requests are removed from the unanswered ones. */
  answered(): void
  /** Called when the request has found no data at its master, and is blocked on a key. */
  blocked?(): void
  /** Called with the time of NOTE_DECIDED. */
  decided?(time: number): void
  /** Called when the first request, a script, needs other buckets. None of the sender's requests has run. */
  strayed?(): void
  /** Called when the database has become the spread one, so that the sender's requests need buckets. */
  reroute(): void
}

export class BatchSender extends Outgoing<SessionStreams> implements Passenger, Sender {
  readonly batches: BatchAttempts
  /** Set if the requests belong to another sender's batch. Changes only while no request is unanswered. */
  passed: PassedAttempts | null = null
  /** The protocol in use: `batches`, `passed` or `#migration`. */
  #attempts: Attempts
  readonly #migration: MigrationAttempts
  readonly #dispatch: Dispatch
  readonly #addressee: Addressee
  /** The stream on which the requests are in flight. */
  #carrying: MasterStream | null = null
  #isPlanned = false
  /**
   * Set while the requests find no master: since when, the tunnel that was tried last, and when they were last sent or
   * came back. Times are monotonic ms.
   */
  #stuck: {readonly since: number; tunnel: Carrier | null; at: number} | null = null

  constructor(dispatch: Dispatch, streams: SessionStreams, addressee: Addressee) {
    super(streams, new Unanswered())
    this.#dispatch = dispatch
    this.#addressee = addressee
    this.#migration = new MigrationAttempts(dispatch, this)
    this.#attempts = this.batches = new BatchAttempts(dispatch, this)
  }

  get awaitsPop(): boolean {
    return this.exclusive?.kind === 'blocking'
  }

  /** Schedules a `send`, as after requests were added. */
  plan(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    this.streams.plan(this)
  }

  /** Schedules sending the requests to this bucket of the spread database. */
  sendTo(keyBucket: number): void {
    this.keyBucket = keyBucket
    this.plan()
  }

  send(): void {
    this.#isPlanned = false
    if (this.unanswered.count === 0) return
    const master = this.#carrying ?? this.#findMaster()
    if (master === null) return
    this.#carrying = master
    const {sendable} = this.#attempts
    master.carry(this, sendable - this.unanswered.sentCount)
    this.unanswered.sendRest(master.stream, sendable)
    if (this.recalled === null) return
    // Repeat the recall, because the request may not have blocked yet.
    master.stream.tunnel.recall(master.stream.id)
    this.#dispatch.later(this)
  }

  /**
   * Returns the stream for the requests, after sending it the session's state. Null if the requests were answered here,
   * or will be retried later.
   */
  #findMaster(): MasterStream | null {
    const {exclusive, recalled} = this
    const attempts = this.#chooseProtocol()
    if (recalled !== null && !attempts.isInDoubt) {
      this.#drop(1)
      recalled()
      return null
    }
    const error = attempts.finalError()
    if (error !== null && attempts === this.passed) {
      this.#giveUp()
      return null
    }
    if (error !== null) {
      this.#dispatch.engine.stats.countError(error)
      this.answerHere(`-${error}\r\n`, 1)
      this.plan()
      return null
    }
    const {bucket} = attempts
    if (bucket === NO_BUCKET && !this.#dispatch.engine.roles.isPassing) {
      this.#addressee.reroute()
      return null
    }
    const tunnel = this.#dispatch.tunnelTo(bucket)
    if ((tunnel === null || this.#stuck !== null) && !this.#mayTry(tunnel)) return null
    const master = this.streams.over(tunnel!)
    const {watching} = this.streams
    const isWatchLost = exclusive?.kind === 'watched transaction' && !(watching.size === 1 && watching.has(master))
    if (isWatchLost && !attempts.isInDoubt) {
      this.answerHere(this.session.proto === 3 ? '_\r\n' : '*-1\r\n', 1)
      return null
    }
    if (attempts !== this.passed) master.endBatch()
    attempts.begin(master, isWatchLost)
    return master
  }

  /**
   * Picks the protocol. A request finishes in the protocol in which it was lost, because the other one would not find
   * its receipt.
   */
  #chooseProtocol(): Attempts {
    if (!this.#attempts.isRetrying)
      this.#attempts = this.passed ?? (this.#dispatch.sendsBatches ? this.batches : this.#migration)
    return this.#attempts
  }

  #mayTry(tunnel: Tunnel | null): boolean {
    const now = this.#dispatch.loop.now()
    const stuck = (this.#stuck ??= {since: now, tunnel: null, at: now})
    const pause = Math.min(RETRY_MS_MAX, RETRY_MS_MIN + (stuck.at - stuck.since) / 2)
    if (this.#hasWaitedTooLong(stuck.since, now)) this.#giveUp()
    else if (tunnel === null || (tunnel === stuck.tunnel && now - stuck.at < pause)) this.#dispatch.later(this)
    else {
      stuck.at = now
      return true
    }
    return false
  }

  #hasWaitedTooLong(since: number, now: number): boolean {
    const {cluster} = this.#dispatch.engine
    if (this.passed !== null) return now - since > PASSED_PATIENCE_MS
    if (cluster === null) return now - since > DATABASE_PATIENCE_MS
    // A node that has left the cluster learns of no new master, so it gives up quickly.
    return cluster.isGone ? now - since > RETRY_MS_MAX : cluster.stalls.hasWaitedTooLong(since, now)
  }

  #giveUp(): void {
    const {engine} = this.#dispatch
    const noMaster = noMasterError(engine, engine.databases.of(this.database).isSpread ? this.keyBucket : NO_BUCKET)
    const errors = this.#attempts.errors().map((error) => (error === ERR_NO_MASTER ? noMaster : error))
    if (this.passed === null) for (const error of errors) this.#dispatch.engine.stats.countError(error)
    this.answerHere(errors.map((error) => `-${error}\r\n`).join(''), errors.length)
  }

  /** Answers the first `count` unanswered requests with these replies, without a master. */
  answerHere(replies: string, count: number): void {
    this.#addressee.relay(Buffer.from(replies), 0, replies.length)
    this.#answered(count)
  }

  replies(bytes: Buffer, from: number, to: number, count: number): void {
    this.#addressee.relay(bytes, from, to)
    this.#answered(count)
  }

  longReply(pieces: readonly Buffer[]): void {
    this.#addressee.relayPieces(pieces)
    this.#answered(1)
  }

  #answered(count: number): void {
    const kind = this.exclusive?.kind
    const {streams} = this
    if (kind === 'watched transaction') streams.unwatch()
    if (kind === 'watch') {
      const master = this.#carrying
      if (
        master === null ||
        (this.keyBucket === NO_BUCKET && streams.watching.size > 0 && !streams.watching.has(master))
      ) {
        streams.unwatch()
        this.session.isDirty = true
      }
      if (master !== null) streams.watching.add(master)
      this.session.watchesElsewhere = true
    }
    this.#drop(count)
    this.#addressee.answered()
  }

  #drop(count: number): void {
    this.unanswered.drop(count)
    this.#stuck = null
    this.passed?.answered(count)
    this.batches.answered(count)
    this.#migration.answered(count)
    this.exclusive = this.recalled = null
    if (this.unanswered.sentCount > 0) return
    this.#carrying = null
    if (this.unanswered.count > 0) this.plan()
  }

  note(master: MasterStream, kind: number, body: Buffer): void {
    if (kind === NOTE_HANDED_BACK || kind === NOTE_UNSERVED) {
      if (kind === NOTE_UNSERVED) this.#attempts.unserved()
      else (this.passed ?? this.batches).handedBack(Number(body.toString()))
      this.streams.leave(master, false)
    } else if (kind === NOTE_STRAYED) {
      this.#dispatch.engine.databases.strays.add(body.toString('latin1'))
      this.#attempts.unserved()
      this.#sendAgain()
      if (this.passed === null) this.#addressee.strayed?.()
    } else if (kind === NOTE_DECIDED) this.#addressee.decided?.(Number(body.toString()))
    else if (kind === NOTE_SPLIT) {
      this.#attempts.unserved()
      this.#sendAgain()
    } else if (kind === NOTE_REPHRASED && this.passed?.mayBeRephrased) {
      this.passed.end('unserved', 0, body)
      this.streams.leave(master, false)
    } else if (kind === NOTE_REPHRASED) {
      this.unanswered.drop(1)
      this.unanswered.addBytes(body)
      this.unanswered.sentCount = 1
    } else if (kind === NOTE_TRANSACTION) {
      if (/^\*\d/.test(body.toString('latin1', 0, 2))) this.#addressee.executed()
      this.replies(body, 0, body.length, 1)
    } else if (kind === NOTE_BLOCKED) this.#addressee.blocked?.()
  }

  hasMovedFrom(tunnel: Carrier): boolean {
    if (this.#attempts === this.#migration || this.exclusive?.kind === 'unrepeatable') return false
    const {bucket} = this.#attempts
    return bucket !== NO_BUCKET && this.#dispatch.tunnelTo(bucket) !== tunnel
  }

  streamEnded(master: MasterStream, isLost: boolean): void {
    if (master !== this.#carrying) return
    if (isLost) this.#attempts.lost(master.stream.tunnel)
    const now = this.#dispatch.loop.now()
    const since = this.#stuck !== null && now - this.#stuck.at < SETTLED_MS ? this.#stuck.since : now
    this.#stuck = {since, tunnel: master.stream.tunnel, at: now}
    this.#sendAgain()
  }

  #sendAgain(): void {
    this.#carrying = null
    this.unanswered.sentCount = 0
    this.plan()
  }

  /** Drops all unanswered requests. If any is in flight, the caller must close the streams too. */
  close(): void {
    this.#drop(this.unanswered.count)
  }
}

/** The error for a missing master. It names a bucket of the spread database, because the other buckets still work. */
export function noMasterError({roles}: ForwardingEngine, bucket: number): string {
  return bucket < 0 || roles.isCutOff
    ? ERR_NO_MASTER
    : `CLUSTERDOWN Bucket ${bucket} has no master: see kv cluster check`
}
