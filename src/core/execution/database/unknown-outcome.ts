/**
 * With `on-unknown-outcome close`, a client never gets the error `outcome unknown`. Its connection is closed instead,
 * as if a Redis server had died. The error may come from this node, a master or the connection to the old server, so
 * this file searches the relayed replies for it.
 */
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {ReplyScanner} from '../../../resp/reply-scanner.ts'

export const UNKNOWN_REPLY = Buffer.from(`-${ERR_OUTCOME_UNKNOWN}\r\n`)

/**
 * Returns the offset of the first `outcome unknown` error among these complete replies, or -1. It parses the replies,
 * because a value may contain the same text.
 */
export function findUnknownOutcome(bytes: Buffer, from: number, to: number): number {
  if (!bytes.subarray(from, to).includes(UNKNOWN_REPLY)) return -1
  const scanner = new ReplyScanner()
  for (let at = from; at < to;) {
    const end = scanner.endOfReply(bytes, at, to)
    if (UNKNOWN_REPLY.equals(bytes.subarray(at, end))) return at
    at = end
  }
  return -1
}
