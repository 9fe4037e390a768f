/** Takes whole replies apart without decoding them. */
import {assert} from '../base/assert.ts'
import {copyBytes, viewOf} from '../base/bytes.ts'
import {ReplyScanner} from './reply-scanner.ts'

const MINUS = 45
const LF = 10
const VIEWED_BYTES_MIN = 200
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

/** One array with the elements of these. `order` has, for each element, the index of the array that it comes from. */
export function interleaved(arrays: readonly Buffer[], order: Int32Array): Buffer {
  const head = `*${order.length}\r\n`
  const places = arrays.map((array) => array.indexOf(LF) + 1)
  const views = arrays.map((array) => (array.length < VIEWED_BYTES_MIN ? null : viewOf(array)))
  const all = Buffer.allocUnsafe(arrays.reduce((sum, {length}, i) => sum + length - places[i]!, head.length))
  const view = viewOf(all)
  let at = all.write(head, 'latin1')
  for (const i of order) {
    const [array, from] = [arrays[i]!, places[i]!]
    const length = (places[i] = SCANNER.endOfReply(array, from, array.length)) - from
    copyBytes(all, view, at, array, from, length, views[i])
    at += length
  }
  assert(at === all.length, 'each element is taken once')
  return all
}

/** Views of the elements of an array. */
export function arrayElements(reply: Buffer): Buffer[] {
  return repliesIn(reply, reply.indexOf(LF) + 1, reply.length)
}
