/**
 * The master's side of forwarding without batches.
 *
 * This file makes a request run only once, although it may be sent to several masters in turn (`Session.attempt`). A
 * master may pop a job and die before it replies. An error would lose that job, and so would a second pop. So the reply
 * is replicated with the change, and a master that finds this *receipt* answers from it. A receipt is a string,
 * `<request> <reply>`, under a name that no client can use (base/receipt-key.ts).
 *
 * A connection has at most one receipt in a database, which is deleted when the entry node has the reply. If that node
 * never confirms, the reply is deleted after a minute. The request's number stays for a day, so that a node that was
 * frozen cannot run the write twice.
 */
import {RECEIPT_MS, VALUE_BYTES_MAX} from '../../../constants.ts'
import {OP_SET} from '../../../record/op.ts'
import {IS_BLOCKING, IS_READ_ONLY, RUNS_SCRIPT} from '../../execution/command/command.ts'
import {DONE, ELSEWHERE, PARKED} from '../../execution/context.ts'
import {endTransaction} from '../../execution/admission/transaction-queue.ts'
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {isElsewhere} from '../../execution/database/reach.ts'
import {receiptKey} from '../../../base/receipt-key.ts'
import {isFresh} from '../../cluster/reclaim/receipt-age.ts'
import {expireAt, TYPE_STRING, typeOf} from '../../storage/keyspace/node.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {Context, CommandPort, ReceiptKeys} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Attempt} from '../../execution/session/session.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {Effects} from '../../storage/changes/effects.ts'

const UNKNOWN = Buffer.from(`-${ERR_OUTCOME_UNKNOWN}\r\n`)

export const RECEIPT_KEYS: ReceiptKeys = {admit: admitAttempt, run: runWithReceipt, write: writeReceipt}

/**
 * Returns false if the request was answered from its receipt, or if the receipt cannot be looked up here and now. This
 * runs before all refusals, because a refusal would imply that the request has not run.
 */
function admitAttempt(c: Context, {client, request, isWatchLost, isRecalled}: Attempt): boolean {
  const {session, engine, keyspace, command} = c
  if (session.inTransaction ? command.fullName !== 'exec' : command.fullName === 'multi') return true
  const {tag, bucket} = c.database!
  // An earlier attempt may still be running here.
  const isRunning = engine.parking.holderOf(bucket)?.client === client
  if (!engine.roles.isServing(bucket) || engine.roles.isCutOff || isRunning) {
    c.verdict = isElsewhere(engine.roles, bucket) ? ELSEWHERE : PARKED
    if (c.verdict === PARKED) engine.parking.wait(session, bucket)
    return false
  }
  const node = find(keyspace, bucket, receiptKey(tag, client))
  const receipt = stringBytes(keyspace.memory, isStringNode(keyspace, node) ? node : 0)
  const head = `${request} `
  session.isDirty ||= isWatchLost
  if (receipt.toString('latin1', 0, head.length) !== head) {
    if (isRecalled) c.verdict = ELSEWHERE
    return !isRecalled
  }
  if (session.inTransaction) endTransaction(c)
  engine.gate?.touch(bucket, true)
  c.out.raw(receipt.subarray(head.length))
  return false
}

function runWithReceipt(c: Context, attempt: Attempt, run: () => void): void {
  const {bits, fullName} = c.command
  if ((bits & IS_READ_ONLY) !== 0 || fullName === 'multi') return run()
  if ((bits & (IS_BLOCKING | RUNS_SCRIPT)) !== 0 || fullName === 'exec') return runAsGroup(c, attempt, run)
  const start = c.out.pos
  // Write a receipt for an unknown outcome first: the command may become a job, whose reply is not recorded.
  write(c, attempt, UNKNOWN)
  run()
  if (c.verdict === DONE) write(c, attempt, c.out.buf.subarray(start, c.out.pos))
  else if (c.verdict === PARKED) write(c, {...attempt, request: -1}, UNKNOWN)
}

/**
 * Runs the request and its receipt as one group of records. A request that changes nothing leaves no receipt, unless it
 * is a script, which may have published. A request that becomes a hold writes its receipt when the hold ends.
 */
