/**
 * KVAPPLY key follower from to [commands ...]: how the follower of a migration changes a followed bucket exactly once. Internal.
 *
 * Each bucket has a *mark*, a hidden key that says how far it has come. The commands run only if the mark is `from`, and the mark `to` is written in the same
 * group of records. So a batch that is sent again does nothing, and neither does one whose predecessor was lost in a failover. The reply is the mark afterwards.
 * If `from` and `to` are equal the commands may only read, and their replies follow the mark. Without a follower it deletes a mark that is not needed any more.
 *
 * The commands are requests in RESP, cut into arguments anywhere. For them nothing has expired, since the source sends a DEL when it expires a key. Four
 * words are no commands:
 *
 *   KVTAG n     the keys that follow are of the database with this tag; -1: they have their stored names
 *   KVTIME ms   the commands that follow ran at this time, from which their relative expiries count
 *   KVCLEAR     empties the bucket
 *   KVCOUNT     replies with the number of keys in the database, or else in the bucket
 */
import {isReceiptKey} from '../../base/receipt-key.ts'
import {DATABASES_MAX, RECEIPT_MS} from '../../constants.ts'
import {ERR_NOT_FOLLOWER, MARK_ANY, MARK_FAILED, markName} from '../../record/migration.ts'
import {OP_SET} from '../../record/op.ts'
import {quoteBytes} from '../../resp/quote.ts'
import {ReplyWriter} from '../../resp/reply-writer.ts'
import {BAD, COMPLETE, RequestDecoder} from '../../resp/request-decoder.ts'
import {requireAllKeys} from '../acl/guard.ts'
import {bucketOfKeys} from '../admission.ts'
import {CROSSES_DATABASES, IS_READ_ONLY, IS_WRITE, MAY_REPLICATE, RUNS_SCRIPT} from '../command/command.ts'
import {Context, ERR_OUT_OF_MEMORY, ERR_SYNTAX} from '../command/context.ts'
import {NO_DATABASE, reachOf} from '../database/indexes.ts'
import {tagKeys} from '../database/tagging.ts'
import {TYPE_STRING, expireAt, typeOf} from '../keyspace/node.ts'
import {Session} from '../session.ts'
import {stringBytes} from '../types/string/string-access.ts'
import type {Command} from '../command/command.ts'

const MINUS = 45
const SHOWN_BYTES = 100

export function kvapply(c: Context): void {
  const {engine, effects, bucket, out} = c
  if (c.database !== null || c.session.inTransaction) return c.fail('ERR KVAPPLY is for the cluster port')
  const name = Buffer.from(markName(c.text(1)))
  if (!isReceiptKey(name)) return c.fail(ERR_SYNTAX)
  if (!requireAllKeys(c, 'write')) return
  const [follower, from, to] = [c.text(2), c.text(3), c.text(4)]
  const isFollowed = engine.roles.isFollowed(bucket)
  if (follower !== (isFollowed ? engine.following.migration?.follower : '') || engine.following.restore)
    return c.fail(ERR_NOT_FOLLOWER)
  const node = findMark(c, name)
  const mark = node === 0 ? '' : stringBytes(c.keyspace.memory, node).toString()
  engine.gate?.touch(bucket, true)
  if (!isFollowed && node !== 0) effects.deleteOfNode(bucket, node)
  if (!isFollowed || (mark !== from && from !== MARK_ANY)) return out.bulkString(mark)
  const addsData = c.argc > 5 && from !== to && from !== MARK_ANY
  if (addsData && engine.eviction.isOver && !engine.eviction.makeRoom()) return c.fail(ERR_OUT_OF_MEMORY)
  const batch = new Batch(c, from === to)
  effects.beginGroup()
  const error = batch.run()
  if (from !== to) writeMark(c, name, error === null ? to : MARK_FAILED)
  effects.endGroup()
  engine.gate?.touch(bucket, true)
  if (error !== null) return c.fail(`FAILED ${error}`)
  if (from !== to) return out.bulkString(to)
  out.array(1 + batch.count)
  out.bulkString(mark)
  out.raw(batch.replies.take())
}

function findMark({keyspace, bucket}: Context, name: Buffer): number {
  const node = keyspace.find(bucket, keyspace.hash(name, 0, name.length), name, 0, name.length)
  return node !== 0 && typeOf(keyspace.memory, node) === TYPE_STRING ? node : 0
}

/** Its expiry takes effect only after the migration, and removes a mark that was left behind. */
function writeMark(c: Context, name: Buffer, mark: string): void {
  const {change, keyspace} = c.effects
  const value = Buffer.from(mark)
  change.op = OP_SET
  change.bucket = c.bucket
  change.hash = keyspace.hash(name, 0, name.length)
  change.node = keyspace.find(c.bucket, change.hash, name, 0, name.length)
  change.at = c.now + RECEIPT_MS
  change.setKey(name, 0, name.length)
  change.setValue(value, 0, value.length)
  c.effects.apply(change)
}

