/**
 * The commands of one KVAPPLY (apply.ts). If they take long, they go on in a hold, as a transaction does, so that the
 * node keeps answering.
 */
import {SPREAD_TAG} from '../../../../base/spread.ts'
import {quoteBytes} from '../../../../resp/quote.ts'
import {ReplyWriter} from '../../../../resp/reply-writer.ts'
import {BAD, COMPLETE, RequestDecoder} from '../../../../resp/request-decoder.ts'
import {copyRequest, type Request} from '../../../../resp/request.ts'
import {bucketOfKeys} from '../../../execution/database/key-buckets.ts'
import {
  CROSSES_DATABASES,
  IS_READ_ONLY,
  IS_WRITE,
  MAY_REPLICATE,
  RUNS_SCRIPT,
} from '../../../execution/command/command.ts'
import {Context} from '../../../execution/context.ts'
import {NO_DATABASE, reachOf} from '../../../execution/command/database-indexes.ts'
import {keysRefusal} from '../../../execution/database/spread-buckets.ts'
import {spreadKeysOf} from '../../../execution/sizes/census.ts'
import {tagKeys} from '../../../execution/command/tagging.ts'
import {expireAt} from '../../../storage/keyspace/node.ts'
import {hasTags} from '../../../storage/keyspace/counts/tag-counts.ts'
import {Session} from '../../../execution/session/session.ts'
import type {Command} from '../../../execution/command/command.ts'
import type {Rest} from '../../../execution/running/hold.ts'
import type {Job} from '../../../execution/waiting/parking.ts'

const MINUS = 45
const SHOWN_BYTES = 100
const FIRST_ARGUMENT = 5
/** A batch checks the CPU time after NODES_PER_LOOK units of work, and yields to other requests after SLICE_MS. */
const NODES_PER_LOOK = 200
const SLICE_MS = 10

/** Called after the last command. `error`: why one has failed, or null. */
type Finish = (c: Context, error: string | null) => void

export class Batch implements Rest {
  readonly replies = new ReplyWriter(256)
  /** The number of replies in `replies`. */
  count = 0
  isDone = false
  readonly isReadOnly: boolean
  readonly isTooLarge = false
  readonly #c: Context
  readonly #finish: Finish
  readonly #decoder = new RequestDecoder()
  /** The KVAPPLY, and where its next command begins: in which argument, and after how many of its bytes. */
  #outer: Request
  #argument = FIRST_ARGUMENT
  #at = 0
  /** The name and first argument of the command whose job is running, for error messages. */
  #pendingWords = ''

