/** A member in a record: the part is its name, and the value is its score as a float64. */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import type {Change} from '../../../../record/codec.ts'

/** Records number the types of parts (PART_TYPES). */
export const PART_TYPE = 3
export const SCORE_BYTES = 8

/** Called for a member; its bytes are valid during the call only. `view`: of `bytes`, if one is at hand. */
export type MemberVisitor = (bytes: Buffer, off: number, len: number, score: number, view?: DataView) => void

/** Makes `part` the record of this member; the score is still to come. */
export function aimAtMember(part: Change, bytes: Buffer, off: number, len: number): void {
  part.op = OP_PART_SET
  part.type = PART_TYPE
  part.setPart(bytes, off, len)
  part.at = NO_EXPIRY
}

/**
 * The score that a record says. One from elsewhere (RESTORE) may hold anything: what is no score counts as 0, and so
 * does -0.
 */
export function scoreIn({value, valueOff, valueLen}: Change): number {
  const score = valueLen === SCORE_BYTES ? value.readDoubleLE(valueOff) : 0
  return Number.isNaN(score) ? 0 : score + 0
}

export function setScore(part: Change, score: number): void {
  const bytes = Buffer.allocUnsafe(SCORE_BYTES)
  bytes.writeDoubleLE(score)
  part.setValue(bytes, 0, SCORE_BYTES)
}
