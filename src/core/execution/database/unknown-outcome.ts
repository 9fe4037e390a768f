/**
 * With `on-unknown-outcome close` a client gets no `outcome unknown`. Its connection is closed in that reply's place,
 * as a dying Redis closes it. The error may come from this node, from a master or from the old server's connection, so
 * it is looked for in what is relayed.
 */
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {ReplyScanner} from '../../../resp/reply-scanner.ts'

export const UNKNOWN_REPLY = Buffer.from(`-${ERR_OUTCOME_UNKNOWN}\r\n`)

/**
 * Where the first reply `outcome unknown` begins among these whole replies; -1: there is none. A value may have the
 * same text.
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
