/** A set of a segment's rows, with one bit for each. */

export type Bitmap = Int32Array

export function hasRow(bitmap: Bitmap, row: number): boolean {
  return row >> 5 < bitmap.length && (bitmap[row >> 5]! & (1 << row)) !== 0
}

export function addRow(bitmap: Bitmap, row: number): void {
  bitmap[row >> 5]! |= 1 << row
}

/** The rows in `[from, to)`, ascending. Both are multiples of 32. */
export function rowsOf(bitmap: Bitmap, from = 0, to = 32 * bitmap.length): number[] {
  const rows: number[] = []
  for (let i = from >> 5, end = Math.min(to >> 5, bitmap.length); i < end; i++)
    for (let bits = bitmap[i]!; bits !== 0; bits &= bits - 1) rows.push(32 * i + 31 - Math.clz32(bits & -bits))
  return rows
}

export function countRows(bitmap: Bitmap): number {
  let count = 0
  for (let i = 0; i < bitmap.length; i++) {
    const pairs = bitmap[i]! - ((bitmap[i]! >>> 1) & 0x55555555)
    const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)
    count += Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
  }
  return count
}

/** Collects a subset of another bitmap's rows. Allocates nothing while empty, as most segments' results are. */
export class Subset {
  bitmap: Bitmap | null = null
  readonly #within: Bitmap

  constructor(within: Bitmap) {
    this.#within = within
  }

  add(row: number): void {
    addRow((this.bitmap ??= new Int32Array(this.#within.length)), row)
  }

  /** Adds the rows that are in `rows`, or with `isInverted` those that are not. */
  addAll(rows: Bitmap, isInverted = false): this {
    const within = this.#within
    for (let i = 0; i < within.length; i++) {
      const bits = within[i]! & (isInverted ? ~rows[i]! : rows[i]!)
      if (bits !== 0) (this.bitmap ??= new Int32Array(within.length))[i]! |= bits
    }
    return this
  }
}
