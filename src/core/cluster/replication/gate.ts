/**
 * Decides when a reply may be sent. Every in-sync replica must have acknowledged all data that the reply depends on
 * (rules R3 and R6), and that data must be in this node's journal file. The lease must also be valid, which is checked
 * after the value was read (R7).
 *
 *   execute ... touch(bucket)      the reply depends on these keys of this bucket, or on all of it
 *   end of the chunk: seal         nothing unacknowledged, lease good -> the replies go out as they are;
 *                                  else a barrier: the connection keeps them, and those behind them
 *   acknowledgements, leases       open barriers, in any order; a connection sends from the front
 *
 * A reply also waits until the other nodes have the messages that its request has published
 * (execution/pubsub/confirmations.ts). That alone needs no lease.
 *
 * A record that a replica refused, because there is a newer epoch, may or may not survive. The sessions that wait for
 * it are disconnected, so that their clients know that the outcome is unknown.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {GroupCommit} from '../peer/group-commit.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {ReplicaSets} from './replica-sets.ts'
import type {Request} from '../../../resp/request.ts'
import type {Client, KeyPositions} from '../clients.ts'

/** A pseudo bucket number that stands for all buckets. */
const ALL = -1
const NO_BUCKETS: readonly number[] = []

export interface Barrier {
  readonly session: Client
  /** The buckets whose changes lack an acknowledgement or a sync. */
  readonly buckets: readonly number[]
  /**
   * The buckets that were accessed without a valid lease. Their replies wait for the next lease. Empty if the lease was
   * valid, and ALL stands for every bucket.
   */
  readonly unproven: readonly number[]
  /** The highest ticket of the changes that the replies depend on. */
  readonly ticket: number
  /** False if the replies depend on no bucket, and wait only for a message. */
  readonly needsLease: boolean
  /** The number of the last message that the requests have published, or 0. */
  readonly message: number
  /** Monotonic ms. */
  readonly sealedAt: number
  isOpen: boolean
  /**
   * False while the replies may still leave with the current turn. Opening the barrier then does not call
   * `GateHost.release`.
   */
  isDelayed: boolean
}

export interface GateHost {
  /** Called when barriers of this session have opened, so that their replies can be sent. */
  release(session: Client): void
  /** Disconnects the session without sending its delayed replies. */
  abort(session: Client): void
}

export class Gate {
  readonly groupCommit = new GroupCommit()
  readonly #effects: Effects
  readonly #sets: ReplicaSets
  readonly #host: GateHost
  readonly #renewLease: (now: number) => void
  #barriers: Barrier[] = []
  #buckets: number[] = []
  /**
   * The buckets that the current chunk accessed. Only the first `#touchedCount` are valid, because emptying the array
   * would free its storage and every chunk would allocate it again.
   */
  readonly #touched: number[] = []
  #touchedCount = 0
  #ticket = 0
  /**
   * The buckets that this node lost since the barriers were last checked. The value is true if all changes of the
   * bucket were acknowledged at that moment.
   */
  readonly #fallen = new Map<number, boolean>()
  /** Closed sessions. Their barriers are removed in one pass, because a broken tunnel closes thousands at once. */
  readonly #gone = new Set<Client>()
  /** False only if no barrier has `unproven` buckets, which saves searching them. */
  #hasUnproven = false
  /** False only if no barrier waits for nothing but the journal's write. */
  #awaitsWrite = false
  /** Counts the chunks of replies that accessed keys. The copier uses it to detect active clients. */
  sealCount = 0
  /** Monotonic ms until which reads may be answered. */
  leaseUntil = Number.NEGATIVE_INFINITY
  /** The number up to which this node's published messages may be acknowledged. */
  confirmedMessage = 0
  /** The highest `message` of any barrier so far. */
  #lastMessage = 0
  /** Injected bugs. */
  isAckEarly = false
  isReadDirty = false
  isLeaseIgnored = false

  /** `renewLease` is called if the lease has expired when a reply is due. It may renew the lease synchronously. */
  constructor(effects: Effects, sets: ReplicaSets, host: GateHost, renewLease: (now: number) => void) {
    this.#renewLease = renewLease
    this.#effects = effects
    this.#sets = sets
    this.#host = host
  }

