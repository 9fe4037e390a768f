/** What the engine does for requests that wait for keys (blocking.ts): looks at keys and buckets, and executes the requests again. */
import {Context, DONE} from './command/context.ts'
import {TYPE_PART, typeOf} from './keyspace/node.ts'
import {ROLE_DOWN, ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING} from './replication/roles.ts'
import {ReplyTooLargeError, ReplyWriter} from '../resp/reply-writer.ts'
import {movedError} from './cluster/route.ts'
import type {Handler} from './command/handlers.ts'
import type {BlockedRequest, BlockingPort} from './blocking.ts'
import type {Gate} from './replication/gate.ts'
import type {CommandPort} from './ports.ts'

type Owner = CommandPort & {readonly gate: Gate | null}

export class BlockedRequests implements BlockingPort {
  readonly #engine: Owner
  /** Not the engine's own: a request is executed again while another one ends. */
  readonly #context: Context
  readonly #out = new ReplyWriter()

  constructor(engine: Owner) {
    this.#engine = engine
    this.#context = new Context(engine, engine.effects)
  }

  typeOf(bucket: number, key: Buffer): number {
    const {keyspace, now} = this.#engine
    const node = keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    return node === 0 || keyspace.isExpired(node, now) ? TYPE_PART : typeOf(keyspace.memory, node)
  }

  mayServe({bucket, command, request}: BlockedRequest): boolean {
    const {roles, parking, pause} = this.#engine
    return roles.isServing(bucket) && !pause.isOn && !parking.mustWait(bucket, command, request)
  }

  isForeign(bucket: number): boolean {
    const role = this.#engine.roles.role[bucket]
    return role === ROLE_FOREIGN || role === ROLE_DOWN
  }

  isMaster(bucket: number): boolean {
    const role = this.#engine.roles.role[bucket]
    return role === ROLE_SERVING || role === ROLE_HANDING
  }

  retry({session, command, request, bucket}: BlockedRequest): Buffer {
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
    if (session.tracking !== null) tracking.current = session
    try {
      const run = command.run as Handler
      run(context)
    } catch (error) {
      if (!(error instanceof ReplyTooLargeError)) throw error
      out.clear()
      this.#engine.host.close(session)
    }
    tracking.current = current
    return Buffer.from(out.buf.subarray(0, out.pos))
  }

  touch(bucket: number): void {
    this.#engine.gate?.touch(bucket, true)
  }

  refusal(bucket: number): string {
    return movedError(this.#engine, bucket)
  }
}
