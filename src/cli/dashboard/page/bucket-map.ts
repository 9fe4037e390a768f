/** The 16,384 buckets as a square of cells, row by row, each in its master's colour. A bucket that lacks a copy is pale, and one that no node serves is red. */
import {BUCKET_COUNT} from '../../../constants.ts'
import {counted, formatCount} from '../../input/units.ts'
import {byId, show, themeColour} from './dom.ts'
import {nodeColour} from './format.ts'
import type {Buckets, Frame, FrameNode} from '../frame.ts'

type Range = Buckets['ranges'][number]

const SIDE = Math.sqrt(BUCKET_COUNT)
/** Pixels of the canvas, which the browser scales down. */
const CELL = 5
/** A gap follows each so many cells. */
const BLOCK = 8
const PALE = 0.45
const FADED = 0.12

export class BucketMap {
  readonly #canvas = byId('map') as HTMLCanvasElement
  #buckets: Buckets = {ranges: [], wantedCopies: 1}
  #nodes = new Map<number, FrameNode>()
  /** What the pointer is over: a bucket, or the slot of a node in the table. */
  #bucket: number | null = null
  #slot: number | null = null

  constructor() {
    const canvas = this.#canvas
    canvas.width = canvas.height = SIDE * CELL
    canvas.addEventListener('pointermove', ({offsetX, offsetY}) => {
      const cell = (pixels: number): number =>
        Math.min(SIDE - 1, Math.max(0, Math.floor((pixels / canvas.clientWidth) * SIDE)))
      this.#point(cell(offsetY) * SIDE + cell(offsetX), null)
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
    const size = SIDE * CELL
    const red = themeColour('bad')
    context.clearRect(0, 0, size, size)
    for (const range of this.#buckets.ranges) {
      const [first, last, master] = range
      const isServed = this.#isServed(range)
      context.fillStyle = isServed ? nodeColour(master) : red
      const isOther = this.#slot !== null && this.#slot !== master
      context.globalAlpha = isOther ? FADED : isServed && this.#lacksCopy(range) ? PALE : 1
      for (let at = first; at <= last; at += SIDE - (at % SIDE)) {
        const cells = Math.min(last - at + 1, SIDE - (at % SIDE))
        context.fillRect((at % SIDE) * CELL, Math.floor(at / SIDE) * CELL, cells * CELL, CELL)
      }
    }
    for (let at = BLOCK * CELL; at < size; at += BLOCK * CELL) {
      context.clearRect(at - 1, 0, 2, size)
      context.clearRect(0, at - 1, size, 2)
    }
    show('map-caption', this.#bucket === null ? this.#summary() : this.#describe(this.#bucket))
  }

  #isServed([, , master]: Range): boolean {
    return (this.#nodes.get(master)?.status ?? 'down') !== 'down'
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
    return parts.join(' ') || `${formatCount(BUCKET_COUNT)} hash slots, row by row. Point at one, or at a node.`
  }

  #describe(bucket: number): string {
    const [, , master = -1, replicas = []] = this.#buckets.ranges.find(([, last]) => bucket <= last) ?? []
    const name = (slot: number): string => this.#nodes.get(slot)?.address ?? 'none'
    return `Bucket ${bucket}. Master: ${name(master)}. Replicas: ${replicas.map(name).join(', ') || 'none'}.`
  }
}
