/**
 * One try of a transaction over several buckets: it runs the plan's rounds on the masters, and collects their votes.
 * If anything goes wrong, it aborts every branch, and ends when all have answered. crossing.ts does the rest.
 */
import {assert} from '../../../base/assert.ts'
import {CROSSING_CHANGES_BYTES_MAX, REPLY_BYTES_MAX} from '../../../constants.ts'
import {encodeRequest} from '../../../resp/request-encoder.ts'
import {ERR_TOO_MANY_CHANGES} from '../../execution/commit/branch.ts'
import {TryAgain} from '../../execution/script-runner/crossing-script.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import {NO_BUCKET} from '../../execution/session/session.ts'
import {
  CHECKS_CLOCK,
  CONTROL_HOLD,
  CONTROL_PEEK,
  CONTROL_SLEEP,
  HOLDS_ALL,
  MAY_WRITE,
  TAKES_ALL,
  WILL_DECIDE,
  WITH_WATCHED,
} from '../branch-protocol.ts'
import {controlRequest} from '../stream-protocol.ts'
import {Link, type LinkOwner} from './link.ts'
import {bucketOfKey, type Call, type Plan, type Rest, type Round} from './plan.ts'
import type {Home} from '../../../record/intent.ts'
import type {Tunnel} from '../../../tunnel/tunnel.ts'
import type {Share} from '../../execution/search/shares.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {MasterStream} from '../outgoing/master-stream.ts'
import type {SessionStreams} from '../outgoing/session-streams.ts'
import type {Sleep} from './pops.ts'
import type {Carrier} from '../../../tunnel/stream.ts'

const ERR_LARGE_REPLIES = 'ERR the replies of a request over several buckets are too large. Nothing was changed'

/** The calls for more buckets take so long to build and send that their time might be late. */
export const MANY_BUCKETS_MIN = 2000
/** A try keeps that many buckets from other clients for at most this long, unless it gets the rest too. */
const GIVE_WAY_MS = 200
const SWEEPS_MAX = 10
/** A vote before all buckets are held saves a round trip, but must prepare the unchanged buckets too. */
const EARLY_VOTE_BUCKETS_MAX = 8

/** For each tunnel, the last ticket that its master has reported. */
const TICKETS = new WeakMap<Carrier, number>()

export interface TryOptions {
  readonly home: Home
  readonly since: number
  /** The time that all calls see, in Unix ms. With 0 the masters' clocks decide, after the rounds without calls. */
  readonly now: number
  readonly database: number
  /** The session's state for its masters, and whether the transaction leaves that as it is. */
  readonly state: string
  readonly keepsState: boolean
  readonly mayWrite: boolean
  /** A plan of one round may read without holding anything. */
  readonly mayPeek: boolean
  /** The buckets of the keys that the session watches on this node. Null if it watches nothing anywhere. */
  readonly watched: readonly number[] | null
  readonly sleep: Sleep | null
  /** The buckets because of which earlier tries were `slow`. */
  readonly inWay: ReadonlySet<number>
  /** Called once. `failure` is a setback or an error, and `bucket` one that it concerns. */
  ended(failure: string | null, bucket: number): void
}

export class Try implements LinkOwner {
  /** Set when the plan has returned. */
  reply: Buffer | null = null
  /** The frames of the messages, in the order of their calls. */
  readonly messages: Buffer[] = []
  readonly links: Link[] = []
  /** True if the votes were asked for when every branch had all its buckets. */
  holdsAll = false
  /** True once a round has asked for every bucket. */
  takesAll = false
  readonly #dispatch: Dispatch
  readonly #streams: SessionStreams
  readonly #o: TryOptions
  readonly #plan: Plan
  readonly #linkOf = new Map<number, Link>()
  #calls: readonly Call[] = []
  #replies: Buffer[] = []
  #published: [index: number, frames: Buffer][] = []
  /** The size of the round's replies, and of all messages. */
  #replyBytes = 0
  #messageBytes = 0
  #roundCount = 0
  /** How often the current round has asked the masters for all their buckets. */
  #sweepCount = 0
  #hasAll = false
  #now: number
  #isPeek = false
  #hasVoted = false
  #isResting = false
  #isWounded = false
  #failure: {readonly reason: string; readonly bucket: number} | null = null
  #isOver = false

  constructor(dispatch: Dispatch, streams: SessionStreams, plan: Plan, options: TryOptions) {
    this.#dispatch = dispatch
    this.#streams = streams
    this.#plan = plan
    this.#o = options
    this.#now = options.now
  }

  get home(): Home {
    return this.#o.home
  }

  get buckets(): ReadonlyMap<number, unknown> {
    return this.#linkOf
  }

  /** True if the plan has used no bucket but the home. */
  get staysHome(): boolean {
    return !this.takesAll && this.#linkOf.keys().every((bucket) => bucket === this.home.bucket)
  }

