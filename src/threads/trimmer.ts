/**
 * Returns the pages of freed buffers to the system. Buffers below 32 MB come from glibc's heap, which by itself shrinks
 * only at its end. One buffer that stays in use there would keep all freed pages before it resident.
 *
 * Trimming stops the thread for about 0.1 s for each GB, and reusing a returned page costs a page fault. So it happens
 * only when the buffers have stayed well below their peak for a while.
 */
import {withoutWarning} from './experimental.ts'

const FREED_BYTES_MIN = 64 * 1024 * 1024
/** A load that needs the freed memory again within this time keeps its pages. */
const UNUSED_MS = 3000

export class Trimmer {
  readonly #trim: () => void
  /** The largest size of all buffers since the last trim. */
  #peakBytes = 0
  /** The last time at which the buffers were near their peak. */
  #nearPeakAt = 0

  constructor(trim = trimHeap) {
    this.#trim = trim
  }

  /** `bufferBytes` is the current size of all buffers of the thread. `now` is in ms. */
  tick(now: number, bufferBytes: number): void {
    this.#peakBytes = Math.max(this.#peakBytes, bufferBytes)
    if (this.#peakBytes - bufferBytes < FREED_BYTES_MIN) this.#nearPeakAt = now
    if (now - this.#nearPeakAt < UNUSED_MS) return
    this.#peakBytes = bufferBytes
    this.#nearPeakAt = now
    this.#trim()
  }
}

function trimHeap(): void {
  try {
    const {dlopen} = withoutWarning(() => process.getBuiltinModule('node:ffi'))
    using libc = dlopen(null, {malloc_trim: {arguments: ['u64'], return: 'i32'}})
    libc.functions.malloc_trim(0n)
  } catch {
    // Only glibc has `malloc_trim`, and `node:ffi` may be turned off. The process then keeps the pages for reuse.
  }
}
