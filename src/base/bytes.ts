/**
 * Copies and compares bytes several at a time. A plain loop takes 2 ns per byte, and a call into the runtime takes 80
 * ns whatever the length. Most keys and values are too long for the first and too short for the second. Reading
 * unaligned words needs a DataView. Long-lived buffers keep their own, and for all others the last view is cached,
 * because consecutive calls often use the same buffer (a socket's read buffer).
 *
 * Hot path: measured by `npm run bench`.
 */

/** Above these lengths, a call into the runtime is faster than copying words, and than copying single bytes. */
const WORDS_MAX = 256
const LOOP_MAX = 40
/**
 * The view of a larger buffer is not cached, because the cache would keep the buffer alive. A log entry is seldom
 * larger, and without a cached view of it, startup takes 10 % longer.
 */
const KEEP_BYTES_MAX = 16 * 1024 * 1024

let bytesViewed: Uint8Array = new Uint8Array(0)
let lastView = new DataView(bytesViewed.buffer)

/** The same bytes as a DataView. */
export function viewOf(bytes: Uint8Array): DataView {
  return bytes === bytesViewed ? lastView : makeView(bytes)
}

function makeView(bytes: Uint8Array): DataView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  if (bytes.length > KEEP_BYTES_MAX) return view
  bytesViewed = bytes
  lastView = view
  return view
}

/** The cached view of these bytes, or null. */
export function knownView(bytes: Uint8Array): DataView | null {
  return bytes === bytesViewed ? lastView : null
}

/**
 * Copies `source[from, from + length)` to `target[at, ...)`. Both ranges must be within their buffers, and must not
 * overlap. `to` and `view` are `target` and `source` as DataViews. Creating `view` for a single call does not pay.
 */
export function copyBytes(
  target: Buffer,
  to: DataView,
  at: number,
  source: Buffer,
  from: number,
  length: number,
  view = knownView(source),
): void {
  if (view !== null && length >= 8 && length <= WORDS_MAX) {
    const last = length - 8
    for (let i = 0; i < last; i += 8) to.setBigInt64(at + i, view.getBigInt64(from + i, true), true)
    // The last word may overlap the one before it.
    to.setBigInt64(at + last, view.getBigInt64(from + last, true), true)
  } else if (length <= LOOP_MAX) for (let i = 0; i < length; i++) target[at + i] = source[from + i]!
  else source.copy(target, at, from, from + length)
}

/** True if `a[at, at + length)` equals `b[from, from + length)`. */
export function equalBytes(a: DataView, at: number, b: DataView, from: number, length: number): boolean {
  let i = 0
  for (const end = length - 3; i < end; i += 4) if (a.getInt32(at + i) !== b.getInt32(from + i)) return false
  for (; i < length; i++) if (a.getUint8(at + i) !== b.getUint8(from + i)) return false
  return true
}
