/**
 * SCAN's cursor in a spread database. It is a number below 2^53, because clients parse it. From the top it has one bit
 * that no cursor of an ordinary database has, the position in the bucket's table, the bucket's epoch, and the bucket.
 *
 * Each process orders its tables by its own hash, so a bucket starts again in another epoch. A cursor of another kind
 * starts the whole scan again.
 */
import {BUCKET_COUNT} from '../../../constants.ts'

const EPOCHS = 2 ** 10
const MARK = 2 ** 52
export const POSITIONS = MARK / EPOCHS / BUCKET_COUNT

export function spreadCursor(bucket: number, position: number, epoch: number): number {
  return MARK + (position * EPOCHS + (epoch % EPOCHS)) * BUCKET_COUNT + bucket
}

export function cursorBucket(cursor: number): number {
  return cursor >= MARK ? cursor % BUCKET_COUNT : 0
}

/**
 * The table position in the cursor, or 0 if the cursor is from another epoch. `epoch` is the bucket's current epoch.
 */
export function cursorPosition(cursor: number, epoch: number): number {
  const rest = Math.floor((cursor - MARK) / BUCKET_COUNT)
  return rest >= 0 && rest % EPOCHS === epoch % EPOCHS ? Math.floor(rest / EPOCHS) : 0
}
