/** The areas in which members are searched. Lengths are metres. */
import {EARTH_RADIUS_M, RADIANS, distance, northSouthDistance} from '../../../base/geo/distance.ts'
import type {Position} from '../../../base/geo/distance.ts'

/** Testing this many edges of a polygon costs as much as one key lookup. */
const EDGES_PER_COST = 50

/** Degrees. */
export interface Bounds {
  readonly west: number
  readonly east: number
  readonly south: number
  readonly north: number
}

export interface Shape {
  /** Distances are measured from here. */
  readonly centre: Position
  /** From the centre to the farthest point. */
  readonly reach: number
  readonly bounds: Bounds
  /** The cost of one call of `contains`, for a job's budget. */
  readonly cost: number
  contains(position: Position): boolean
}

export function circle(centre: Position, radius: number): Shape {
  const contains = (position: Position): boolean => distance(centre, position) <= radius
  return {centre, reach: radius, bounds: boundsAround(centre, radius, radius), cost: 1, contains}
}

export function box(centre: Position, width: number, height: number): Shape {
  return {
    centre,
    reach: Math.hypot(width / 2, height / 2),
    bounds: boundsAround(centre, width / 2, height / 2),
    cost: 1,
    contains: (position) =>
      northSouthDistance(position, centre) <= height / 2 &&
      distance(position, {longitude: centre.longitude, latitude: position.latitude}) <= width / 2,
  }
}

function boundsAround({longitude, latitude}: Position, halfWidth: number, halfHeight: number): Bounds {
  const rise = halfHeight / EARTH_RADIUS_M / RADIANS
  const south = latitude - rise
  const north = latitude + rise
  // A metre spans the most degrees of longitude on the side nearer to the pole.
  const span = halfWidth / EARTH_RADIUS_M / Math.cos((latitude < 0 ? south : north) * RADIANS) / RADIANS
  return {west: longitude - span, east: longitude + span, south, north}
}

/** The edges are straight lines in longitude and latitude, and none crosses the 180th meridian. */
export function polygon(vertices: readonly Position[]): Shape {
  const centre = centroid(vertices)
  const bounds = {west: Infinity, east: -Infinity, south: Infinity, north: -Infinity}
  for (const {longitude, latitude} of vertices) {
    bounds.west = Math.min(bounds.west, longitude)
    bounds.east = Math.max(bounds.east, longitude)
    bounds.south = Math.min(bounds.south, latitude)
    bounds.north = Math.max(bounds.north, latitude)
  }
  const toCorners = [bounds.west, bounds.east].flatMap((longitude) =>
    [bounds.south, bounds.north].map((latitude) => distance(centre, {longitude, latitude})),
  )
  const cost = 1 + vertices.length / EDGES_PER_COST
  return {centre, reach: Math.max(...toCorners), bounds, cost, contains: (position) => encloses(vertices, position)}
}

/** The direction of the sum of the vertices, taken as vectors from the centre of the earth. */
function centroid(vertices: readonly Position[]): Position {
  let [x, y, z] = [0, 0, 0]
  for (const {longitude, latitude} of vertices) {
    const fromAxis = Math.cos(latitude * RADIANS)
    x += fromAxis * Math.cos(longitude * RADIANS)
    y += fromAxis * Math.sin(longitude * RADIANS)
    z += Math.sin(latitude * RADIANS)
  }
  return {longitude: Math.atan2(y, x) / RADIANS, latitude: Math.atan2(z, Math.hypot(x, y)) / RADIANS}
}

/** The even-odd rule, with a ray to the east. */
function encloses(vertices: readonly Position[], {longitude, latitude}: Position): boolean {
  let crossings = 0
  let to = vertices.at(-1)!
  for (const from of vertices) {
    if (Math.min(from.latitude, to.latitude) <= latitude && latitude < Math.max(from.latitude, to.latitude)) {
      const run = ((to.longitude - from.longitude) * (latitude - from.latitude)) / (to.latitude - from.latitude)
      if (longitude < from.longitude + run) crossings++
    }
    to = from
  }
  return crossings % 2 === 1
}
