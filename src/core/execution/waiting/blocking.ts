/**
 * Requests that block until a key has data for them: BLPOP and related commands, of every type.
 *
 *   the command finds nothing -> `wait`       it is answered later, and its keys are watched as WATCH does
 *   a key changes             -> `isReady`    the command, transaction or job that changed it ends before `serve` is
 *                                             called
 *   `serve`                                   the blocked requests are executed again, in arrival order, while the key
 *                                             has data for them
 *   `deliver`                                 sends their replies, but not while another client is served, since both
 *                                             use the same buffer
 *
 * An element is popped when the request is executed again, so no other client comes in between. The gate holds the
 * reply like that of any write. An empty reply is held like that of a read, because another node may have been the
 * master all along.
 *
 * A request stops blocking when its client disconnects, on timeout or on CLIENT UNBLOCK. If its bucket gets another
 * master, it is redirected.
 */
import {TYPE_PART} from '../../storage/keyspace/node.ts'
import {WaitedKey} from './waited-key.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Command} from '../command/command.ts'
import type {Host} from '../host.ts'
import type {Session} from '../session/session.ts'
import type {Watches} from '../../storage/changes/watches.ts'
import type {Request} from '../../../resp/request.ts'

/** The most replies in one step of background work. Each costs a write to a socket. */
const STEP_ANSWERS = 200
const MINUS = 45

/** The reply, in RESP, of a request that CLIENT UNBLOCK has ended. */
export function unblockedReply(proto: number, isError: boolean): string {
  if (isError) return '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n'
  return proto === 3 ? '_\r\n' : '*-1\r\n'
}

export interface BlockedRequest {
  readonly session: Session
  readonly command: Command
  /** A copy of the request, with its own buffer. */
  readonly request: Request
  readonly bucket: number
  /** The TYPE_* of the value that the request waits for. */
  readonly type: number
  /** The request's timeout in Unix ms, or Infinity. */
  until: number
  /**
   * The consumer group that the request reads for. If a key has nothing for one request of a group, it has nothing for
   * the others. Such a request is also retried when one of its keys is deleted or changes type, and then gets an error.
   */
  readonly group: string | undefined
  /** The time at which the request is retried even if no key has changed, in Unix ms. */
  retryAt?: number
  /** When the request blocked on this node, in Unix ms. */
  since?: number
}

/** The engine's services for blocked requests. */
export interface BlockingPort {
  /** The TYPE_* of the key's value, or TYPE_PART if the key does not exist. */
  typeOf(bucket: number, key: Buffer): number
  /** True if the request may be retried now. */
  mayServe(blocked: BlockedRequest): boolean
  /** True if a request that has waited longer, on several buckets, is about to take from this key. */
  isBehind(key: Buffer, blocked: BlockedRequest): boolean
  /** True if the bucket has another master, or none. */
  isForeign(bucket: number): boolean
  /** True if this node is the bucket's master, also during a handoff. */
  isMaster(bucket: number): boolean
  /**
   * Executes the request again, and returns its reply. The reply is empty if the request stays blocked, or if a job
   * will answer it.
   */
  retry(blocked: BlockedRequest): Buffer
  /** Makes the gate treat the next reply as that of a write to this bucket. */
  touch(bucket: number): void
  /** Redirects or forwards a request that can no longer wait on this node. */
  sendOn(blocked: BlockedRequest): void
}

interface Answer {
  readonly blocked: BlockedRequest
  /** The bucket that the reply depends on, or -1 for none. */
  readonly bucket: number
  /** True if the reply is a timeout or an error. Otherwise it carries popped data. */
  readonly isNothing: boolean
  /** Writes the reply. If null, the request is redirected or forwarded instead. */
  readonly write: ((out: ReplyWriter) => void) | null
}

export class Blocking {
  /** True if a key with blocked clients has changed, so that `serve` should be called. */
  isReady = false
  readonly #host: Host
  readonly #watches: Watches
  readonly #port: BlockingPort
  readonly #blocked = new Map<Session, BlockedRequest>()
  readonly #keys = new Map<string, WaitedKey<BlockedRequest>>()
  #ready = new Set<WaitedKey<BlockedRequest>>()
  readonly #answers = new Map<Session, Answer>()
  /** True if a bucket has left this node since the last call of `deliver`. */
  #hasForeign = false
  /** True if more consumers have lost their stream than one step may answer, so that `serve` must run again. */
  #hasOrphans = false
  /** No timeout or retry is due before this time. */
  #nextUntil = Infinity
  /** The last reading of the wall clock. */
  #now = 0
  /** True while a blocked request is being executed again. */
  isRetrying = false
  /** Injected bugs. */
  givesTwice = false
  servesGone = false
  #waitsStill = false

  constructor(host: Host, watches: Watches, port: BlockingPort) {
    this.#host = host
    this.#watches = watches
    this.#port = port
  }

  /** The number of blocked clients. `keyCount` is the number of keys that they wait for. */
  get count(): number {
    return this.#blocked.size
  }

  get keyCount(): number {
    return this.#keys.size
  }

