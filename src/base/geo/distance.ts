/** Distances on the earth, taken as a sphere. Lengths are metres. */

/** Degrees. */
export interface Position {
  readonly longitude: number
  readonly latitude: number
}

/** The radius that Redis uses. */
export const EARTH_RADIUS_M = 6372797.560856
export const RADIANS = Math.PI / 180

export function northSouthDistance(a: Position, b: Position): number {
  return EARTH_RADIUS_M * Math.abs(b.latitude * RADIANS - a.latitude * RADIANS)
}

/** By the haversine formula. */
export function distance(a: Position, b: Position): number {
  const across = Math.sin((b.longitude * RADIANS - a.longitude * RADIANS) / 2)
  if (across === 0) return northSouthDistance(a, b)
  const along = Math.sin((b.latitude * RADIANS - a.latitude * RADIANS) / 2)
  const haversine = along * along + Math.cos(a.latitude * RADIANS) * Math.cos(b.latitude * RADIANS) * across * across
  return 2 * EARTH_RADIUS_M * Math.asin(Math.min(1, Math.sqrt(haversine)))
}
