/**
 * The protocol of one tunnel stream. The entry node, to which the client is connected, sends requests in RESP, and the
 * master answers each in order. Two more kinds of message exist, which clients can neither send nor see:
 *
 *   to the master   a control request: its name is empty, then a kind and perhaps a text
 *   from it         a note: like a bulk string, but with `&`; its first byte is its kind
 *
 * tunnel/lane-header.ts and branch-protocol.ts have more control requests.
 */
import type {TrackingOptions} from '../execution/session/tracking-state.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {Request} from '../../resp/request.ts'

/** Sets the session's state. Carries a SessionState in JSON, and gets no reply. */
export const CONTROL_STATE = 's'
/** Ends the session's watches. Gets no reply. */
export const CONTROL_UNWATCH = 'u'
/**
 * Begins a batch. Carries a batch header (protocol/batch-header.ts); without a header it ends
 * the current batch early. Gets no reply.
 */
export const CONTROL_BATCH = 'b'
/**
 * Sets the position of the next request, in decimal, where a batch for the spread database skips the positions of other
 * buckets. Gets no reply.
 */
export const CONTROL_POSITION = 'p'

/**
 * The master did not execute the next request, and will execute no further one in this stream. In a batch, the note
 * carries the Raft index of the master's promotion, in decimal.
 */
export const NOTE_HANDED_BACK = 1
/** Like NOTE_HANDED_BACK, and no earlier master has executed the request either. */
export const NOTE_UNSERVED = 2
/** The whole reply to a transaction. */
export const NOTE_TRANSACTION = 3
/** A push for the client. */
export const NOTE_MESSAGE = 4
/** Carries an array of keys to invalidate in the client's cache. An empty body invalidates all keys. */
export const NOTE_INVALIDATE = 5
/** The request has blocked, and any retry must use the form in this note: XREAD with ids in place of `$`. */
export const NOTE_REPHRASED = 6
/**
 * No attempt has executed the rest of the batch, and this one will not. The sender must send the rest as a new batch.
 * The stream stays open.
 */
export const NOTE_SPLIT = 7
/** The request has found no data, and is blocked on a key. */
export const NOTE_BLOCKED = 8
/**
 * Precedes the reply to a request that has published a message, and carries the master's index in decimal.
 */
export const NOTE_PUBLISHED = 9
/** CLIENT PAUSE holds the next request. Sent from feature level 10 on. */
export const NOTE_PAUSED = 10
/** Like NOTE_SPLIT, for a script that needs other buckets. Carries its name. This and the rest are of level 10. */
export const NOTE_STRAYED = 11
/** A transaction's try has failed on this master. Carries a setback (branch-protocol.ts), or the client's error. */
export const NOTE_FAILED = 12
/** The branch waits for a bucket, whose number the note carries unless it waits for memory. */
export const NOTE_WAITS = 13
/** An older transaction waits for the one whose id the note carries. */
export const NOTE_WOUNDED = 14
/** Precedes the reply to a call, and carries the frames of its messages. */
export const NOTE_HELD_MESSAGES = 15
/** Precedes the reply to a decision. Carries the time of the commit in decimal, or 0 if the transaction is aborted. */
export const NOTE_DECIDED = 16
/** A key for which the session sleeps may have data. */
export const NOTE_WAKE = 17

/** The part of a session's state that the master needs. */
export interface SessionState {
  readonly database: number
  readonly proto: 2 | 3
  readonly name: string
  /** The id that CLIENT ID reports. */
  readonly id: number
  /** Absent for the user `default`. */
  readonly user?: string
  readonly isNoTouch: boolean
  readonly isMonitor: boolean
  readonly tracking: TrackingOptions | null
  /** True if CLIENT CACHING applies to the next request. */
  readonly isExcepted: boolean
  /** A master of 0.9 refuses a state without this field. */
  readonly attempt: null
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

/** Like `writeNote`, but inserts the note at offset `at`, before the bytes that were written since. */
export function insertNote(out: ReplyWriter, at: number, kind: number, body: string | Buffer): void {
  const behind = Buffer.from(out.buf.subarray(at, out.pos))
  out.rewind(at)
  writeNote(out, kind, () => out.raw(Buffer.from(body)))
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
