/**
 * The header before the requests that one batch sends on a lane (lane-batch.ts). It is a control request: an empty
 * name, CONTROL_LANE, and these bytes, little-endian:
 *
 *   off  size  field
 *     0   12   session    as in protocol/batch-header.ts. All three are zero if no request writes
 *    12    4   batch
 *    16    8   stamp      a double
 *    24        for each request: its position (u16), and the position after the last write to its bucket (u16)
 *
 * A bucket's requests up to its last write are sent consecutively. All others keep their order, and have zero as that
 * second number. Each request gets its reply, or a hand-back if it has not run.
 */
import {latin1, writeLatin1} from '../base/latin1.ts'
import {HAND_BACK_WORD, handBackStart} from '../protocol/kvbatch.ts'
import {SESSION_ID_BYTES} from '../record/receipt.ts'
import {TUNNEL_SESSION_REQUESTS} from './limits.ts'
import type {ReplyWriter} from '../resp/reply-writer.ts'

export const CONTROL_LANE = 'l'
/** A proxy sends this between batches. The reply is 1 if the lane watches keys and none has changed, or else 0. */
export const ASK_WATCH = Buffer.from('*1\r\n$0\r\n\r\n')

const HANDED_BACK = Buffer.from(`-${HAND_BACK_WORD}`)
const START = Buffer.from(`*3\r\n$0\r\n\r\n$1\r\n${CONTROL_LANE}\r\n`)
const BATCH_AT = 12
const STAMP_AT = 16
const PLACES_AT = 24
const PLACE_BYTES = 4
const BODY = Buffer.alloc(PLACES_AT + PLACE_BYTES * TUNNEL_SESSION_REQUESTS)
const VIEW = new DataView(BODY.buffer, BODY.byteOffset)

export interface BatchName {
  readonly session: string
  readonly batch: number
  readonly stamp: number
}

interface Place {
  readonly position: number
  readonly writeEnd: number
}

/** `name` is null if no request writes. */
export function writeLaneHeader(out: ReplyWriter, name: BatchName | null, places: readonly Place[]): void {
  if (name === null) for (let at = 0; at < PLACES_AT; at += 8) VIEW.setFloat64(at, 0)
  else {
    writeLatin1(BODY, 0, name.session)
    VIEW.setUint32(BATCH_AT, name.batch, true)
    VIEW.setFloat64(STAMP_AT, name.stamp, true)
  }
  let at = PLACES_AT
  for (const {position, writeEnd} of places) {
    VIEW.setInt32(at, position | (writeEnd << 16), true)
    at += PLACE_BYTES
  }
  out.raw(START)
  out.bulk(BODY, 0, at, VIEW)
}

/** The reply for a request that has not run. `session` is that of the header, or empty. */
export function writeHandBack(out: ReplyWriter, session: string): void {
  out.error(handBackStart(session))
}

/** For a script, which can return any text, pass the batch's session. It cannot know that. */
export function isHandedBack(bytes: Buffer, from: number, session = ''): boolean {
  for (let i = 0; i <= HAND_BACK_WORD.length; i++) if (bytes[from + i] !== HANDED_BACK[i]) return false
  const text = session && handBackStart(session)
  return bytes.toString('latin1', from + 1, from + 1 + text.length) === text
}

/** A lane header as the master reads it. Hot path: one object is reused for every batch. */
export class LaneHeader implements BatchName {
  session = ''
  batch = 0
  stamp = 0
  count = 0
  /** Both arrays have one entry for each request. */
  readonly positions: number[] = []
  readonly writeEnds: number[] = []

  /** Returns false if the bytes are not a valid header. */
  read(bytes: Buffer, from: number, length: number): boolean {
    const count = (length - PLACES_AT) / PLACE_BYTES
    if (!Number.isInteger(count) || count < 1 || count > TUNNEL_SESSION_REQUESTS) return false
    this.count = count
    this.batch = bytes.readUInt32LE(from + BATCH_AT)
    this.session = this.batch === 0 ? '' : latin1(bytes, from, SESSION_ID_BYTES)
    this.stamp = this.batch === 0 ? 0 : bytes.readDoubleLE(from + STAMP_AT)
    for (let i = 0, at = from + PLACES_AT; i < count; i++, at += PLACE_BYTES) {
      this.positions[i] = bytes[at]! | (bytes[at + 1]! << 8)
      this.writeEnds[i] = this.batch === 0 ? 0 : bytes[at + 2]! | (bytes[at + 3]! << 8)
    }
    return true
  }
}
