/** How long a receipt key (base/receipt-key.ts) is safe from eviction. */
import {RECEIPT_MS, RECEIPT_REPLY_MS} from '../../../constants.ts'

/**
 * True if a receipt that expires at `expireAt` was written within RECEIPT_REPLY_MS of `now`. Both are in Unix ms, and
 * may come from different nodes' clocks.
 */
export function isFresh(expireAt: number, now: number): boolean {
  return Math.abs(expireAt - RECEIPT_MS - now) <= RECEIPT_REPLY_MS
}
