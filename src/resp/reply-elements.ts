/** Takes whole replies apart without decoding them. */
import {ReplyScanner} from './reply-scanner.ts'

const MINUS = 45
const LF = 10
/** The scanner gets only complete replies, so it has no state between calls and can be shared. */
const SCANNER = new ReplyScanner()

export function isErrorReply(reply: Buffer): boolean {
  return reply[0] === MINUS
}

/** Views of the replies that follow each other in these bytes. */
export function repliesIn(bytes: Buffer, from: number, to: number): Buffer[] {
  const replies: Buffer[] = []
  for (let at = from; at < to;) replies.push(bytes.subarray(at, (at = SCANNER.endOfReply(bytes, at, to))))
  return replies
}

/** Views of the elements of an array. */
export function arrayElements(reply: Buffer): Buffer[] {
  return repliesIn(reply, reply.indexOf(LF) + 1, reply.length)
}
