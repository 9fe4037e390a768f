/**
 * Removes many parts of a large value, but not all: SPOP, ZPOPMIN, ZREMRANGEBYSCORE and related commands. It deletes in
 * place and in steps, so time and records grow with what is removed, not with what stays. Nothing sees the value
 * meanwhile: its key is parked, and snapshots wait. A cancelled job restores the parts from its undo log.
 */
import {RecordCursor, RecordWriter, walkSealed, type Change} from '../../../record/codec.ts'
import {OP_PART_DELETE} from '../../../record/op.ts'
import {longChange} from './long-change.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'

const PART_COST = 3
const BYTES_PER_COST = 1024

/** Fills in `part` with the next part to remove, after `taken` others, and adds it to the reply. */
type NextPart = (node: number, taken: number, part: Change) => void

export function takeParts(job: JobContext, key: LockedKey, count: number, next: NextPart): Steps {
  const undoLog: Buffer[] = []
  return longChange(key, deleteParts(job, key, count, next, undoLog), {undo: () => restoreParts(key, undoLog)})
}

function* deleteParts(job: JobContext, key: LockedKey, count: number, next: NextPart, undoLog: Buffer[]): Steps {
  const {effects, change} = key
  const {long} = job
  const writer = new RecordWriter()
  let taken = 0
  change.epoch = change.seq = change.time = 0
  const slices = job.repeat(key, () => {
    next(change.node, taken++, change)
    long.flush()
    writer.write(change)
    job.spend(PART_COST + change.partLen / BYTES_PER_COST)
    change.op = OP_PART_DELETE
    change.node = effects.apply(change)
    return taken < count
  })
  for (const cost of slices) {
    undoLog.push(...writer.frames())
    yield cost
  }
}

function restoreParts(key: LockedKey, undoLog: readonly Buffer[]): void {
  const {effects, change} = key
  key.find()
  for (const frames of undoLog) {
    walkSealed(frames, new RecordCursor(), (record) => {
      change.readPart(record)
      change.node = effects.keyspace.types.apply(change)
    })
  }
}
