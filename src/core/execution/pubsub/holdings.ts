/**
 * The packets with which nodes compare their histories of messages, and fill in what one lacks. Little-endian:
 *
 *   HOLDINGS   flags u8, then lines of: origin u32, lacking f64, last f64, ageMs u32
 *   FETCH      origin u32, after f64. The answer is FETCHED, if the receiver has the next message, and HOLDINGS
 *   FETCHED    origin u32, then the body of a NUMBERED packet of that origin (relay.ts)
 */
import type {Place} from '../../../protocol/message-ids.ts'

/** The report lists all origins. Without this flag it only confirms the receiver's own messages. */
export const WHOLE = 1
/** The sender wants a whole report in return. */
export const ASKS = 2

export const ORIGIN_BYTES = 4
const LINE_BYTES = 24
const FETCH_BYTES = 12
const AGE_MS_MAX = 0xffff_ffff

/** A node has delivered the origin's messages up to `last`, and still has those after `lacking`. */
export interface Holding {
  readonly origin: number
  readonly lacking: number
  readonly last: number
  /** The time since message `last` arrived. */
  readonly ageMs: number
}

export function encodeHoldings(flags: number, holdings: readonly Holding[]): Buffer {
  const body = Buffer.allocUnsafe(1 + holdings.length * LINE_BYTES)
  let at = body.writeUInt8(flags)
  for (const {origin, lacking, last, ageMs} of holdings) {
    at = body.writeUInt32LE(origin, at)
    at = body.writeDoubleLE(lacking, at)
    at = body.writeDoubleLE(last, at)
    at = body.writeUInt32LE(Math.min(Math.max(0, Math.floor(ageMs)), AGE_MS_MAX), at)
  }
  return body
}

/** Skips the lines that make no sense. */
export function decodeHoldings(body: Buffer): {readonly flags: number; readonly holdings: Holding[]} {
  const holdings: Holding[] = []
  for (let at = 1; at + LINE_BYTES <= body.length; at += LINE_BYTES) {
    const [lacking, last] = [body.readDoubleLE(at + 4), body.readDoubleLE(at + 12)]
    if (Number.isSafeInteger(last) && lacking <= last)
      holdings.push({origin: body.readUInt32LE(at), lacking, last, ageMs: body.readUInt32LE(at + 20)})
  }
  return {flags: body[0] ?? 0, holdings}
}

export function encodeFetch({origin, number}: Place): Buffer {
  const body = Buffer.allocUnsafe(FETCH_BYTES)
  body.writeDoubleLE(number, body.writeUInt32LE(origin))
  return body
}

export function decodeFetch(body: Buffer): Place | null {
  return body.length < FETCH_BYTES ? null : {origin: body.readUInt32LE(), number: body.readDoubleLE(ORIGIN_BYTES)}
}
