/**
 * KVAPPLY key follower from to [commands ...]: how the follower of a migration changes a followed bucket exactly once.
 * Internal.
 *
 * Each bucket has a *mark*, a hidden key that says how far it has come. The commands run only if the mark is `from`,
 * and the mark `to` is written in the same group of records. So a batch that is sent again does nothing, and neither
 * does one whose predecessor was lost in a failover. The reply is the mark afterwards. If `from` and `to` are equal the
 * commands may only read, and their replies follow the mark. Without a follower it deletes a mark that is not needed
 * any more.
 *
 * The commands are requests in RESP, cut into arguments anywhere. For them nothing has expired, since the source sends
 * a DEL when it expires a key. Four words are no commands:
 *
 *   KVTAG n     the keys that follow are of the database with this tag; -1: they have their stored names
 *   KVTIME ms   the commands that follow ran at this time, from which their relative expiries count
 *   KVCLEAR     empties the bucket
 *   KVCOUNT     replies with the number of keys in the database, or else in the bucket
 */
import {isReceiptKey} from '../../../../base/receipt-key.ts'
import {RECEIPT_MS} from '../../../../constants.ts'
import {ERR_NOT_FOLLOWER, MARK_ANY, MARK_FAILED, markName} from '../../../../protocol/migration.ts'
import {OP_SET} from '../../../../record/op.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_OUT_OF_MEMORY, ERR_SYNTAX, type Context} from '../../../execution/context.ts'
import {TYPE_STRING, typeOf} from '../../../storage/keyspace/node.ts'
import {tagsIn} from '../../../storage/keyspace/counts/tag-counts.ts'
import {beginHold} from '../../../execution/running/hold.ts'
import {Batch} from './batch.ts'
import {stringBytes} from '../../../storage/types/string/string-store.ts'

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
  if (addsData && engine.eviction.isOverWhenCompressed() && !engine.eviction.makeRoom())
    return c.fail(ERR_OUT_OF_MEMORY)
  const start = out.pos
  const batch: Batch = new Batch(c, from === to, (last, error) =>
    finish(last, batch, {bucket, name, from: mark, to}, error),
  )
  effects.beginGroup()
  batch.run(c, Infinity)
  if (!batch.isDone) {
    batch.keepRequest()
    beginHold(c, [bucket], start, batch)
  }
  effects.endGroup()
  engine.gate?.touch(bucket, true)
}

interface Marks {
  readonly bucket: number
  readonly name: Buffer
  readonly from: string
  readonly to: string
}

/** Writes the mark and the reply. */
function finish(c: Context, batch: Batch, marks: Marks, error: string | null): void {
  const {out} = c
  if (!batch.isReadOnly) writeMark(c, marks, error === null ? marks.to : MARK_FAILED)
  const filled = tagsIn(marks.bucket).filter((tag) => c.keyspace.tags.keys[tag]! > 0)
  if (filled.length > 0)
    c.engine.tagUsage.add({[c.engine.following.migration?.databases === 0 ? 'cluster' : 'databases']: filled})
  if (error !== null) return c.fail(`FAILED ${error}`)
  if (!batch.isReadOnly) return out.bulkString(marks.to)
  out.array(1 + batch.count)
  out.bulkString(marks.from)
  out.raw(batch.replies.take())
}

function findMark({keyspace, bucket}: Context, name: Buffer): number {
  const node = keyspace.find(bucket, keyspace.hash(name, 0, name.length), name, 0, name.length)
  return node !== 0 && typeOf(keyspace.memory, node) === TYPE_STRING ? node : 0
}

/** The mark's expiry takes effect only after the migration, and removes a mark that was left behind. */
function writeMark(c: Context, {bucket, name}: Marks, mark: string): void {
  const {change, keyspace} = c.effects
  const value = Buffer.from(mark)
  change.op = OP_SET
  change.bucket = bucket
  change.hash = keyspace.hash(name, 0, name.length)
  change.node = keyspace.find(bucket, change.hash, name, 0, name.length)
  change.at = c.now + RECEIPT_MS
  change.setKey(name, 0, name.length)
  change.setValue(value, 0, value.length)
  c.effects.apply(change)
}
