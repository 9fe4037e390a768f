/** How long a receipt (receipts.ts) keeps its reply. A running entry node asks for it within seconds. */
import {RECEIPT_MS} from '../../../constants.ts'

const FRESH_MS = 60_000

/** `expireAt`: of the receipt. Both are Unix ms, perhaps from the clocks of two nodes. */
export function isFresh(expireAt: number, now: number): boolean {
  return Math.abs(expireAt - RECEIPT_MS - now) <= FRESH_MS
}
