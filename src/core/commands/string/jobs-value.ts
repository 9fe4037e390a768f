/** SET and GET of a value that is too large to be copied in one turn. Other clients wait only for its key meanwhile. */
import {SHARED_READ_BYTES} from '../../../constants.ts'
import {LongFrame} from '../../../record/codec.ts'
import {OP_SET} from '../../../record/op.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {BYTES_PER_COST, LongString} from '../../storage/types/string/long-string.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'

const CRLF = Buffer.from('\r\n')

/**
 * True if the command should copy this many bytes in a job. In a transaction or a script its record is copied into
 * their group anyway, and a replica would abandon it at the bucket's next record.
 */
export function takesSteps(c: Context, valueBytes: number): boolean {
  if (valueBytes <= c.keyspace.longValueBytes) return false
  return !c.session.inTransaction && c.spend === null && c.engine.roles.isServing(c.bucket)
}

export interface LongSet {
  /** The index of the value's argument. The key is argument 1. */
  readonly valueAt: number
  /** The key's new expiry. */
  readonly at: number
  /** The command gave that expiry, so there is an `expire` event. */
  readonly isExpirySet?: boolean
  /** The reply is 1 instead of OK. */
  readonly repliesOne?: boolean
}

/** The key must have been looked up, so that it is deleted if it has expired. */
export function setInSteps(c: Context, how: LongSet): void {
  const key = keyWithValue(c, how)
  startSteps(c, {isReadOnly: false}, function* (job) {
    yield* setLarge(job, key, how)
    return (out) => (how.repliesOne ? out.integer(1) : out.ok())
  })
}

/** Returns the key, with its change prepared as the SET. */
export function keyWithValue(c: Context, {valueAt, at}: LongSet): LockedKey {
  const {buf, off, len} = c.request
  const key = new LockedKey(c, 1)
  const {change} = key
  change.op = OP_SET
  change.at = at
  // A large request from a socket has a buffer of its own.
  if (takesSteps(c, len[valueAt]!) && buf.length > SHARED_READ_BYTES) change.setValue(buf, off[valueAt]!, len[valueAt]!)
  else change.setValue(c.copy(valueAt), 0, len[valueAt]!)
  return key
}

/** Builds the key's node and its record side by side. Both take effect in the last step. */
export function* setLarge(job: JobContext, key: LockedKey, how: LongSet): Steps {
  const {effects, change} = key
  const frame = effects.listener(change.bucket) === null ? null : LongFrame.of(change)
  const copies = frame === null ? 1 : 2
  const value = new LongString(effects.keyspace, change)
  let isBuilt = false
  try {
    yield* job.repeat(null, () => {
      const bytes = value.copy(job.left / copies)
      frame?.add(bytes)
      job.spend(Math.ceil((copies * bytes.length) / BYTES_PER_COST))
      return !value.isComplete
    })
    isBuilt = true
  } finally {
    if (!isBuilt) value.drop()
  }
  value.aim()
  effects.applyBuilt(change, value, frame)
  notifySet(key, how)
}

export function notifySet(key: LockedKey, {isExpirySet}: LongSet): void {
  key.notify(EVENT_STRING, 'set')
  if (isExpirySet) key.notify(EVENT_GENERIC, 'expire')
}

/** Replies with the string that is key argument 1, which has so many bytes. */
export function getInSteps(c: Context, bytes: number): void {
  const key = new LockedKey(c, 1)
  startSteps(c, {isReadOnly: true}, (job) => getLarge(job, key, bytes))
}

function* getLarge(job: JobContext, key: LockedKey, bytes: number): Steps<ReplyHead> {
  const pieces: Buffer[] = []
  for (let copied = 0; copied < bytes;) {
    if (job.left <= 0) yield 0
    const node = key.find()
    // A command without keys, such as SCAN, has met the key after its expiry and deleted it.
    if (node === 0) return (out) => out.null()
    const end = Math.min(bytes, copied + Math.ceil(job.left * BYTES_PER_COST))
    pieces.push(Buffer.from(stringBytes(key.effects.keyspace.memory, node).subarray(copied, end)))
    job.spend(Math.ceil((end - copied) / BYTES_PER_COST))
    copied = end
  }
  for (const piece of [...pieces, CRLF]) job.long.add(piece)
  return (out) => out.raw(Buffer.from(`$${bytes}\r\n`))
}
