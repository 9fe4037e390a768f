/**
 * The engine's side of blocked requests (blocking.ts). It checks their keys and buckets, and executes the requests
 * again.
 */
import {Context, DONE} from '../context.ts'
import {TYPE_PART, typeOf} from '../../storage/keyspace/node.ts'
import {ROLE_DOWN, ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING} from '../../cluster/replication/roles.ts'
import {ReplyTooLargeError, ReplyWriter} from '../../../resp/reply-writer.ts'
import {denial, userOf} from '../admission/guard.ts'
import {IS_READ_ONLY} from '../command/command.ts'
import {untagged} from '../command/tagging.ts'
import {movedError} from '../admission/redirects.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {Handler} from '../handlers.ts'
import type {BlockedRequest, BlockingPort} from '../waiting/blocking.ts'
import type {CommandPort} from '../context.ts'

export class BlockedRequests implements BlockingPort {
  readonly #engine: CommandPort
  /** A separate context, because a blocked request is retried while another request still uses the engine's. */
  readonly #context: Context
  readonly #out = new ReplyWriter()

  constructor(engine: CommandPort) {
    this.#engine = engine
    this.#context = new Context(engine, engine.effects)
  }

  typeOf(bucket: number, key: Buffer): number {
    const {keyspace, now} = this.#engine
    const node = keyspace.locate(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    return node === 0 || keyspace.isExpired(node, now) ? TYPE_PART : typeOf(keyspace.memory, node)
  }

  mayServe({bucket, command, request}: BlockedRequest): boolean {
    const {roles, parking, pause} = this.#engine
    return roles.isServing(bucket) && !pause.isOn && !parking.mustWait(bucket, command, request)
  }

  isBehind(key: Buffer, blocked: BlockedRequest): boolean {
    return this.#engine.commits.sleepers.comesBefore(key, blocked)
  }

  isForeign(bucket: number): boolean {
    const role = this.#engine.roles.role[bucket]
    return role === ROLE_FOREIGN || role === ROLE_DOWN
  }

  isMaster(bucket: number): boolean {
    const role = this.#engine.roles.role[bucket]
    return role === ROLE_SERVING || role === ROLE_HANDING
  }

  retry(blocked: BlockedRequest): Buffer {
    const {session, command, request, bucket} = blocked
    const context = this.#context
    const out = this.#out
    const {tracking} = this.#engine
    const current = tracking.current
    out.clear()
    out.proto = session.proto
    context.session = session
    context.request = request
    context.command = command
    context.bucket = bucket
    context.now = this.#engine.now
    context.out = out
    context.verdict = DONE
    context.hasFailed = false
    if (session.tracking !== null) tracking.current = session
    // Measure CPU time only for commands that can return many elements: it costs two system calls.
    const beganMs = command.countAt !== 0 || command.after !== '' ? this.#engine.host.cpuMs() : -1
    const fault = this.#engine.faults.guard(command.fullName, this.#run)
    if (fault !== null) {
      out.clear()
      out.error(fault.reply)
    }
    if (beganMs >= 0) session.blockedUs += (this.#engine.host.cpuMs() - beganMs) * 1000
    tracking.current = current
    // Track the keys again, because the write that woke the request has invalidated them.
    if (session.tracking?.didRemember && (command.bits & IS_READ_ONLY) !== 0)
      tracking.remember(session, command, request, bucket)
    const reply = Buffer.from(out.buf.subarray(0, out.pos))
    if (session.proxyToken !== null && reply.length > 0) this.#engine.databases.forwarding?.served(blocked, reply)
    return reply
  }

  readonly #run = (): void => {
    const context = this.#context
    const {session, command, out} = context
    try {
      const run = command.run as Handler
      const denied = userOf(this.#engine, session).mayDoAll ? null : deniedNow(context)
      if (denied !== null) context.fail(`NOPERM ${denied}`)
      else if (session.batch !== null) session.batch.run(context, () => run(context))
      else run(context)
      if (context.hasFailed) command.failedCalls++
    } catch (error) {
      if (!(error instanceof ReplyTooLargeError)) throw error
      out.clear()
      this.#engine.host.close(session)
    }
  }

  touch(bucket: number): void {
    this.#engine.gate?.touch(bucket, true)
  }

  sendOn(blocked: BlockedRequest): void {
    const {session, bucket} = blocked
    const {databases, host} = this.#engine
    if (session.database !== NO_DATABASE && databases.forwarding) databases.forwarding.handBack(session, blocked)
    else host.complete(session, (out) => out.error(movedError(this.#engine, bucket, session)))
  }
}

/** Checks ACLs again, because the user may have lost the permission while the request was blocked. */
function deniedNow(c: Context): string | null {
  return denial(c, c.command, c.session.database === NO_DATABASE ? c.request : untagged(c), 'toplevel')
}
