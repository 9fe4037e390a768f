/**
 * Decides when a reply may be sent. Every in-sync replica must have acknowledged all data that the reply depends on
 * (rules R3 and R6). The lease must also be valid, which is checked after the value was read (R7).
 *
 *   execute ... touch(bucket)      the reply depends on these keys of this bucket, or on all of it
 *   end of the chunk: seal         nothing unacknowledged, lease good -> the replies go out as they are;
 *                                  else a barrier: the connection keeps them, and those behind them
 *   acknowledgements, leases       open barriers, in any order; a connection sends from the front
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

/** In place of a bucket: all of them. */
const ALL = -1

export interface Barrier {
  readonly session: Client
  readonly buckets: readonly number[]
  /** What its replies speak of, if there was no lease to look at them with; else empty. ALL: every bucket. */
  readonly unproven: readonly number[]
  /** Highest ticket of what they speak of in those buckets. */
  readonly ticket: number
  isOpen: boolean
  /** Its replies wait; false while they may still leave with the turn (`GateHost.release` is not called then). */
  isDelayed: boolean
}

export interface GateHost {
  /** Barriers of this session were opened. */
  release(session: Client): void
  /** Cuts the session off, its waiting replies unsent. */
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
   * Of these the first `#touchedCount` count: an array that is emptied gives its room away, and each chunk would make
   * it again.
   */
  readonly #touched: number[] = []
  #touchedCount = 0
  #ticket = 0
  /**
   * Buckets that fell since anybody who waits was looked at, and whether all of their changes were acknowledged then.
   */
  readonly #fallen = new Map<number, boolean>()
  /** Their barriers are dropped together: a tunnel takes thousands of sessions with it. */
  readonly #gone = new Set<Client>()
  /** False: no barrier has anything unproven. */
  #hasUnproven = false
  /** Chunks of replies that spoke of keys: it shows whether clients are active. */
  sealCount = 0
  /** Monotonic ms until which reads may be answered. */
  leaseUntil = Number.NEGATIVE_INFINITY
  /** Injected bugs. */
  isAckEarly = false
  isReadDirty = false
  isLeaseIgnored = false

  /** `renewLease` is called when the lease has run out at the moment of an answer, and may renew it at once. */
  constructor(effects: Effects, sets: ReplicaSets, host: GateHost, renewLease: (now: number) => void) {
    this.#renewLease = renewLease
    this.#effects = effects
    this.#sets = sets
    this.#host = host
  }

  /** Sessions whose replies wait. */
  get waitingCount(): number {
    this.#dropGone()
    return this.#barriers.length
  }

  /** The command that was just executed read or changed this bucket; `request`: only its own keys. */
  touch(bucket: number, isWrite: boolean, command: KeyPositions | null = null, request: Request | null = null): void {
    this.#note(bucket)
    let ticket = this.#effects.ticketOf[bucket]!
    if (ticket === 0 || this.#sets.isAlone || this.isAckEarly || (this.isReadDirty && !isWrite)) return
    if (this.#sets.isClean(bucket, ticket)) return
    if (command !== null && request !== null) {
      ticket = this.#ticketOfKeys(bucket, command, request)
      if (this.#sets.isClean(bucket, ticket)) return
    }
    if (ticket > this.#ticket) this.#ticket = ticket
    const {length} = this.#buckets
    if (length === 0 || this.#buckets[length - 1] !== bucket) this.#buckets.push(bucket)
  }

  /**
   * Others who change the bucket do not hold up who reads something else in it: with disks, or a large bucket, that
   * would be nearly everybody.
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

  /** The command read or changed all buckets, or all of this range. */
  touchAll(isWrite: boolean, first = 0, last = BUCKET_COUNT - 1): void {
    this.#note(ALL)
    const {ticketOf} = this.#effects
    for (let bucket = first; bucket <= last; bucket++) if (ticketOf[bucket] !== 0) this.touch(bucket, isWrite)
  }

  /**
   * The replies of one session end here. Null: they may leave. Else they wait for the barrier. `now`: monotonic ms,
   * read after the commands were executed.
   */
  seal(session: Client, now: number): Barrier | null {
    const count = this.#touchedCount
    if (count === 0) return null
    this.#touchedCount = 0
    this.sealCount++
    this.#cutOff()
    if (now >= this.leaseUntil && !this.isLeaseIgnored) this.#renewLease(now)
    const hasLease = now < this.leaseUntil || this.isLeaseIgnored
    if (this.#buckets.length === 0 && hasLease) return null
    const unproven = hasLease ? [] : this.#touched.slice(0, count)
    const barrier = {session, buckets: this.#buckets, unproven, ticket: this.#ticket, isOpen: false, isDelayed: true}
    this.#buckets = []
    this.#ticket = 0
    this.#barriers.push(barrier)
    this.groupCommit.waits(session, now)
    if (unproven.length > 0) this.#hasUnproven = true
    return barrier
  }

  /** Something was acknowledged, the lease renewed or the in-sync sets changed: opens what can be opened. */
  progress(now: number): void {
    this.#dropGone()
    this.#cutOff()
    if (this.#barriers.length === 0) return
    if (now >= this.leaseUntil && !this.isLeaseIgnored) return
    const opened: Client[] = []
    this.#retain((barrier) => {
      if (!this.#isClean(barrier)) return true
      barrier.isOpen = true
      if (barrier.isDelayed) opened.push(barrier.session)
      return false
    })
    for (const session of opened) this.#host.release(session)
  }

  /**
   * This node is not the bucket's master any more. Cuts those off who wait for changes of it that are not acknowledged,
   * since nobody knows what becomes of them, and those who wait for a lease with what they read in it: the next lease,
   * which comes with the news of the new master, does not make an old value true (the simulator's seed 302). `isClean`:
   * all changes are acknowledged.
   *
   * It is done before any barrier is opened or added, for all buckets that fell: often they all fall at once.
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

  /** Cuts off those of these sessions whose replies wait. */
  abortWhere(isMeant: (session: Client) => boolean): void {
    this.#dropGone()
    this.#abort(new Set(this.#barriers.map(({session}) => session).filter(isMeant)))
  }

  #abort(failed: ReadonlySet<Client>): void {
    if (failed.size === 0) return
    this.#retain(({session}) => !failed.has(session))
    for (const session of failed) this.#host.abort(session)
  }

  /** True while replies that were read without a lease wait for one. */
  isUnproven(bucket: number): boolean {
    if (!this.#hasUnproven) return false
    this.#dropGone()
    return this.#barriers.some(({unproven}) => unproven.includes(bucket) || unproven.includes(ALL))
  }

  /** The session is gone. */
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

  #isClean({buckets, ticket}: Barrier): boolean {
    return buckets.every((bucket) => this.#sets.isClean(bucket, ticket))
  }
}
