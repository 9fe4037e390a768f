/** Visits all parts of a large value, in steps. The visitor spends the cost of each part. */
import {Change} from '../../../record/codec.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {PartVisitor, PartsOfType} from '../../storage/types/type.ts'

/** Looking at an empty slot costs less than a part. */
const SLOT_COST = 0.25
/** Copying this many bytes costs as much as finding one part. */
const BYTES_PER_COST = 1024

export function costOfPart({partLen, valueLen}: Change): number {
  return 1 + (partLen + valueLen) / BYTES_PER_COST
}

/** For any type. `part` becomes the record of each part in turn, and keeps its key. */
export function walkParts(
  job: JobContext,
  parts: Pick<PartsOfType, 'scan'>,
  value: {find(): number},
  part: Change,
  visit: PartVisitor,
): Steps {
  let cursor = 0
  return job.repeat(value, (node) => {
    cursor = parts.scan(node, cursor, part, visit)
    job.spend(SLOT_COST)
    return cursor !== 0
  })
}

interface TableStore {
  eachInSlot(node: number, slot: number, part: Change, visit: PartVisitor): void
}

/** For a hash or set, in the order of its table's slots. That is the order of replies, and the fastest. */
export function* walkTable(
  job: JobContext,
  {dict}: Keyspace,
  store: TableStore,
  table: number,
  visit: PartVisitor,
): Steps {
  const part = new Change()
  const walkSlice = (first: number): number => {
    const [node, slots] = [dict.owner(table), dict.slots(table)]
    let slot = first
    for (; slot < slots && job.left > 0; job.spend(SLOT_COST)) store.eachInSlot(node, slot++, part, visit)
    return slot
  }
  for (let slot = walkSlice(0); slot < dict.slots(table); slot = walkSlice(slot)) yield 0
}
