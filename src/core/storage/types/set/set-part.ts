/** The record of a set's member: the part's name is the member, and it has no value. From level 10 on it may expire. */
import {NO_EXPIRY} from '../../keyspace/node.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import type {Change} from '../../../../record/codec.ts'

/** The type number of sets in part records (PART_TYPES). */
export const PART_OF_SET = 2

/** Fills `part` with the record of this member. */
export function readMember(part: Change, bytes: Buffer, from: number, length: number, at = NO_EXPIRY): void {
  part.op = OP_PART_SET
  part.type = PART_OF_SET
  part.setPart(bytes, from, length)
  part.setValue(bytes, from, 0)
  part.at = at
}
