/**
 * A position is the score of a member of a sorted set: the numbers of its column and row in a grid of 2^26 by 2^26
 * cells, their bits interleaved. So each cell of a coarser grid is one range of scores. The grid is that of Redis,
 * which ends where the Mercator projection does.
 */
import type {Position} from '../../../base/geo/distance.ts'

export const LONGITUDE_MAX = 180
export const LATITUDE_MAX = 85.05112878
/** Bits of a column, and of a row, in the finest grid. */
export const DEPTH_MAX = 26

const WORD = 2 ** 32
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz'

/** Which of the 2^depth cells between `-limit` and `limit` holds these degrees. */
export function cellOf(degrees: number, limit: number, depth: number): number {
  return Math.floor(((degrees + limit) / (2 * limit)) * (1 << depth))
}

/** The degrees at which that cell begins. */
export function edgeOf(cell: number, limit: number, depth: number): number {
  return (cell / (1 << depth)) * (2 * limit) - limit
}

export function interleave(column: number, row: number): number {
  const high = (spread(column >>> 16) << 1) | spread(row >>> 16)
  const low = (spread(column & 0xffff) << 1) | spread(row & 0xffff)
  return high * WORD + (low >>> 0)
}

/** Moves 16 bits to the even places of 32. */
function spread(half: number): number {
  let bits = (half | (half << 8)) & 0x00ff00ff
  bits = (bits | (bits << 4)) & 0x0f0f0f0f
  bits = (bits | (bits << 2)) & 0x33333333
  return (bits | (bits << 1)) & 0x55555555
}

/** Undoes `spread`. */
function gather(word: number): number {
  let bits = word & 0x55555555
  bits = (bits | (bits >> 1)) & 0x33333333
  bits = (bits | (bits >> 2)) & 0x0f0f0f0f
  bits = (bits | (bits >> 4)) & 0x00ff00ff
  return (bits | (bits >> 8)) & 0xffff
}

export function scoreOf({longitude, latitude}: Position): number {
  return interleave(cellOf(longitude, LONGITUDE_MAX, DEPTH_MAX), cellOf(latitude, LATITUDE_MAX, DEPTH_MAX))
}

/** The middle of the score's cell. Any score gives some position: ZADD may have written it. */
export function positionOf(score: number): Position {
  const high = Math.floor(Math.trunc(score) / WORD)
  return {
    longitude: middleOf(gather(high >>> 1) * 0x10000 + gather(score >>> 1), LONGITUDE_MAX),
    latitude: middleOf(gather(high) * 0x10000 + gather(score), LATITUDE_MAX),
  }
}

function middleOf(cell: number, limit: number): number {
  return Math.min(limit, (edgeOf(cell, limit, DEPTH_MAX) + edgeOf(cell + 1, limit, DEPTH_MAX)) / 2)
}

/** The standard geohash, whose grid reaches the poles. 52 bits fill ten characters; Redis adds a zero. */
export function geohashText({longitude, latitude}: Position): string {
  const column = cellOf(longitude, LONGITUDE_MAX, DEPTH_MAX) % (1 << DEPTH_MAX)
  const bits = interleave(column, cellOf(latitude, 90, DEPTH_MAX))
  let text = ''
  for (let shift = 2 * DEPTH_MAX - 5; shift >= 0; shift -= 5) text += ALPHABET[Math.floor(bits / 2 ** shift) % 32]!
  return `${text}0`
}
