/** A scan counts slots with their bits reversed, so that it misses no key when the table grows or shrinks. */

/** The cursor after slot `slot` of `bits` bits, counting in the reversed order of the bits; 0 at the end. */
export function nextCursor(slot: number, bits: number): number {
  let v = reverse32(slot | (bits >= 32 ? 0 : -1 << bits))
  v = (v + 1) | 0
  return reverse32(v) >>> 0
}

function reverse32(value: number): number {
  let v = value
  v = ((v >>> 1) & 0x55555555) | ((v & 0x55555555) << 1)
  v = ((v >>> 2) & 0x33333333) | ((v & 0x33333333) << 2)
  v = ((v >>> 4) & 0x0f0f0f0f) | ((v & 0x0f0f0f0f) << 4)
  v = ((v >>> 8) & 0x00ff00ff) | ((v & 0x00ff00ff) << 8)
  return (v >>> 16) | (v << 16)
}
