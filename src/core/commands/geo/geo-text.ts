/** Positions and lengths in requests and replies. A reader that returns null has written the error. */
import {refuse} from '../shared/arguments.ts'
import {scoreArgument} from '../sorted-set/score.ts'
import {LATITUDE_MAX, LONGITUDE_MAX} from './geohash.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'
import type {Position} from '../../../base/geo/distance.ts'

const UNITS: readonly (readonly [word: string, metres: number])[] = [
  ['M', 1],
  ['KM', 1000],
  ['FT', 0.3048],
  ['MI', 1609.34],
]

/** Arguments `i` and `i + 1`. */
export function readPosition(c: Context, i: number): Position | null {
  const longitude = scoreArgument(c, i)
  if (Number.isNaN(longitude)) return null
  const latitude = scoreArgument(c, i + 1)
  if (Number.isNaN(latitude)) return null
  if (Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX) return {longitude, latitude}
  return refuse(c, `ERR invalid longitude,latitude pair ${sixDecimals(longitude)},${sixDecimals(latitude)}`)
}

/** As `%f` in C. */
function sixDecimals(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf'
  return Number.isInteger(value) ? `${BigInt(value)}.000000` : value.toFixed(6)
}

/** The length in metres of the unit in argument `i`. */
export function readUnit(c: Context, i: number): number | null {
  return (
    UNITS.find(([word]) => c.is(i, word))?.[1] ?? refuse(c, 'ERR unsupported unit provided. please use M, KM, FT, MI')
  )
}

export function replyPosition(out: ReplyWriter, {longitude, latitude}: Position): void {
  out.array(2)
  for (const degrees of [longitude, latitude]) {
    const text = degrees.toFixed(17).replace(/\.?0+$/, '')
    if (out.proto === 3) out.raw(Buffer.from(`,${text}\r\n`))
    else out.bulkString(text)
  }
}

export function replyDistance(out: ReplyWriter, length: number): void {
  out.bulkString(length.toFixed(4))
}
