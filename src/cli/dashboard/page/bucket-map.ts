/**
 * The 16,384 buckets as cells in their masters' colours. A bucket that lacks a copy is pale, and one that no node
 * serves is red. The planner gives out runs of 64 buckets, so each run is a square tile, and the tiles go row by row.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {byId, show, themeColour} from './dom.ts'
import {nodeColour} from './format.ts'
import type {Buckets, Frame, FrameNode} from '../frame.ts'

type Range = Buckets['ranges'][number]

/** Cells along a side of a tile, and tiles along a side of the map. */
const CELLS = 8
const TILE_BUCKETS = CELLS ** 2
const TILES = Math.sqrt(BUCKET_COUNT / TILE_BUCKETS)
/** Pixels of the canvas, which the browser scales down. */
const CELL = 5
const GAP = 4
const TILE = CELLS * CELL + GAP
const SIZE = TILES * TILE - GAP
const PALE = 0.45
const FADED = 0.12

export class BucketMap {
  readonly #canvas = byId('map') as HTMLCanvasElement
  #buckets: Buckets = {ranges: [], wantedCopies: 1, hasMajority: true}
  #nodes = new Map<number, FrameNode>()
  /** The bucket under the pointer, or the slot of the node under it in the table. */
  #bucket: number | null = null
  #slot: number | null = null

  constructor() {
    const canvas = this.#canvas
    canvas.width = canvas.height = SIZE
    canvas.addEventListener('pointermove', ({offsetX, offsetY}) => {
      const scale = SIZE / canvas.clientWidth
      this.#point(bucketAt(offsetX * scale, offsetY * scale), null)
    })
    byId('nodes').addEventListener('pointerover', ({target}) => {
      const slot = (target as Element).closest('tr')?.querySelector<HTMLElement>('.swatch')?.dataset['slot']
      this.#point(null, slot === undefined ? null : Number(slot))
    })
    for (const area of [canvas, byId('nodes')]) area.addEventListener('pointerleave', () => this.#point(null, null))
  }

  update({buckets, nodes}: Frame): void {
    this.#buckets = buckets
    this.#nodes = new Map(nodes.map((node) => [node.slot, node]))
    this.#draw()
  }

  #point(bucket: number | null, slot: number | null): void {
    this.#bucket = bucket
    this.#slot = slot
    this.#draw()
  }

  #draw(): void {
    const context = this.#canvas.getContext('2d')!
    const red = themeColour('bad')
    context.clearRect(0, 0, SIZE, SIZE)
    for (const range of this.#buckets.ranges) {
      const [first, last, master] = range
      const isServed = this.#isServed(range)
      context.fillStyle = isServed ? nodeColour(master) : red
      const isOther = this.#slot !== null && this.#slot !== master
      context.globalAlpha = isOther ? FADED : isServed && this.#lacksCopy(range) ? PALE : 1
      for (let at = first; at <= last; at += CELLS - (at % CELLS))
        context.fillRect(...placeOf(at), Math.min(last - at + 1, CELLS - (at % CELLS)) * CELL, CELL)
    }
    show('map-caption', this.#bucket === null ? this.#summary() : this.#describe(this.#bucket))
  }

  #isServed([, , master]: Range): boolean {
    return this.#buckets.hasMajority && (this.#nodes.get(master)?.status ?? 'down') !== 'down'
  }

  #lacksCopy([, , , replicas]: Range): boolean {
    return replicas.length + 1 < this.#buckets.wantedCopies
  }

  #summary(): string {
    const count = (isMeant: (range: Range) => boolean): number =>
      this.#buckets.ranges.filter(isMeant).reduce((sum, [first, last]) => sum + last - first + 1, 0)
    const unserved = count((range) => !this.#isServed(range))
    const lacking = count((range) => this.#isServed(range) && this.#lacksCopy(range))
    const parts = [
      ...(unserved > 0 ? [`Red: ${counted(unserved, 'bucket')} not served.`] : []),
      ...(lacking > 0 ? [`Pale: ${counted(lacking, 'bucket')} with too few copies.`] : []),
    ]
    return (
      parts.join(' ') ||
      `${formatCount(BUCKET_COUNT)} hash slots, ${TILE_BUCKETS} to a tile. Point at one, or at a node.`
    )
  }

  #describe(bucket: number): string {
    const [, , master = -1, replicas = []] = this.#buckets.ranges.find(([, last]) => bucket <= last) ?? []
    const name = (slot: number): string => this.#nodes.get(slot)?.address ?? 'none'
    return `Bucket ${bucket}. Master: ${name(master)}. Replicas: ${replicas.map(name).join(', ') || 'none'}.`
  }
}

function placeOf(bucket: number): [x: number, y: number] {
  const [tile, cell] = [Math.floor(bucket / TILE_BUCKETS), bucket % TILE_BUCKETS]
  return [
    (tile % TILES) * TILE + (cell % CELLS) * CELL,
    Math.floor(tile / TILES) * TILE + Math.floor(cell / CELLS) * CELL,
  ]
}

function bucketAt(x: number, y: number): number {
  const within = (value: number, count: number): number => Math.max(0, Math.min(count - 1, Math.floor(value)))
  const tile = within(y / TILE, TILES) * TILES + within(x / TILE, TILES)
  return tile * TILE_BUCKETS + within((y % TILE) / CELL, CELLS) * CELLS + within((x % TILE) / CELL, CELLS)
}
