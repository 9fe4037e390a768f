/**
 * The cells that cover a shape: the cell of its centre and up to eight neighbours. Their size and order match Redis,
 * because a search without ASC or DESC returns members in the order in which it finds them.
 */
import {DEPTH_MAX, LATITUDE_MAX, LONGITUDE_MAX, cellOf, edgeOf, interleave} from './geohash.ts'
import type {Shape} from './shapes.ts'

const HALF_EQUATOR_M = 20037726.37
/** Cells get narrow towards the poles: beyond each of these latitudes a coarser grid is taken. */
const POLAR_LATITUDES = [66, 80]
const NEIGHBOURS: readonly (readonly [east: number, north: number])[] = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
]

/** The columns, or the rows, around a centre. */
interface Axis {
  /** The centre's cell and its two neighbours hold the shape. */
  readonly isWideEnough: boolean
  /** The cell on this side (-1, 0, 1); null if the shape does not reach it. */
  cell(side: number): number | null
}

function axisOf(centre: number, low: number, high: number, limit: number, depth: number): Axis {
  const own = cellOf(centre, limit, depth)
  const beside = (side: number): number => (own + side) & ((1 << depth) - 1)
  const edge = (cell: number): number => edgeOf(cell, limit, depth)
  return {
    isWideEnough: edge(beside(-1)) <= low && edge(beside(1) + 1) >= high,
    cell: (side) => {
      if (side === 0) return own
      const isBeyond = side < 0 ? edge(own) < low : edge(own + 1) > high
      return isBeyond && depth > 1 ? null : beside(side)
    },
  }
}

function axesOf({centre, bounds}: Shape, depth: number): [columns: Axis, rows: Axis] {
  return [
    axisOf(centre.longitude, bounds.west, bounds.east, LONGITUDE_MAX, depth),
    axisOf(
      Math.max(-LATITUDE_MAX, Math.min(centre.latitude, LATITUDE_MAX)),
      bounds.south,
      bounds.north,
      LATITUDE_MAX,
      depth,
    ),
  ]
}

function depthFor(shape: Shape): number {
  const halvings = Math.ceil(Math.log2(HALF_EQUATOR_M / shape.reach))
  const polar = POLAR_LATITUDES.filter((latitude) => Math.abs(shape.centre.latitude) > latitude).length
  const depth = Math.max(1, Math.min(halvings - 1 - polar, DEPTH_MAX))
  return depth === 1 || axesOf(shape, depth).every((axis) => axis.isWideEnough) ? depth : depth - 1
}

/** The score ranges of the cells. Each excludes its end. */
export function cover(shape: Shape): (readonly [from: number, end: number])[] {
  const depth = depthFor(shape)
  const [columns, rows] = axesOf(shape, depth)
  const cells = new Set<number>()
  for (const [east, north] of NEIGHBOURS) {
    const column = columns.cell(east)
    const row = rows.cell(north)
    if (column !== null && row !== null) cells.add(interleave(column, row))
  }
  const scores = 4 ** (DEPTH_MAX - depth)
  return [...cells].map((cell) => [cell * scores, (cell + 1) * scores])
}