function runAsGroup(c: Context, attempt: Attempt, run: () => void): void {
  const {out, effects} = c
  const {bucket} = c.database!
  const {bits} = c.command
  const start = out.pos
  const seq = effects.seq[bucket]
  let reply: Buffer = UNKNOWN
  effects.beginGroup()
  // Setting `spend` makes a job run to its end at once, so that there is a reply for the receipt.
  if ((bits & IS_BLOCKING) !== 0) c.spend = () => undefined
  try {
    run()
    reply = out.buf.subarray(start, out.pos)
  } finally {
    if ((effects.seq[bucket] !== seq || (bits & RUNS_SCRIPT) !== 0) && reply.length > 0) write(c, attempt, reply)
    c.spend = null
    effects.endGroup()
  }
}

function writeReceipt(c: Context, attempt: Attempt, reply: readonly Buffer[] | null): void {
  const bytes = reply?.reduce((sum, {length}) => sum + length, 0) ?? Infinity
  write(c, attempt, bytes > VALUE_BYTES_MAX ? UNKNOWN : Buffer.concat(reply!))
}

function write({effects, database, now}: Context, {client, request}: Attempt, reply: Buffer): void {
  const {tag, bucket} = database!
  const head = Buffer.from(`${request} `)
  const value = Buffer.concat([head, head.length + reply.length > VALUE_BYTES_MAX ? UNKNOWN : reply])
  store(effects, bucket, receiptKey(tag, client), value, now + RECEIPT_MS)
}

function store(effects: Effects, bucket: number, key: Buffer, value: Buffer, at: number): void {
  const {change, keyspace} = effects
  change.op = OP_SET
  change.bucket = bucket
  change.hash = keyspace.hash(key, 0, key.length)
  change.node = find(keyspace, bucket, key)
  change.at = at
  change.setKey(key, 0, key.length)
  change.setValue(value, 0, value.length)
  const mark = effects.footprint.mark()
  effects.apply(change)
  effects.footprint.rewind(mark)
}

/**
 * Deletes the client's receipt if its request number is at most `received`. A receipt that cannot be deleted now is
 * left to `trimReceipts`.
 */
export function dropReceipt(engine: CommandPort, database: number, client: string, received = Infinity): void {
  const {databases, keyspace, effects} = engine
  const {tag, bucket} = databases.of(database)
  const node = find(keyspace, bucket, receiptKey(tag, client))
  if (node === 0 || !mayChange(engine, bucket, node)) return
  if (Number(headOf(keyspace, node).toString()) <= received) effects.deleteOfNode(bucket, node)
}

/** Removes the replies from old receipts that no entry node has confirmed. The request numbers stay. */
export function trimReceipts(engine: DataPort): void {
  const {keyspace, effects, roles, now} = engine
  for (const [bucket, names] of keyspace.tags.receipts) {
    if (!roles.isServing(bucket)) continue
    for (const name of names) {
      const key = Buffer.from(name, 'latin1')
      const node = find(keyspace, bucket, key)
      const at = expireAt(keyspace.memory, node)
      if (isFresh(at, now) || !isStringNode(keyspace, node) || !mayChange(engine, bucket, node)) continue
      const value = Buffer.concat([headOf(keyspace, node), UNKNOWN])
      if (stringBytes(keyspace.memory, node).length > value.length) store(effects, bucket, key, value, at)
    }
  }
}

function mayChange({roles, effects}: DataPort, bucket: number, node: number): boolean {
  return roles.mayChange(bucket, node) && effects.mayExpire(bucket)
}

function isStringNode({memory}: Keyspace, node: number): boolean {
  return node !== 0 && typeOf(memory, node) === TYPE_STRING
}

/** The beginning of a receipt: the request's number and the space after it. */
function headOf(keyspace: Keyspace, node: number): Buffer {
  const receipt = stringBytes(keyspace.memory, isStringNode(keyspace, node) ? node : 0)
  return receipt.subarray(0, receipt.indexOf(' ') + 1)
}

function find(keyspace: Keyspace, bucket: number, key: Buffer): number {
  return keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
}