  /** Runs the plan up to its next round with requests. */
  advance(): void {
    while (this.#failure === null && !this.#owesReplies) {
      if (this.reply !== null) return this.#hasVoted ? this.#end() : this.#askForVotes()
      if (this.takesAll && !this.#hasAll) {
        this.#endSweep()
        continue
      }
      const step = this.#nextStep()
      if (step === null) return
      if (step.done) this.reply = step.value
      else if ('calls' in step.value) this.#send(step.value)
      else return this.#rest(step.value)
    }
  }

  #nextStep(): IteratorResult<Round | Rest, Buffer> | null {
    for (const [index, frames] of this.#published.sort((a, b) => a[0] - b[0]))
      if (!this.#calls[index]!.isQuiet) this.messages.push(frames)
    this.#published = []
    try {
      return this.#plan.next(this.#replies)
    } catch (error) {
      if (error instanceof TryAgain) this.fail(error.isSoon ? 'conflict' : 'paused')
      else if (error instanceof Refusal) this.fail(error.message)
      else this.fail(`${this.#dispatch.engine.faults.report(error, 'a transaction', 'unchanged')}. Nothing was changed`)
      return null
    }
  }

  #rest(rest: Rest): void {
    this.#isResting = true
    rest.wait(() => {
      this.#isResting = false
      this.advance()
    })
  }