class Batch {
  readonly replies = new ReplyWriter(256)
  /** Of the replies that were kept. */
  count = 0
  readonly #outer: Context
  readonly #c: Context
  readonly #isReading: boolean

  constructor(outer: Context, isReading: boolean) {
    const {engine, effects, session, now, bucket} = outer
    const c = (this.#c = new Context(engine, effects))
    this.#outer = outer
    this.#isReading = isReading
    c.session = new Session(session.id, session.address, session.localAddress, now, true)
    c.session.user = session.user
    c.session.keepsExpired = true
    // No command blocks, and a job runs to its end.
    c.session.inTransaction = true
    c.spend = () => undefined
    c.out = this.replies
    c.now = now
    c.bucket = bucket
  }

  /** Stops at the first command that fails, and returns why; null if none does. */
  run(): string | null {
    const {argc, buf, off, len} = this.#outer.request
    const decoder = new RequestDecoder()
    for (let i = 5; i < argc; i++) {
      for (let at = off[i]!, end = at + len[i]!; at < end; at = decoder.used) {
        const verdict = decoder.next(buf, at, end)
        if (verdict === BAD) return decoder.error
        if (verdict !== COMPLETE || decoder.request.argc === 0) continue
        this.#c.request = decoder.request
        const error = this.#runOne()
        if (error !== null) return `${this.#inWords()}: ${error}`
      }
    }
    return decoder.heldBytes === 0 ? null : 'the last command is incomplete'
  }

  #runOne(): string | null {
    const c = this.#c
    const {engine, request, out, database} = c
    request.bucket = -1
    request.isTagged = false
    const command = engine.table.resolve(request)
    if (command === null) return this.#runWord()
    if (!command.acceptsArity(request.argc) || !this.#mayRun(command)) return 'kv cannot replay this command'
    if (database !== null) tagKeys(command, request, database.prefix)
    else if (command.firstKey !== 0 && bucketOfKeys(command, request) !== c.bucket) return 'a key is of another bucket'
    if (this.#expireInstead(command)) return null
    const start = out.pos
    engine.runInScript(c, command)
    if (out.pos > start && out.buf[start] === MINUS) return out.buf.toString('latin1', start + 1, out.pos - 2)
    if (this.#isReading) this.count++
    else out.rewind(start)
    return null
  }

  /** The source sends the expiry of a key as its deletion. Subscribers on kv must still hear `expired`. */
  #expireInstead({fullName}: Command): boolean {
    const c = this.#c
    const node = c.argc === 2 && (fullName === 'del' || fullName === 'unlink') ? c.peek(1) : 0
    if (node === 0 || expireAt(c.keyspace.memory, node) > c.now) return false
    c.effects.deleteExpired(c.bucket, node)
    return true
  }

  /** It must stay within the bucket. */
  #mayRun(command: Command): boolean {
    const {session, request, engine, database} = this.#c
    const {bits, firstKey, fullName} = command
    if ((bits & RUNS_SCRIPT) !== 0 || fullName === 'kvapply' || fullName === 'migrate') return false
    if (firstKey === 0 && database === null) return false
    if (this.#isReading) return (bits & IS_READ_ONLY) !== 0
    if ((bits & CROSSES_DATABASES) === 0)
      return firstKey !== 0 || fullName === 'flushdb' || (bits & MAY_REPLICATE) !== 0
    const reach = reachOf(command, request, engine.databases.count)
    return (bits & IS_WRITE) !== 0 && fullName === 'copy' && reach.every((index) => index === session.database)
  }

  #runWord(): string | null {
    const c = this.#c
    const {databases} = c.engine
    const number = c.argc === 2 ? c.integer(1) : Number.NaN
    if (c.is(0, 'KVCLEAR') && !this.#isReading) c.effects.clear(c.bucket)
    else if (c.is(0, 'KVCOUNT') && this.#isReading) this.#countKeys()
    else if (c.is(0, 'KVTIME') && number > 0) c.now = number
    else if (c.is(0, 'KVTAG') && number === -1) c.session.database = NO_DATABASE
    else if (c.is(0, 'KVTAG') && number >= 0 && number < DATABASES_MAX) {
      c.session.database = databases.indexOf(number)
      if (c.database!.bucket !== c.bucket) return 'that database is in another bucket'
    } else return 'kv has no such command'
    return null
  }

  /** Without the mark, which a reading batch has found. */
  #countKeys(): void {
    const {keyspace, database, bucket, out} = this.#c
    out.integer(database === null ? keyspace.bucketCount(bucket) - 1 : keyspace.tags.keys[database.tag]!)
    this.count++
  }

  /** The command's name and its first argument. */
  #inWords(): string {
    const {argc, buf, off, len} = this.#c.request
    const word = (i: number): string => quoteBytes(buf.subarray(off[i], off[i]! + Math.min(len[i]!, SHOWN_BYTES)))
    return argc > 1 ? `${word(0)} ${word(1)}` : word(0)
  }
}
