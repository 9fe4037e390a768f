/**
 * Client-side caching (CLIENT TRACKING): tracks which clients may have cached each key, and sends invalidations when it
 * changes.
 *
 *   a command read keys -> remember: key -> sessions (tracked-keys.ts)
 *   Effects changed a key (watches.ts) -> touched: those sessions get one invalidation, and are forgotten
 *   a bucket is no longer served here -> all its keys are invalidated, because another node changes them now
 *   the lease ran out -> everything is invalidated, because another node may be master by now
 *
 * A broadcasting session (BCAST) has no keys here. It gets an invalidation for each change under its prefixes, and a
 * full one when a bucket leaves. An extra invalidation costs a read, but a missed one leaves stale data. So an
 * invalidation is sent when the change is made, not when it is acknowledged, and it never overtakes the reply with the
 * value (node/clients/output.ts).
 */
import {TRACKED_KEYS_MAX} from '../../../constants.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {NO_TAG} from '../../../base/database-tag.ts'
import {hiddenBytes, ownerOf} from '../../../base/spread.ts'
import {INVALIDATIONS_CHANNEL} from '../../../protocol/proxy-talk.ts'
import {RemoteTarget, REPORT_CLOSED} from './remote-target.ts'
import {TrackedKeys} from './tracked-keys.ts'
import {TrackingState} from '../session/tracking-state.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {Databases} from '../database/databases.ts'
import type {PeerCalls} from '../../cluster/peer/calls.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Host} from '../host.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Session} from '../session/session.ts'
import type {KeyListener, Watches} from '../../storage/changes/watches.ts'
import type {Command} from '../command/command.ts'
import type {TrackingOptions} from '../session/tracking-state.ts'
import type {Request} from '../../../resp/request.ts'

const CHANNEL = Buffer.from(INVALIDATIONS_CHANNEL)
/** The most keys that one step invalidates when the tracking table is too large. */
const ROOM_STEP = 2000

/** Writes an array of keys; null stands for all keys. */
type WriteKeys = ((out: ReplyWriter) => void) | null

interface TrackingPort {
  readonly host: Pick<Host, 'push'>
  readonly roles: Roles
  readonly databases: Databases
  readonly calls: PeerCalls
}

export class Tracking implements KeyListener {
  readonly #host: Pick<Host, 'push'>
  readonly #roles: Roles
  readonly #databases: Databases
  readonly #calls: PeerCalls
  readonly #watches: Watches
  /**
   * The tracking sessions by id. The table stores only ids, so that a key read long ago does not keep a closed session
   * in memory.
   */
  readonly #sessions = new Map<number, Session>()
  readonly #broadcasts = new Map<string, Set<Session>>()
  readonly #keys = new TrackedKeys()
  #hadLease = false
  #owesBroadcasts = false
  /** True if `tellOwed` has invalidations to send. The engine checks this after each command. */
  owesKeys = false
  /**
   * For each BCAST session, the keys that the current command has changed, as Latin-1, by prefix. When the command
   * ends, the session gets one message for each prefix.
   */
  readonly #owed = new Map<Session, Map<string, Set<string>>>()
  #keysMax = TRACKED_KEYS_MAX
  /** The session whose command is running, if it has tracking on. Used for NOLOOP. */
  current: Session | null = null

  constructor({host, roles, databases, calls}: TrackingPort, watches: Watches) {
    this.#host = host
    this.#roles = roles
    this.#databases = databases
    this.#calls = calls
    this.#watches = watches
  }

  get clientCount(): number {
    return this.#sessions.size
  }

  get keyCount(): number {
    return this.#keys.keyCount
  }

  /** The number of (key, session) pairs. */
  get itemCount(): number {
    return this.#keys.itemCount
  }

  get prefixCount(): number {
    return this.#broadcasts.size
  }

  /** The most keys to track. 0 means no limit. */
  get keysMax(): number {
    return this.#keysMax
  }

  set keysMax(count: number) {
    this.#keysMax = count
    this.makeRoom()
  }

  /** Turns tracking on. The caller has validated the options with `trackingProblem`. */
  start(session: Session, options: TrackingOptions<Session>): void {
    if (options.redirect) options.redirect.isRedirectTarget = true
    const state = (session.tracking ??= new TrackingState(options))
    state.options = options
    state.isBroken = false
    this.#sessions.set(session.id, session)
    if (options.isBroadcast) this.#broadcast(session, state)
    this.#watches.listen(this)
  }