  get #owesReplies(): boolean {
    return this.links.some(({owesReplies}) => owesReplies)
  }

  #send({calls, holds = [], takesAll = false, isLast = false, flags = 0}: Round): void {
    const {home, mayWrite, mayPeek, watched} = this.#o
    const isFirst = this.#roundCount++ === 0
    const knownCount = this.#linkOf.size
    const asksAll = takesAll && !this.#hasAll
    assert(!this.#hasVoted, 'no round follows the last one')
    this.takesAll ||= takesAll
    if (calls.length > 0) this.#now ||= Math.max(...this.links.map(({clock}) => clock))
    this.#calls = calls
    this.#replies = takesAll && this.#hasAll ? this.#bucketOfEach : new Array<Buffer>(calls.length)
    this.#replyBytes = 0
    this.#isPeek = isFirst && isLast && mayPeek
    if (isFirst && !this.#isPeek) {
      for (const bucket of [...(mayWrite ? [home.bucket] : []), ...(watched ?? [])]) this.#link(bucket)
      if (watched !== null) for (const master of this.#streams.watching) this.#linkOver(master)
    }
    for (const bucket of holds) this.#link(bucket)
    if (asksAll) for (const {first} of this.#shares) this.#link(first)
    for (let i = 0; i < calls.length; i++) this.#link(calls[i]!.bucket)?.calls.push(i)
    if (this.#failure !== null) return
    this.holdsAll = this.#hasAll || (!isFirst && this.#linkOf.size === knownCount)
    // A reader has nothing to prepare, so its vote must come after all its buckets are held.
    const votesEarly = mayWrite && this.#linkOf.size <= EARLY_VOTE_BUCKETS_MAX
    this.#hasVoted = isLast && (votesEarly || this.holdsAll || this.#isPeek)
    const vote = this.#hasVoted ? this.#voteFlags : null
    for (const link of this.links) {
      const isUsed = asksAll || link.isNew || link.calls.length > 0 || link.askedCount < link.buckets.length
      if (isUsed || vote !== null)
        link.send(isUsed ? this.#head(link, flags | (asksAll ? TAKES_ALL : 0), isFirst) : [], calls, vote)
    }
    if (asksAll || (calls.length === 0 && this.#linkOf.size - knownCount >= MANY_BUCKETS_MIN)) this.#giveWayLater()
  }

  get #shares(): readonly Share[] {
    const {cluster, search} = this.#dispatch.engine
    return search.shares.byMaster(search.shares.allBuckets, cluster?.map)
  }

  get #bucketOfEach(): Buffer[] {
    return this.links.flatMap(({heldCount, oneHeld}) => (heldCount > 0 ? Buffer.from(`:${oneHeld}\r\n`) : []))
  }

  /** Each master has taken what it serves. A bucket that was moving is in none, so the masters are asked again. */
  #endSweep(): void {
    const heldCount = this.links.reduce((sum, link) => sum + link.heldCount, 0)
    this.#hasAll = heldCount === this.#shares.reduce((sum, {count}) => sum + count, 0)
    if (this.#hasAll) this.#replies = this.#bucketOfEach
    else if (++this.#sweepCount === SWEEPS_MAX) this.fail('away')
    else this.#send({calls: [], takesAll: true})
  }

  /** A long script or a frozen master must not stop the whole database. The next try waits for it first. */
  #giveWayLater(): void {
    const round = this.#roundCount
    this.#dispatch.loop.after(GIVE_WAY_MS, () => {
      if (this.#roundCount !== round || this.#failure !== null) return
      const awaited = this.links.flatMap((link) => (link.owesReplies ? (link.awaited ?? link.buckets[0] ?? []) : []))
      const bucket = awaited.find((one) => !this.#o.inWay.has(one))
      if (bucket !== undefined) this.fail('slow', bucket)
    })
  }

  get #voteFlags(): number {
    return (this.holdsAll ? HOLDS_ALL : 0) | (this.#o.mayWrite ? WILL_DECIDE : 0)
  }

  #askForVotes(): void {
    this.holdsAll = this.#hasVoted = true
    for (const link of this.links) link.send([], [], this.#voteFlags)
    if (this.links.length === 0) this.#end()
  }

  #head(link: Link, callFlags: number, isFirst: boolean): Buffer[] {
    const {home, since, database, mayWrite, watched, sleep} = this.#o
    const {master} = link
    const now = this.#now
    if (this.#isPeek)
      return [controlRequest(CONTROL_PEEK, `${database} ${TICKETS.get(master.stream.tunnel) ?? 0} ${now}`)]
    const isWatching = isFirst && watched !== null && this.#streams.watching.has(master)
    const checks = (isWatching ? WITH_WATCHED : 0) | (isFirst && now > 0 ? CHECKS_CLOCK : 0)
    const flags = callFlags | checks | (mayWrite ? MAY_WRITE : 0)
    const buckets = link.buckets.slice(link.askedCount)
    const text = `${home.id} ${since} ${home.bucket} ${home.epoch} ${database} ${flags} ${now} ${buckets.join()}`
    const keys = sleep?.keys.filter((key) => buckets.includes(bucketOfKey(key))) ?? []
    if (keys.length === 0) return [controlRequest(CONTROL_HOLD, text)]
    this.#streams.sleeping.add(master)
    return [
      controlRequest(CONTROL_HOLD, text),
      encodeRequest(['', CONTROL_SLEEP, `${sleep!.type} ${sleep!.least}`, ...keys]),
    ]
  }

  /** The link to the master that has the bucket in this try. Null if there is none, which fails the try. */
  #link(bucket: number): Link | null {
    const known = this.#linkOf.get(bucket)
    if (known !== undefined || this.#failure !== null) return known ?? null
    const tunnel = this.#dispatch.tunnelTo(bucket)
    if (tunnel === null) {
      this.fail('away', bucket)
      return null
    }
    const link = this.#linkOver(this.#streams.over(tunnel))
    link.buckets.push(bucket)
    this.#linkOf.set(bucket, link)
    return link
  }

  #linkOver(master: MasterStream): Link {
    for (const link of this.links) if (link.master === master) return link
    master.endBatch()
    master.tell(this.#o.state, this.#o.keepsState)
    this.links.push(new Link(this, master))
    return this.links.at(-1)!
  }

  tunnelTo(bucket: number): Tunnel | null {
    return this.#dispatch.tunnelTo(bucket)
  }

  replied(index: number, reply: Buffer): void {
    if (this.#failure !== null) return
    this.#replies[index] = reply
    if ((this.#replyBytes += reply.length) > REPLY_BYTES_MAX) this.fail(ERR_LARGE_REPLIES)
  }

  published(index: number, frames: Buffer): void {
    this.#published.push([index, frames])
    if ((this.#messageBytes += frames.length) > CROSSING_CHANGES_BYTES_MAX) this.fail(ERR_TOO_MANY_CHANGES)
  }

  wounded(id: string): void {
    this.#isWounded ||= id === this.#o.home.id
    if (this.#isWounded && this.links.some(({isWaiting}) => isWaiting)) this.fail('conflict')
  }

  progressed(): void {
    if (this.#isOver) return
    this.wounded('')
    if (this.#owesReplies) return
    if (this.#failure !== null) return this.#end()
    if (this.#o.watched !== null && this.#streams.session.isDirty) this.fail('dirty')
    else if (!this.#isResting) this.advance()
  }

  /** Called when one of the session's streams has ended. */
  lost(master: MasterStream): void {
    const link = this.links.find((one) => one.master === master)
    if (link === undefined) return
    link.isLost = true
    this.fail('away', link.buckets[0])
  }

  fail(reason: string, bucket: number = NO_BUCKET): void {
    if (this.#isOver) return
    if (this.#failure === null) {
      this.#failure = {reason, bucket}
      this.#plan.return(undefined as never)
      if (!this.#isPeek) for (const link of this.links) link.abort()
    }
    if (!this.#owesReplies) this.#end()
  }

  /** Drops the try, because the session's streams are being closed. */
  close(): void {
    this.#failure ??= {reason: 'away', bucket: NO_BUCKET}
    this.#isOver = true
    this.#plan.return(undefined as never)
  }

  #end(): void {
    if (this.#isOver) return
    this.#isOver = true
    for (const {master, vote} of this.links) if (vote !== null) TICKETS.set(master.stream.tunnel, vote.ticket)
    this.#o.ended(this.#failure?.reason ?? null, this.#failure?.bucket ?? NO_BUCKET)
  }
}
