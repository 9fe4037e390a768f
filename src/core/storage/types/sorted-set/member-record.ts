/** A member in a record: the part is its name, and the value is its score as a float64. */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_PART_SET} from '../../../../record/op.ts'
import type {Change} from '../../../../record/codec.ts'

/** The type number of sorted sets in part records (PART_TYPES). */
export const PART_TYPE = 3
/** A type that is stored as a sorted set: its TYPE_* code, and its number in part records. */
export interface Codes {
  readonly type: number
  readonly partType: number
}
export const SCORE_BYTES = 8

/**
 * Called for each member, whose bytes are valid only during the call. `view` is a DataView of `bytes`, if available.
 */
export type MemberVisitor = (bytes: Buffer, off: number, len: number, score: number, view?: DataView) => void

/** Fills `part` with the record of this member, except for the score, which the caller sets. */
export function aimAtMember(part: Change, bytes: Buffer, off: number, len: number, type = PART_TYPE): void {
  part.op = OP_PART_SET
  part.type = type
  part.setPart(bytes, off, len)
  part.at = NO_EXPIRY
}

/**
 * Reads the score from a record. RESTORE can supply arbitrary records, so a malformed score, NaN and -0 all read as 0.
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