  #broadcast(session: Session, {options, prefixes}: TrackingState<Session>): void {
    const added = options.prefixes.length === 0 ? [''] : options.prefixes
    for (const prefix of added) {
      const sessions = this.#broadcasts.get(prefix)
      if (!sessions?.has(session)) prefixes.push(prefix)
      if (sessions) sessions.add(session)
      else this.#broadcasts.set(prefix, new Set([session]))
    }
  }

  /** Turns tracking off, also for a session that has closed. */
  stop(session: Session): void {
    if (session.tracking === null) return
    for (const prefix of session.tracking.prefixes) {
      const sessions = this.#broadcasts.get(prefix)
      sessions?.delete(session)
      if (sessions?.size === 0) this.#broadcasts.delete(prefix)
    }
    session.tracking = null
    this.#sessions.delete(session.id)
    if (this.#sessions.size > 0) return
    this.#keys.clear()
    this.#watches.listen(null)
  }

  /** Stops tracking for a closing session, and notifies the sessions that redirect their invalidations to it. */
  leave(session: Session): void {
    this.stop(session)
    if (!session.isRedirectTarget) return
    for (const other of this.#sessions.values()) {
      if (other.tracking!.options.redirect === session) this.tellBroken(other, session.id)
    }
    const {peers} = this.#calls
    if (peers.length > 0) this.#calls.call(peers, REPORT_CLOSED, session.id)
  }

  /** Notifies the sessions that redirect their invalidations to this client of another node, which has closed. */
  remoteTargetClosed(id: number): void {
    for (const {tracking} of this.#sessions.values()) {
      const {redirect} = tracking!.options
      if (redirect instanceof RemoteTarget && redirect.id === id) redirect.closed()
    }
  }

  /** Records that the session has read the keys of this request. */
  remember(session: Session, command: Command, request: Request, bucket: number): void {
    const {buf, off, len} = request
    const last = command.lastKeyOf(request)
    for (let i = command.firstKeyOf(request); i <= last; i = command.nextKey(i, last)) {
      this.#keys.add(bucket, buf.toString('latin1', off[i], off[i]! + len[i]!), session.id)
    }
    if (this.isOver) this.makeRoom()
  }

  /** True if the table has more than `keysMax` keys. */
  get isOver(): boolean {
    return this.#keysMax > 0 && this.keyCount > this.#keysMax
  }

  /** Invalidates some of the oldest keys while there are too many. */
  makeRoom(): void {
    for (let i = 0; i < ROOM_STEP && this.isOver; i++) {
      const {bucket, key} = this.#keys.oldest!
      for (const session of this.#take(bucket, key)) this.#tell(session, [Buffer.from(key, 'latin1')])
    }
  }

  /** Called when a key changes. The key is `bytes[from, from + length)`, and `key` is the same as Latin-1. */
  touched(key: string, bytes: Buffer, from: number, length: number): void {
    const bucket = keyBucket(bytes, from, length)
    if (this.keyCount === 0 && this.#broadcasts.size === 0) return
    for (const session of this.#take(bucket, key)) {
      if (!this.#isOwn(session)) this.#tell(session, [Buffer.from(key, 'latin1')])
    }
    // Clients of the standalone port get invalidations only from the master, never from a replica.
    const tag = ownerOf(this.#databases.spread, bytes, from, length)
    const isOfDatabase = tag !== NO_TAG && this.#roles.isServing(bucket)
    for (const [prefix, sessions] of this.#broadcasts) {
      const isKey = key.startsWith(prefix)
      const isName = isOfDatabase && key.startsWith(prefix, hiddenBytes(tag, bytes, from))
      if (!isKey && !isName) continue
      for (const session of sessions) {
        if ((session.database === NO_DATABASE ? isKey : isName) && !this.#isOwn(session))
          this.#owe(session, prefix, key)
      }
    }
  }

  #owe(session: Session, prefix: string, key: string): void {
    const byPrefix = this.#owed.get(session) ?? new Map<string, Set<string>>()
    this.#owed.set(session, byPrefix)
    const keys = byPrefix.get(prefix)
    if (keys) keys.add(key)
    else byPrefix.set(prefix, new Set([key]))
    this.owesKeys = true
  }

  /** Sends the collected BCAST invalidations. Called after a command or background work. */
  tellOwed(): void {
    this.owesKeys = false
    for (const [session, byPrefix] of this.#owed) {
      if (session.tracking === null) continue
      for (const keys of byPrefix.values())
        this.#tell(
          session,
          Array.from(keys, (key) => Buffer.from(key, 'latin1')),
        )
    }
    this.#owed.clear()
  }

  #isOwn(session: Session): boolean {
    return session === this.current && session.tracking!.options.isNoLoop && !this.#watches.isOfNode
  }

  /** Removes the key from the table, and returns the sessions that have read it. */
  #take(bucket: number, key: string): readonly Session[] {
    const tracked = this.#keys.take(bucket, key)
    return tracked ? this.#live(tracked.ids) : []
  }

  #live(ids: Iterable<number>): readonly Session[] {
    return [...ids].flatMap((id) => this.#sessions.get(id) ?? []).filter(({tracking}) => !tracking!.options.isBroadcast)
  }

  /** Invalidates all tracked keys of a bucket that was cleared, or is no longer served here. */
  bucketCleared(bucket: number): void {
    this.#owesBroadcasts ||= this.#broadcasts.size > 0
    if (this.keyCount === 0) return
    const keysOf = new Map<Session, Buffer[]>()
    for (const {key, ids} of this.#keys.takeBucket(bucket)) {
      const name = Buffer.from(key, 'latin1')
      for (const session of this.#live(ids)) {
        const keys = keysOf.get(session)
        if (keys) keys.push(name)
        else keysOf.set(session, [name])
      }
    }
    for (const [session, keys] of keysOf) this.#tell(session, keys)
  }

  /** Sends every tracking session an invalidation of all keys. */
  allCleared(): void {
    this.#owesBroadcasts = false
    this.#owed.clear()
    this.#keys.clear()
    for (const session of this.#sessions.values()) this.#tell(session, null)
  }

  /**
   * Invalidates everything when the lease has ended, because another node may then change the keys. Called repeatedly.
   */
  noteLease(hasLease: boolean): void {
    if (this.#sessions.size === 0 || hasLease) this.#hadLease = hasLease
    else if (this.#hadLease || this.keyCount > 0) {
      this.#hadLease = false
      this.allCleared()
    }
  }

  /**
   * At the end of a turn, sends BCAST sessions one invalidation of all keys, however many buckets left in that turn.
   */
  flush(): void {
    if (!this.#owesBroadcasts) return
    this.#owesBroadcasts = false
    for (const session of this.#sessions.values()) if (session.tracking!.options.isBroadcast) this.#tell(session, null)
  }

  /** Sends the session an invalidation of these keys, or of all keys if `keys` is null. */
  #tell(session: Session, keys: readonly Buffer[] | null): void {
    const names =
      keys === null || session.database === NO_DATABASE
        ? keys
        : keys.map((key) => key.subarray(hiddenBytes(ownerOf(this.#databases.spread, key), key)))
    if (session.entryNode === '') this.#push(session, names && ((out) => writeKeys(out, names)))
    else this.#databases.forwarding?.invalidate(session, names)
  }

  /** Passes on an invalidation from the master of the session's database: an array in RESP, or null for all keys. */
  pass(session: Session, keys: Buffer | null): void {
    if (session.tracking !== null) this.#push(session, keys && ((out) => out.raw(keys)))
  }

  /** Like `pass`, for an invalidation that a client on another node redirects to `target`. */
  deliver(target: Session, keys: Buffer | null): void {
    this.#pushTo(target, keys && ((out) => out.raw(keys)))
  }

  #push(session: Session, write: WriteKeys): void {
    const {redirect} = session.tracking!.options
    if (redirect?.isGone) return
    if (redirect instanceof RemoteTarget) redirect.send(write)
    else if (redirect !== null || session.proto === 3) this.#pushTo(redirect ?? session, write)
  }

  #pushTo(target: Session, write: WriteKeys): void {
    // A RESP2 client understands unsolicited messages only while it is subscribed.
    if (target.proto === 2 && target.subscriptions === null) return
    this.#host.push(target, (out) => {
      out.push(target.proto === 3 ? 2 : 3)
      out.bulkString(target.proto === 3 ? 'invalidate' : 'message')
      if (target.proto === 2) out.bulkBuffer(CHANNEL)
      if (write === null) out.null()
      else write(out)
    })
  }

  /** Notifies the session that its redirect target, the client with this id, has disconnected. */
  tellBroken(session: Session, id: number): void {
    session.tracking!.isBroken = true
    if (session.proto !== 3) return
    this.#host.push(session, (out) => {
      out.push(2)
      out.bulkString('tracking-redir-broken')
      out.integer(id)
    })
  }
}

export function writeKeys(out: ReplyWriter, keys: readonly Buffer[] | null): void {
  if (keys === null) return out.null()
  out.array(keys.length)
  for (const key of keys) out.bulkBuffer(key)
}