  constructor(outer: Context, isReadOnly: boolean, finish: Finish) {
    const {engine, effects, session, now, bucket} = outer
    const c = (this.#c = new Context(engine, effects))
    this.#outer = outer.request
    this.isReadOnly = isReadOnly
    this.#finish = finish
    c.session = new Session(session.id, session.address, session.localAddress, now, true)
    c.session.user = session.user
    c.session.isOfOtherServer = true
    // No command blocks, and a job is left in `c.pending`.
    c.session.inTransaction = true
    c.out = this.replies
    c.now = now
    c.bucket = bucket
  }

  /** Copies the request. Call this before its buffer is reused. */
  keepRequest(): void {
    this.#outer = copyRequest(this.#outer)
  }

  /** Stops at the first command that fails. Outside a hold it also stops at the first job. */
  run(outer: Context, budget: number): number {
    const c = this.#c
    const {host, parking} = c.engine
    const beganMs = host.cpuMs()
    for (let [left, sinceLook] = [budget, 0]; ;) {
      const {pending} = c
      const work = pending ? NODES_PER_LOOK - pending.step(NODES_PER_LOOK) : 1
      const error = pending ? this.#endJob(pending) : this.#runNext()
      if (error !== null || this.isDone) {
        this.isDone = true
        this.#finish(outer, error)
        return left
      }
      left -= work
      if (left <= 0 || (c.pending !== null && parking.stepping === null)) return 0
      if ((sinceLook += work) < NODES_PER_LOOK) continue
      if (host.cpuMs() - beganMs > SLICE_MS) return 0
      sinceLook = 0
    }
  }

  end(): void {
    if (this.isReadOnly) this.#c.pending?.cancel?.()
  }

  /** Returns why the command has failed, or null. */
  #runNext(): string | null {
    const {argc, buf, off, len} = this.#outer
    const [c, decoder] = [this.#c, this.#decoder]
    for (; this.#argument < argc; this.#argument++, this.#at = 0) {
      const [from, length] = [off[this.#argument]!, len[this.#argument]!]
      while (this.#at < length) {
        const verdict = decoder.next(buf, from + this.#at, from + length)
        if (verdict === BAD) return decoder.error
        this.#at = decoder.used - from
        if (verdict !== COMPLETE || decoder.request.argc === 0) continue
        c.request = decoder.request
        const error = this.#runOne()
        if (c.pending !== null) this.#pendingWords = this.#inWords()
        return error === null ? null : `${this.#inWords()}: ${error}`
      }
    }
    this.isDone = true
    return decoder.heldBytes === 0 ? null : 'the last command is incomplete'
  }

  /** Takes the reply of a job, if it is done. Returns why it has failed, or null. */
  #endJob(job: Job): string | null {
    if (!job.isDone) return null
    const {out} = this.#c
    const [start, pieces] = [out.pos, job.pieces()]
    this.#c.pending = null
    if (pieces === null || pieces.length === 0) job.reply(out)
    else if (this.isReadOnly) for (const piece of pieces) out.raw(piece)
    const error = this.#takeReply(start)
    return error === null ? null : `${this.#pendingWords}: ${error}`
  }

  /** Keeps or discards the reply that begins at `start`. Returns its text if it is an error. */
  #takeReply(start: number): string | null {
    const {out} = this.#c
    if (out.pos > start && out.buf[start] === MINUS) return out.buf.toString('latin1', start + 1, out.pos - 2)
    if (this.isReadOnly) this.count++
    else out.rewind(start)
    return null
  }

  #runOne(): string | null {
    const c = this.#c
    const {engine, request, out, database} = c
    request.bucket = -1
    request.isTagged = false
    const command = engine.table.resolve(request)
    if (command === null) return this.#runWord()
    if (!command.acceptsArity(request.argc) || !this.#mayRun(command)) return 'kv cannot replay this command'
    const refusal =
      command.firstKey === 0 || (database !== null && command.spec.group === 'pubsub') ? null : this.#enter(command)
    if (refusal !== null) return refusal
    if (this.#expireInstead(command)) return null
    const start = out.pos
    engine.runInScript(c, command)
    return c.pending === null ? this.#takeReply(start) : null
  }

  /** Gives the keys their tag. Returns why they cannot be in this bucket, or null. */
  #enter(command: Command): string | null {
    const {engine, request, database, bucket} = this.#c
    if (database === null) return bucketOfKeys(command, request) === bucket ? null : 'a key is of another bucket'
    tagKeys(command, request, database.prefix)
    if (!database.isSpread) return null
    if (bucketOfKeys(command, request) !== bucket) return 'a key is of another bucket'
    return keysRefusal(engine.databases.spread, command, request)
  }

  /** The source sends the expiry of a key as its deletion. Subscribers on kv must still hear `expired`. */
  #expireInstead({fullName}: Command): boolean {
    const c = this.#c
    const node = c.argc === 2 && (fullName === 'del' || fullName === 'unlink') ? c.peek(1) : 0
    if (node === 0 || expireAt(c.keyspace.memory, node) > c.now) return false
    c.effects.deleteExpired(c.bucket, node)
    return true
  }

  /** True if a batch may run this command. It must stay within the bucket. */
  #mayRun(command: Command): boolean {
    const {session, request, engine, database} = this.#c
    const {bits, firstKey, fullName} = command
    if ((bits & RUNS_SCRIPT) !== 0 || fullName === 'kvapply' || fullName === 'migrate') return false
    if (firstKey === 0 && database === null) return false
    if (this.isReadOnly) return (bits & IS_READ_ONLY) !== 0
    if ((bits & CROSSES_DATABASES) === 0)
      return firstKey !== 0 || fullName === (database?.isSpread ? 'dbflush' : 'flushdb') || (bits & MAY_REPLICATE) !== 0
    const reach = reachOf(command, request, engine.databases.count)
    return (bits & IS_WRITE) !== 0 && fullName === 'copy' && reach.every((index) => index === session.database)
  }

  #runWord(): string | null {
    const c = this.#c
    const {databases} = c.engine
    const number = c.argc === 2 ? c.integer(1) : Number.NaN
    if (c.is(0, 'KVCLEAR') && !this.isReadOnly) c.effects.clear(c.bucket)
    else if (c.is(0, 'KVCOUNT') && this.isReadOnly) this.#countKeys()
    else if (c.is(0, 'KVTIME') && number > 0) c.now = number
    else if (c.is(0, 'KVTAG') && number === -1) c.session.database = NO_DATABASE
    else if (c.is(0, 'KVTAG') && number >= 0 && number < SPREAD_TAG + (databases.spread ? 1 : 0)) {
      c.session.database = databases.indexOf(number)
      if (number === SPREAD_TAG ? !c.database!.isSpread : c.database!.bucket !== c.bucket)
        return 'that database is in another bucket'
    } else return 'kv has no such command'
    return null
  }

  /**
   * KVCOUNT. The count excludes the mark, which always exists when a read-only batch runs. The keyspace counts the mark
   * as a receipt only in the bucket of a tag.
   */
  #countKeys(): void {
    const {keyspace, database, bucket, out} = this.#c
    if (database?.isSpread) out.integer(spreadKeysOf(this.#c.engine).countIn(bucket).keys - (hasTags(bucket) ? 0 : 1))
    else out.integer(database === null ? keyspace.bucketCount(bucket) - 1 : keyspace.tags.keys[database.tag]!)
    this.count++
  }

  /** The command's name and its first argument. */
  #inWords(): string {
    const {argc, buf, off, len} = this.#c.request
    const word = (i: number): string => quoteBytes(buf.subarray(off[i], off[i]! + Math.min(len[i]!, SHOWN_BYTES)))
    return argc > 1 ? `${word(0)} ${word(1)}` : word(0)
  }
}
