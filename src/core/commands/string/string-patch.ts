/**
 * Changes some bytes of a string: APPEND, SETRANGE, SETBIT, BITFIELD and HyperLogLogs end here. The cost is that of the
 * bytes that change, not that of the string: records hold only those (SET_RANGE), and a long string that outgrows its
 * block is copied to a larger one by a job.
 */
import {OP_SET_RANGE, RANGE_OFFSET_BYTES} from '../../../record/op.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_STRING} from '../../storage/changes/events.ts'
import {valueLength, valueOffset, valueRoom, writeBytes} from '../../storage/keyspace/node.ts'
import type {Change} from '../../../record/codec.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context, CommandPort} from '../../execution/context.ts'
import type {Steps} from '../../execution/running/generator-job.ts'

/**
 * Up to this length, the record of an edit holds the whole string. For a longer string it holds only the changed bytes.
 */
const STRING_WHOLE_RECORD_BYTES_MAX = 256
/** A longer string that outgrows its block is copied in steps. */
const STRING_COPY_BYTES_MAX = 512 * 1024
/**
 * The bytes that are copied between two checks of the budget, and their cost. The target memory is not yet paged in.
 */
const PIECE_BYTES = 64 * 1024
const PIECE_COST = 256

/** Writes `bytes[from, from + length)` at this offset of the string. `bytes` must not be a view of the keyspace. */
export interface Patch {
  readonly offset: number
  readonly bytes: Buffer
  readonly from: number
  readonly length: number
}

export interface StringEdit {
  /** The string's length after the edit. If the string grows, some patch ends there. */
  readonly length: number
  readonly patches: readonly Patch[]
}

const offsetBytes = Buffer.alloc(RANGE_OFFSET_BYTES)

export function patchOf(offset: number, bytes: Buffer, from = 0, length = bytes.length): Patch {
  return {offset, bytes, from, length}
}

/**
 * Edits the string in argument 1, which was looked up last as `node` (0 creates it). Then sends the event, if there is
 * one, and replies.
 */
export function editString(
  c: Context,
  node: number,
  edit: StringEdit,
  event: string | null,
  reply: (out: ReplyWriter) => void,
): void {
  const {engine} = c
  const {memory} = c.keyspace
  if (node === 0 || valueLength(memory, node) <= STRING_COPY_BYTES_MAX || edit.length <= valueRoom(memory, node)) {
    applyEdit(engine, c.changeOf(1, node, OP_SET_RANGE), edit)
    c.effects.change.letGo()
    if (event !== null) c.notify(EVENT_STRING, event)
    return reply(c.out)
  }
  const key = new LockedKey(c, 1)
  const patches = edit.patches.map(({offset, bytes, from, length}) =>
    patchOf(offset, Buffer.copyBytesFrom(bytes, from, length)),
  )
  startSteps(c, {isReadOnly: false}, function* ({out}) {
    yield* makeRoom(key, edit.length)
    key.find()
    applyEdit(engine, key.change, {length: edit.length, patches})
    if (event !== null) key.notify(EVENT_STRING, event)
    reply(out)
  })
}

/** Edits the string that the change names, at once. */
export function applyEdit(engine: CommandPort, change: Change, edit: StringEdit): void {
  const {effects, keyspace} = engine
  const shrinks = change.node !== 0 && edit.length < valueLength(keyspace.memory, change.node)
  if (shrinks || edit.length <= STRING_WHOLE_RECORD_BYTES_MAX) {
    return applyAsWhole(engine, change, edit)
  }
  const {key, keyOff, keyLen} = change
  change.op = OP_SET_RANGE
  effects.beginGroup()
  for (const {offset, bytes, from, length} of edit.patches) {
    offsetBytes.writeUInt32LE(offset)
    change.setKey(key, keyOff, keyLen)
    change.setPart(offsetBytes, 0, RANGE_OFFSET_BYTES)
    change.setValue(bytes, from, length)
    change.node = effects.apply(change)
  }
  effects.endGroup()
}

function applyAsWhole({effects, keyspace}: CommandPort, change: Change, edit: StringEdit): void {
  const {memory} = keyspace
  effects.willWrite(change)
  const node = keyspace.types.strings.resize(change, edit.length)
  const start = valueOffset(memory, node)
  for (const {offset, bytes, from, length} of edit.patches)
    writeBytes(memory, node, start + offset, bytes, from, length)
  effects.written(change.bucket, node)
}

/** Moves the string, as it is, to a block with room for so many bytes. */
function* makeRoom(key: LockedKey, bytes: number): Steps {
  const {keyspace} = key.effects
  const {strings} = keyspace.types
  const length = valueLength(keyspace.memory, key.find())
  let fresh = strings.makeLarger(key.find(), bytes)
  try {
    for (let at = 0; at < length; at += PIECE_BYTES) {
      strings.copyRange(key.find(), fresh, at, Math.min(PIECE_BYTES, length - at))
      yield PIECE_COST
    }
    keyspace.enterNode(key.change.bucket, key.find(), fresh)
    fresh = 0
  } finally {
    if (fresh !== 0) keyspace.dropDetached(fresh)
  }
}
