/** Jobs that read a large hash: they return all its fields, some of them, or random ones with repeats. */
import {expireAllParts} from '../../storage/types/part-expiry.ts'
import {tableOf} from '../../storage/keyspace/node.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {costOfPart, walkTable} from '../shared/walk-parts.ts'
import {FieldPicker} from './field-picker.ts'
import type {Change} from '../../../record/codec.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {PartVisitor} from '../../storage/types/type.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

const PICK_COST = 5

/** Writes one field as an element of the reply. */
export type FieldWriter = (out: ReplyWriter, field: Change) => void

export interface FieldsOptions {
  readonly write: FieldWriter
  /** Writes the reply's header for `count` fields. */
  readonly head: (out: ReplyWriter, count: number) => void
  /** The number of distinct fields to choose at random; Infinity for all. */
  readonly wanted: number
}

interface LargeHash {
  readonly engine: DataPort
  readonly bucket: number
  readonly table: number
  /** Fields that expire at this time or before are gone. */
  readonly now: number
}

/** Starts a job that returns fields of the large hash `c.node`. */
export function startFields(c: Context, options: FieldsOptions): void {
  const hash = {engine: c.engine, bucket: c.bucket, table: tableOf(c.keyspace.memory, c.node), now: c.expiredAt}
  startSteps(c, {isReadOnly: true}, (job) => giveFields(job, hash, options))
}

/** Gives random fields of the hash that is key argument 1, which may repeat. */
export function startPicks(c: Context, options: FieldsOptions): void {
  const picker = new FieldPicker(c)
  startSteps(c, {isReadOnly: true}, (job) => pickFields(job, picker, options))
}

/** Takes each field with the chance that leaves exactly enough (Knuth, algorithm S); all of them if all are wanted. */
function* giveFields(job: JobContext, hash: LargeHash, {wanted, write, head}: FieldsOptions): Steps<ReplyHead> {
  const {engine, bucket, table, now} = hash
  const {keyspace, effects} = engine
  const {hashes} = keyspace.types
  const {long, out} = job
  let left = wanted === Infinity ? 0 : yield* countLive(job, hash)
  const chosen = Math.min(wanted, left)
  let [given, hasLive] = [0, false]
  yield* walkTable(job, keyspace, hashes, table, (field) => {
    job.spend(costOfPart(field))
    if (field.at <= now) return
    hasLive = true
    if (wanted !== Infinity && engine.chance() * left-- >= chosen - given) return
    given++
    write(out, field)
    long.flush()
  })
  if (!hasLive) expireAllParts(effects, hashes, bucket, keyspace.dict.owner(table))
  return (start) => head(start, given)
}

/** Counts the fields that have not expired. */
function* countLive(job: JobContext, {engine: {keyspace}, table, now}: LargeHash): Steps<number> {
  const {hashes} = keyspace.types
  const node = keyspace.dict.owner(table)
  if (hashes.expiring(node) === 0) return hashes.count(node)
  let live = 0
  yield* walkTable(job, keyspace, hashes, table, ({at}) => {
    job.spend(1)
    if (at > now) live++
  })
  return live
}

function* pickFields(job: JobContext, picker: FieldPicker, {wanted, write, head}: FieldsOptions): Steps<ReplyHead> {
  const {long, out} = job
  let given = 0
  const give: PartVisitor = (field) => {
    write(out, field)
    long.flush()
  }
  yield* job.repeat(null, () => {
    job.spend(PICK_COST)
    // The reply ends early if the last field has expired.
    return picker.pick(give) && ++given < wanted
  })
  return (start) => head(start, given)
}
