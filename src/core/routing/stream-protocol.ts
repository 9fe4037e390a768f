/**
 * The protocol of one tunnel stream. The entry node, to which the client is connected, sends requests in RESP, and the
 * master answers each in order. Two more kinds of message exist, which clients can neither send nor see:
 *
 *   to the master   a control request: its name is empty, then a kind and perhaps a text
 *   from it         a note: like a bulk string, but with `&`; its first byte is its kind
 *
 * tunnel/lane-header.ts has one more control request.
 */
import type {Attempt} from '../execution/session/session.ts'
import type {TrackingOptions} from '../execution/session/tracking-state.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Request} from '../../resp/request.ts'

/** With a SessionState in JSON. No reply. */
export const CONTROL_STATE = 's'
/** No reply. */
export const CONTROL_UNWATCH = 'u'
/**
 * With a batch header (protocol/batch-header.ts), from feature level 8 on. Without one it ends a batch early. No reply.
 */
export const CONTROL_BATCH = 'b'
/**
 * With the position of the next request in decimal, where a batch for the spread database leaves positions out. No
 * reply.
 */
export const CONTROL_POSITION = 'p'
/**
 * Only without batches: stands for a write that must not be repeated, so that its error comes in its place among the
 * replies.
 */
export const CONTROL_UNKNOWN = '?'

/**
 * The next request was not executed, and no other will be in this stream. Of a batch: with the master's promotion index
 * in decimal.
 */
export const NOTE_HANDED_BACK = 1
/** The same, and no master before this one has executed it either. */
export const NOTE_UNSERVED = 2
/** The whole reply to a transaction. */
export const NOTE_TRANSACTION = 3
/** A push for the client. */
export const NOTE_MESSAGE = 4
/** An array of keys that the client must forget; nothing: all. */
export const NOTE_INVALIDATE = 5
/** The request waits, and is to be repeated in this form: XREAD with ids in place of `$`. */
export const NOTE_REPHRASED = 6
/**
 * No attempt has executed the rest of the batch, and this one will not. It is to be sent as a new batch, and the stream
 * stays open.
 */
export const NOTE_SPLIT = 7
/** The request has found nothing, and waits for a key. Entry nodes of 0.8 ignore this note. */
export const NOTE_BLOCKED = 8
/** Before the reply to a request that has published, with the master's index in decimal. 0.8 ignores it too. */
export const NOTE_PUBLISHED = 9

/** What the master must know of a session. */
export interface SessionState {
  readonly database: number
  readonly proto: 2 | 3
  readonly name: string
  /** What CLIENT ID says. Entry nodes of 0.6 do not send it. */
  readonly id?: number
  /** Absent: `default`. */
  readonly user?: string
  readonly isNoTouch: boolean
  readonly isMonitor: boolean
  readonly tracking: TrackingOptions | null
  /** CLIENT CACHING was sent before the next request. */
  readonly isExcepted: boolean
  readonly attempt: Attempt | null
  /**
   * The entry node has the replies up to the attempt with this number, so their receipts can go. Masters of 0.6 ignore
   * it.
   */
  readonly received?: number
}

export function controlRequest(kind: string, text = ''): Buffer {
  return Buffer.from(`*3\r\n$0\r\n\r\n$1\r\n${kind}\r\n$${Buffer.byteLength(text)}\r\n${text}\r\n`)
}

export function writeRequest(out: ReplyWriter, {argc, buf, off, len}: Request): void {
  out.array(argc)
  for (let i = 0; i < argc; i++) out.bulk(buf, off[i]!, len[i]!)
}

const LENGTH_DIGITS = 10
const NOTE_HEAD = Buffer.from(`&${'0'.repeat(LENGTH_DIGITS)}\r\n\0`)
const CRLF = Buffer.from('\r\n')

export function writeNote(out: ReplyWriter, kind: number, write?: (out: ReplyWriter) => void): void {
  const start = out.pos
  out.raw(NOTE_HEAD)
  const from = out.pos - 1
  write?.(out)
  out.buf[from] = kind
  out.buf.write(String(out.pos - from).padStart(LENGTH_DIGITS, '0'), start + 1, 'latin1')
  out.raw(CRLF)
}

/** As `writeNote`, in front of the bytes that were written from `at` on. */
export function insertNote(out: ReplyWriter, at: number, kind: number, text: string): void {
  const behind = Buffer.from(out.buf.subarray(at, out.pos))
  out.rewind(at)
  writeNote(out, kind, () => out.raw(Buffer.from(text)))
  out.raw(behind)
}

/** As `writeNote`, for a body in pieces, which are not copied. */
export function noteOf(kind: number, pieces: readonly Buffer[]): Buffer[] {
  const head = Buffer.from(NOTE_HEAD)
  const length = pieces.reduce((sum, piece) => sum + piece.length, 1)
  head.write(String(length).padStart(LENGTH_DIGITS, '0'), 1, 'latin1')
  head[head.length - 1] = kind
  return [head, ...pieces, CRLF]
}

export function readNote(note: Buffer): {readonly kind: number; readonly body: Buffer} {
  return {kind: note[NOTE_HEAD.length - 1]!, body: note.subarray(NOTE_HEAD.length, -CRLF.length)}
}