  /** The number of keys that consumers of a group wait for. */
  get groupKeyCount(): number {
    let count = 0
    for (const {groups} of this.#keys.values()) if (groups.size > 0) count++
    return count
  }

  /** The number of blocked requests that have a timeout. */
  get timedCount(): number {
    let count = 0
    for (const {until} of this.#blocked.values()) if (until !== Infinity) count++
    return count
  }

  of(session: Session): BlockedRequest | undefined {
    return this.#blocked.get(session)
  }

  get sessions(): Iterable<Session> {
    return this.#blocked.keys()
  }

  /** `name` is in Latin-1. */
  isWaitedFor(name: string): boolean {
    return this.#keys.has(name)
  }

  has(session: Session): boolean {
    return this.#blocked.has(session)
  }

  /** True if the session's request is blocked, or was blocked and its reply has not been sent. */
  isUnanswered(session: Session): boolean {
    return this.#blocked.has(session) || this.#answers.has(session)
  }

  /** Keeps the request that is being retried blocked, at its old place in the queue. */
  waitOn(): void {
    this.#waitsStill = true
  }

  /** Sets `retryAt` of the session's blocked request, if it has one. */
  retryAt(session: Session, at: number): void {
    const blocked = this.#blocked.get(session)
    if (!blocked) return
    blocked.retryAt = at
    this.#nextUntil = Math.min(this.#nextUntil, at)
  }

  /** Blocks the request on these keys. Its command must write no reply, and set the verdict WAITING. */
  wait(blocked: BlockedRequest, keys: readonly Buffer[], now: number): void {
    this.#followClock(now)
    blocked.since = now
    this.#blocked.set(blocked.session, blocked)
    this.#nextUntil = Math.min(this.#nextUntil, blocked.until)
    for (const bytes of keys) {
      const name = bytes.toString('latin1')
      let key = this.#keys.get(name)
      if (!key) {
        key = new WaitedKey<BlockedRequest>(bytes, blocked.bucket, this.#changed)
        this.#keys.set(name, key)
        this.#watches.watch(key, name)
      }
      key.add(blocked)
    }
  }

  /** Retries the requests that are blocked on changed keys. */
  serve(): void {
    const later = new Set<WaitedKey<BlockedRequest>>()
    this.#hasOrphans = false
    while (this.#ready.size > 0) {
      const ready = this.#ready
      this.#ready = new Set()
      for (const key of ready) if (!this.#serveKey(key)) later.add(key)
    }
    // The next tick retries the keys that could not be served.
    this.#ready = later
    this.isReady = false
  }

  /** Marks the postponed keys as ready again, because they may no longer be parked. */
  lookAgain(): void {
    this.isReady = this.#ready.size > 0
  }

  /**
   * Serves the key's blocked requests in order. Returns false if the next one cannot run now, for example because the
   * previous one has started a job.
   */
  #serveKey(key: WaitedKey<BlockedRequest>): boolean {
    const port = this.#port
    let type = port.typeOf(key.bucket, key.bytes)
    // The groups for which the key has no data, and the total number of their requests.
    let idleGroups: Set<string> | undefined
    let idle = 0
    for (const blocked of key.blocked) {
      const {group} = blocked
      if (idle === key.blocked.size) break
      if (group !== undefined && idleGroups?.has(group)) continue
      if (!port.mayServe(blocked)) return false
      if (type === TYPE_PART && key.groups.size === 0) break
      if (type !== blocked.type && group === undefined) continue
      if (type !== blocked.type && this.#answers.size >= STEP_ANSWERS) {
        this.#hasOrphans = true
        return false
      }
      if (type === blocked.type && port.isBehind(key.bytes, blocked)) return false
      this.isRetrying = true
      this.#waitsStill = false
      const reply = port.retry(blocked)
      this.isRetrying = false
      if (this.#waitsStill && group !== undefined) {
        idleGroups = (idleGroups ?? new Set()).add(group)
        idle += key.groups.get(group)!
      }
      if (this.#waitsStill) continue
      this.#remove(blocked)
      type = port.typeOf(key.bucket, key.bytes)
      if (reply.length > 0) this.#answer(blocked, blocked.bucket, reply[0] === MINUS, (out) => out.raw(reply))
      if (this.givesTwice) this.#giveAgain(key, blocked, reply)
    }
    return true
  }

  /** The injected bug `give-twice`: the next client that is blocked in the same command gets the same reply. */
  #giveAgain({blocked}: WaitedKey<BlockedRequest>, {command, bucket}: BlockedRequest, reply: Buffer): void {
    const other = [...blocked].find((one) => one.command === command)
    if (!other || reply.length === 0) return
    this.#remove(other)
    this.#answer(other, bucket, false, (out) => out.raw(reply))
  }

  /** Answers the requests that have timed out, and retries the keys that could not be served earlier. */
  tick(now: number): void {
    this.#followClock(now)
    if (this.#ready.size > 0) this.serve()
    if (now < this.#nextUntil) return
    this.#nextUntil = Infinity
    for (const blocked of this.#blocked.values()) {
      const {until, retryAt = Infinity} = blocked
      if (until <= now) this.#nothingCame(blocked)
      else this.#nextUntil = Math.min(this.#nextUntil, until, retryAt)
      if (until > now && retryAt <= now) for (const name of keyNames(blocked)) this.#changed(this.#keys.get(name)!)
    }
    if (this.isReady) this.serve()
  }

  /** If the wall clock was set back, the timeouts move with it, so that no request waits longer. */
  #followClock(now: number): void {
    const backMs = this.#now - now
    this.#now = now
    if (backMs <= 0) return
    for (const blocked of this.#blocked.values()) blocked.until -= backMs
    this.#nextUntil -= backMs
  }

  /**
   * Ends a blocked request for CLIENT UNBLOCK, also one that is about to go to another master. Returns false if the
   * session has neither. The reply depends on no bucket, so it is sent even if the bucket leaves first.
   */
  unblock(session: Session, isError: boolean): boolean {
    const leaving = this.#answers.get(session)
    const blocked = leaving?.write === null ? leaving.blocked : this.#blocked.get(session)
    if (!blocked) return false
    this.#remove(blocked)
    this.#answer(blocked, -1, true, (out) => out.raw(Buffer.from(unblockedReply(session.proto, isError))))
    return true
  }

  /** Called when a bucket gets another master, or none. The next `deliver` redirects its blocked requests. */
  bucketLeft(): void {
    if (this.#blocked.size === 0 && this.#answers.size === 0) return
    this.#hasForeign = true
    this.#host.requestWork()
  }

  /**
   * Sends replies, and returns true if some are left. Call it only while no client is being served. A reply with popped
   * data is never postponed, because its bucket might move meanwhile.
   */
  deliver(): boolean {
    if (this.#hasForeign) this.#sendOn()
    if (this.#hasOrphans) this.serve()
    if (this.#answers.size === 0) return false
    let count = 0
    for (const [session, answer] of this.#answers) {
      if (++count > STEP_ANSWERS && answer.isNothing) continue
      this.#answers.delete(session)
      this.#send(session, answer)
    }
    return this.#answers.size > 0 || this.#hasOrphans
  }

  #send(session: Session, {blocked, bucket, isNothing, write}: Answer): void {
    const port = this.#port
    if (write !== null && (bucket < 0 || port.isMaster(bucket))) {
      if (bucket >= 0) port.touch(bucket)
      this.#host.complete(session, write)
    } else if (isNothing) port.sendOn(blocked)
    // The pop may or may not survive this node's loss of the bucket, so disconnect instead of confirming it.
    else this.#host.close(session)
  }

  #sendOn(): void {
    this.#hasForeign = false
    for (const blocked of this.#blocked.values()) {
      if (this.#port.isForeign(blocked.bucket)) this.handBack(blocked.session)
    }
  }

  /** Unblocks the session's request, if it has one, and has it redirected or forwarded to its current master. */
  handBack(session: Session): void {
    const blocked = this.#blocked.get(session)
    if (!blocked) return
    this.#remove(blocked)
    this.#answer(blocked, -1, true, null)
  }

  /** Removes and returns the reply with popped data that the session has not been sent yet. Null if there is none. */
  takeReply(session: Session): {readonly blocked: BlockedRequest; readonly write: (out: ReplyWriter) => void} | null {
    const answer = this.#answers.get(session)
    if (!answer?.write || answer.isNothing) return null
    this.#answers.delete(session)
    return {blocked: answer.blocked, write: answer.write}
  }

  /** Drops the blocked request or unsent reply of a session that has closed. */
  forget(session: Session): void {
    if (this.servesGone) return
    const blocked = this.#blocked.get(session)
    if (blocked) this.#remove(blocked)
    else this.#answers.delete(session)
  }

  #nothingCame(blocked: BlockedRequest): void {
    this.#remove(blocked)
    this.#answer(blocked, blocked.bucket, true, (out) => out.nullArray())
  }

  #answer(blocked: BlockedRequest, bucket: number, isNothing: boolean, write: Answer['write']): void {
    this.#answers.set(blocked.session, {blocked, bucket, isNothing, write})
    this.#host.requestWork()
  }

  #remove(blocked: BlockedRequest): void {
    this.#blocked.delete(blocked.session)
    for (const name of keyNames(blocked)) {
      const key = this.#keys.get(name)
      key?.delete(blocked)
      if (key?.blocked.size !== 0) continue
      this.#keys.delete(name)
      this.#ready.delete(key)
      this.#watches.unwatch(key)
    }
  }

  readonly #changed = (key: WaitedKey<BlockedRequest>): void => {
    this.#ready.add(key)
    this.isReady = true
  }
}

function keyNames({command, request}: BlockedRequest): string[] {
  const names: string[] = []
  const last = command.lastKeyOf(request)
  for (let i = command.firstKeyOf(request); i <= last; i += command.keyStep)
    names.push(request.buf.toString('latin1', request.off[i], request.off[i]! + request.len[i]!))
  return names
}