  /** The number of barriers that are still closed. */
  get waitingCount(): number {
    this.#dropGone()
    return this.#barriers.length
  }

  /**
   * Notes that the command just executed read or changed this bucket. If `command` and `request` are given, the reply
   * depends only on the request's keys.
   */
  touch(bucket: number, isWrite: boolean, command: KeyPositions | null = null, request: Request | null = null): void {
    this.#note(bucket)
    let ticket = this.#effects.ticketOf[bucket]!
    if (ticket === 0 || this.isAckEarly || (this.isReadDirty && !isWrite)) return
    const sets = this.#sets
    const isClean = sets.isAlone || sets.isClean(bucket, ticket)
    if (isClean && (ticket <= this.#ticket || (!isWrite && sets.isWritten(ticket)))) return
    // A write that waits only for the journal nearly always has the bucket's newest ticket, so its keys are not hashed.
    if (command !== null && request !== null && !(isClean && isWrite))
      ticket = this.#ticketOfKeys(bucket, command, request)
    if (ticket > this.#ticket) this.#ticket = ticket
    if (isClean || sets.isClean(bucket, ticket)) return
    const {length} = this.#buckets
    if (length === 0 || this.#buckets[length - 1] !== bucket) this.#buckets.push(bucket)
  }

  /**
   * Returns the highest ticket of the request's own keys, so that the reply does not wait for writes to other keys.
   * With disks or a large bucket, some other key nearly always has an unacknowledged write.
   */
  #ticketOfKeys(bucket: number, command: KeyPositions, request: Request): number {
    const effects = this.#effects
    const {buf, off, len} = request
    const last = command.lastKeyOf(request)
    let ticket = 0
    for (let i = command.firstKeyOf(request); i <= last; i = command.nextKey(i, last)) {
      const hash = effects.keyspace.hash(buf, off[i]!, len[i]!)
      ticket = Math.max(ticket, effects.ticketOfKey(bucket, hash))
    }
    return ticket
  }

  #note(bucket: number): void {
    const count = this.#touchedCount
    if (count > 0 && this.#touched[count - 1] === bucket) return
    this.#touched[count] = bucket
    this.#touchedCount = count + 1
  }

  /** The reply depends on this node being the master of all buckets that it serves. */
  touchLease(): void {
    this.#note(ALL)
  }

  /** True if no reply would wait for a change of this bucket. */
  isAcknowledged(bucket: number): boolean {
    return this.#sets.isClean(bucket, this.#effects.ticketOf[bucket]!)
  }

  /** Notes that the command read or changed every bucket from `first` to `last`. */
  touchAll(isWrite: boolean, first = 0, last = BUCKET_COUNT - 1): void {
    this.#note(ALL)
    const {ticketOf} = this.#effects
    for (let bucket = first; bucket <= last; bucket++) if (ticketOf[bucket] !== 0) this.touch(bucket, isWrite)
  }

  /**
   * Ends a session's chunk of replies. Returns the barrier that they must wait for, or null if they may be sent now.
   * `now` is in monotonic ms, and must be read after the commands were executed.
   */
  seal(session: Client, now: number): Barrier | null {
    const count = this.#touchedCount
    const message = session.awaitedMessage
    if (count === 0) return message === 0 ? null : this.#addBarrier(session, NO_BUCKETS, false, now)
    this.#touchedCount = 0
    this.sealCount++
    this.#cutOff()
    if (now >= this.leaseUntil && !this.isLeaseIgnored) this.#renewLease(now)
    const hasLease = now < this.leaseUntil || this.isLeaseIgnored
    if (this.#buckets.length === 0 && hasLease && message === 0 && this.#sets.isWritten(this.#ticket)) {
      this.#ticket = 0
      return null
    }
    this.groupCommit.waits(session, now)
    return this.#addBarrier(session, hasLease ? NO_BUCKETS : this.#touched.slice(0, count), true, now)
  }

  #addBarrier(session: Client, unproven: readonly number[], needsLease: boolean, now: number): Barrier {
    const message = session.awaitedMessage
    const isClean = this.#buckets.length === 0
    const barrier = {
      session,
      buckets: isClean ? NO_BUCKETS : this.#buckets,
      unproven,
      ticket: this.#ticket,
      needsLease,
      message,
      sealedAt: now,
      isOpen: false,
      isDelayed: true,
    }
    if (isClean) this.#awaitsWrite = true
    else this.#buckets = []
    this.#ticket = session.awaitedMessage = 0
    this.#barriers.push(barrier)
    if (message > this.#lastMessage) this.#lastMessage = message
    if (unproven.length > 0) this.#hasUnproven = true
    return barrier
  }

  /**
   * Opens the barriers that need not wait any longer. Called after an acknowledgement, a lease renewal or a change of
   * the in-sync sets.
   */
  progress(now: number): void {
    this.#dropGone()
    this.#cutOff()
    if (this.#barriers.length === 0) return
    const hasLease = now < this.leaseUntil || this.isLeaseIgnored
    if (!hasLease && this.#lastMessage === 0) return
    const opened: Client[] = []
    this.#awaitsWrite = false
    this.#retain((barrier) => {
      if ((barrier.needsLease && !hasLease) || !this.#isClean(barrier)) return true
      if (!this.#sets.isWritten(barrier.ticket)) return (this.#awaitsWrite = true)
      barrier.isOpen = true
      if (barrier.isDelayed) opened.push(barrier.session)
      return false
    })
    for (const session of opened) this.#host.release(session)
  }

  /** Like `progress`, after the journal has written entries. */
  wrote(now: number): void {
    if (this.#awaitsWrite) this.progress(now)
  }

  /**
   * Called when this node stops being the bucket's master. Disconnects the sessions that wait for unacknowledged
   * changes of the bucket, because the outcome is unknown. Also disconnects those that read the bucket without a lease:
   * the next lease arrives with the news of the new master, and does not make the old value current (the simulator's
   * seed 302). `isClean` is true if all changes of the bucket are acknowledged.
   *
   * Buckets are often lost all at once, so the work is deferred and done in one pass before any barrier is opened or
   * added.
   */
  fail(bucket: number, isClean = false): void {
    if (this.#barriers.length > 0) this.#fallen.set(bucket, isClean && this.#fallen.get(bucket) !== false)
  }

  #cutOff(): void {
    const fallen = this.#fallen
    if (fallen.size === 0) return
    this.#dropGone()
    const failed = new Set<Client>()
    for (const {session, buckets, unproven} of this.#barriers) {
      const isLost = buckets.some((bucket) => fallen.get(bucket) === false)
      if (isLost || unproven.some((bucket) => bucket === ALL || fallen.has(bucket))) failed.add(session)
    }
    fallen.clear()
    this.#abort(failed)
  }

  /** True while a reply may be waiting for a published message. */
  get awaitsMessages(): boolean {
    return this.#lastMessage > this.confirmedMessage
  }

  /** Disconnects the sessions that have a closed barrier which matches `isMeant`. */
  abortWhere(isMeant: (barrier: Barrier) => boolean): void {
    this.#dropGone()
    this.#abort(new Set(this.#barriers.filter(isMeant).map(({session}) => session)))
  }

  #abort(failed: ReadonlySet<Client>): void {
    if (failed.size === 0) return
    this.#retain(({session}) => !failed.has(session))
    for (const session of failed) this.#host.abort(session)
  }

  /** True while replies that read this bucket without a lease wait for a new lease. */
  isUnproven(bucket: number): boolean {
    if (!this.#hasUnproven) return false
    this.#dropGone()
    return this.#barriers.some(({unproven}) => unproven.includes(bucket) || unproven.includes(ALL))
  }

  /** Drops the barriers of a closed session. */
  forget(session: Client): void {
    this.groupCommit.forget(session)
    if (this.#barriers.length > 0) this.#gone.add(session)
  }

  #dropGone(): void {
    if (this.#gone.size === 0) return
    this.#retain(({session}) => !this.#gone.has(session))
    this.#gone.clear()
  }

  #retain(isWaiting: (barrier: Barrier) => boolean): void {
    this.#barriers = this.#barriers.filter(isWaiting)
    this.#hasUnproven &&= this.#barriers.some(({unproven}) => unproven.length > 0)
  }

  #isClean({buckets, ticket, message}: Barrier): boolean {
    return message <= this.confirmedMessage && buckets.every((bucket) => this.#sets.isClean(bucket, ticket))
  }
}
