/** How long a receipt key (base/receipt-key.ts) keeps its reply. */
import {RECEIPT_MS, RECEIPT_REPLY_MS} from '../../../constants.ts'

/** `expireAt`: of the receipt. Both are Unix ms, perhaps from the clocks of two nodes. */
export function isFresh(expireAt: number, now: number): boolean {
  return Math.abs(expireAt - RECEIPT_MS - now) <= RECEIPT_REPLY_MS
}
