/**
 * KVLOAD key KEEP|REPLACE records: how `kv import` writes many keys of one bucket with one request. Internal. `key` is
 * the first of them.
 *
 * The records are frames (record/batch.ts). A key begins with its SET, or with a DELETE that its parts follow. With
 * KEEP, a key that exists then stays as it is, and the reply counts it. The first key may have begun in an earlier
 * request; then it must exist. All of them are absolute, so a request may be sent again.
 *
 * KVLOAD key USED-BY DATABASE|CLUSTER writes nothing. It says whose keys will follow with the tag that `key` begins
 * with (base/keys/key-owner.ts).
 */
import {keyBucket} from '../../../../base/crc16.ts'
import {tagOf} from '../../../../base/database-tag.ts'
import {isReceiptKey} from '../../../../base/receipt-key.ts'
import {VALUE_BYTES_MAX} from '../../../../constants.ts'
import {Change, FRAME_HEAD_BYTES, PartsReader, RecordCursor, walkFrames, walkSealed} from '../../../../record/codec.ts'
import {LOAD_CHANGES_MAX} from '../../../../protocol/load.ts'
import * as op from '../../../../record/op.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_SYNTAX} from '../../../execution/context.ts'
import {partRefusal} from '../../shared/level.ts'
import type {Effects} from '../../../storage/changes/effects.ts'
import type {Context} from '../../../execution/context.ts'

const OPS: ReadonlySet<number> = new Set([
  ...[op.OP_SET, op.OP_SET_RANGE, op.OP_DELETE, op.OP_EXPIRE_AT, op.OP_PERSIST],
  ...[op.OP_MAP_SET, op.OP_PART_SET, op.OP_PARTS, op.OP_BLESS],
])

/** Decides whether the key of a change stays as it is, even if it is missing. */
type Keeps = (change: Change) => boolean

export function kvload(c: Context): void {
  if (c.is(2, 'USED-BY')) return claimTag(c)
  const keeps = c.is(2, 'KEEP')
  if (!keeps && !c.is(2, 'REPLACE')) return c.fail(ERR_SYNTAX)
  if (requireAllKeys(c, 'write')) loadArgument(c, 3, keeps)
}

function claimTag(c: Context): void {
  const {buf, off, len} = c.request
  if (!c.is(3, 'DATABASE') && !c.is(3, 'CLUSTER')) return c.fail(ERR_SYNTAX)
  if (!requireAllKeys(c, 'write')) return
  c.engine.tagUsage.note(c.is(3, 'CLUSTER') ? 'cluster' : 'databases', tagOf(buf, off[1]!, len[1]!))
  c.out.ok()
}

/** Checks and applies the records in argument `i`, and replies. */
export function loadArgument(c: Context, i: number, keeps: boolean | Keeps): void {
  const {buf, off, len} = c.request
  const records = buf.subarray(off[i], off[i]! + len[i]!)
  const problem = recordsProblem(c, records, LOAD_CHANGES_MAX)
  if (problem !== null) return c.fail(`ERR bad records: ${problem}`)
  if (continuesKey(records) && c.peek(1) === 0) return c.fail('ERR the key that these records continue is gone')
  c.out.integer(loadRecords(c, records, keeps))
  // The reply waits for the replicas of all keys, not only of the one that the command names.
  if (c.effects.uncommitted === null) c.engine.gate?.touch(c.bucket, true)
}

function continuesKey(records: Buffer): boolean {
  const first = records[FRAME_HEAD_BYTES]
  return first !== undefined && first !== op.OP_SET && first !== op.OP_DELETE
}

export function recordsProblem({bucket, engine}: Context, records: Buffer, changesMax: number): string | null {
  let problem: string | null = null
  let changes = 0
  const fault = walkFrames(records, new RecordCursor(), (record) => {
    const {buf, keyOff, keyLen} = record
    const end = record.op === op.OP_SET_RANGE ? buf.readUInt32LE(record.fieldOff) + record.valueLen : 0
    changes += record.changes
    if (!OPS.has(record.op)) problem = `a ${op.OP_NAMES[record.op]} loads no key`
    else if (keyBucket(buf, keyOff, keyLen) !== bucket) problem = 'a key is of another bucket'
    else if (isReceiptKey(buf, keyOff, keyLen)) problem = 'a key has a reserved name'
    else if (end > VALUE_BYTES_MAX) problem = 'a string is too long'
    else
      problem ??=
        partRefusal(engine, {op: record.op, type: record.type, at: record.expireAt})?.slice('ERR '.length) ?? null
  })
  return fault ?? problem ?? (changes > changesMax ? `there are more than ${changesMax} changes` : null)
}

/** Returns the number of existing keys that were kept. */
export function loadRecords(
  {keyspace, effects, bucket, expiredAt}: Context,
  records: Buffer,
  keeps: boolean | Keeps,
): number {
  const change = new Change()
  let [kept, isSkipping] = [0, false]
  // One group, so that a failover never leaves half a key.
  effects.beginGroup()
  walkSealed(records, new RecordCursor(), (record) => {
    change.read(record)
    change.bucket = bucket
    change.hash = keyspace.hash(record.buf, record.keyOff, record.keyLen)
    change.node = keyspace.find(bucket, change.hash, record.buf, record.keyOff, record.keyLen)
    if (record.op === op.OP_SET || record.op === op.OP_DELETE) {
      isSkipping =
        typeof keeps === 'function'
          ? keeps(change)
          : keeps && change.node !== 0 && !keyspace.isExpired(change.node, expiredAt)
      if (isSkipping) kept++
    }
    if (!isSkipping) apply(effects, change)
  })
  effects.endGroup()
  return kept
}

function apply(effects: Effects, change: Change): void {
  const needsKey = change.op === op.OP_DELETE || change.op === op.OP_EXPIRE_AT || change.op === op.OP_PERSIST
  if (needsKey && change.node === 0) return
  // A snapshot may have this record before that of a long string.
  if (change.op === op.OP_BLESS && change.node === 0) return void effects.applyToName(change)
  if (change.op !== op.OP_PARTS) return void (change.node = effects.apply(change))
  if (change.node === 0 && change.type === op.PARTS_OF_HASH && effects.applyNewHash(change) !== 0) return
  for (const parts = new PartsReader().open(change); parts.next(change);) apply(effects, change)
}
