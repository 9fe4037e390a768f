/** A set's part is the member; it has no value, and does not expire. */
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import type {Change} from '../../../../record/codec.ts'

/** As records number types (PART_TYPES). */
export const PART_OF_SET = 2

/** Makes `part` the record of this member. */
export function readMember(part: Change, bytes: Buffer, from: number, length: number): void {
  part.op = OP_PART_SET
  part.type = PART_OF_SET
  part.setPart(bytes, from, length)
  part.setValue(bytes, from, 0)
  part.at = NO_EXPIRY
}
