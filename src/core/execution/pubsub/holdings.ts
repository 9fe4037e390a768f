/**
 * The packets with which nodes compare their histories of messages, and fill in what one lacks. Little-endian:
 *
 *   HOLDINGS   flags u8, then lines of: origin u32, lacking f64, last f64, ageMs u32, cameLater u8
 *   FETCH      origin u32, after f64. The answer is RELAYED, if the receiver has the next message, and HOLDINGS
 *   RELAYED    origin u32, the version of the sender's catalog f64, then the body of a NUMBERED packet of that origin
 *              (relay.ts). From feature level 10 on, an origin sends its own messages in this form too
 */
import type {Place} from '../../../protocol/message-ids.ts'

/** The report lists all origins. Without this flag it only confirms the receiver's own messages. */
export const WHOLE = 1
/** The sender wants a whole report in return. */
export const ASKS = 2

const ORIGIN_BYTES = 4
export const RELAYED_BYTES = 12
export const NUMBER_BYTES = 8
const LINE_BYTES = 25
const FETCH_BYTES = 12
const AGE_MS_MAX = 0xffff_ffff

/** A node has delivered the origin's messages up to `last`, and still has those after `lacking`. */
export interface Holding {
  readonly origin: number
  readonly lacking: number
  readonly last: number
  /** The time since message `last` arrived. */
  readonly ageMs: number
  /** True if the node lacks the earlier messages because it started after them. Otherwise it has lost them. */
  readonly cameLater: boolean
}

export function encodeHoldings(flags: number, holdings: readonly Holding[]): Buffer {
  const body = Buffer.allocUnsafe(1 + holdings.length * LINE_BYTES)
  let at = body.writeUInt8(flags)
  for (const {origin, lacking, last, ageMs, cameLater} of holdings) {
    at = body.writeUInt32LE(origin, at)
    at = body.writeDoubleLE(lacking, at)
    at = body.writeDoubleLE(last, at)
    at = body.writeUInt32LE(Math.min(Math.max(0, Math.floor(ageMs)), AGE_MS_MAX), at)
    at = body.writeUInt8(Number(cameLater), at)
  }
  return body
}

/** Skips the lines that make no sense. */
export function decodeHoldings(body: Buffer): {readonly flags: number; readonly holdings: Holding[]} {
  const holdings: Holding[] = []
  for (let at = 1; at + LINE_BYTES <= body.length; at += LINE_BYTES) {
    const [lacking, last] = [body.readDoubleLE(at + 4), body.readDoubleLE(at + 12)]
    if (!Number.isSafeInteger(last) || !(lacking <= last)) continue
    const [origin, ageMs, cameLater] = [body.readUInt32LE(at), body.readUInt32LE(at + 20), body[at + 24] === 1]
    holdings.push({origin, lacking, last, ageMs, cameLater})
  }
  return {flags: body[0] ?? 0, holdings}
}

/** `first` is the number of the first of the frames' messages. */
export function encodeRelayed(
  origin: number,
  catalogVersion: number,
  first: number,
  frames: readonly Buffer[],
): Buffer {
  const body = Buffer.concat([Buffer.allocUnsafe(RELAYED_BYTES + NUMBER_BYTES), ...frames])
  body.writeDoubleLE(first, body.writeDoubleLE(catalogVersion, body.writeUInt32LE(origin)))
  return body
}

export function decodeRelayed(body: Buffer): {origin: number; catalogVersion: number; numbered: Buffer} | null {
  if (body.length < RELAYED_BYTES) return null
  const numbered = body.subarray(RELAYED_BYTES)
  return {origin: body.readUInt32LE(), catalogVersion: body.readDoubleLE(ORIGIN_BYTES), numbered}
}

export function encodeFetch({origin, number}: Place): Buffer {
  const body = Buffer.allocUnsafe(FETCH_BYTES)
  body.writeDoubleLE(number, body.writeUInt32LE(origin))
  return body
}

export function decodeFetch(body: Buffer): Place | null {
  return body.length < FETCH_BYTES ? null : {origin: body.readUInt32LE(), number: body.readDoubleLE(ORIGIN_BYTES)}
}
