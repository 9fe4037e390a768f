/** Starts the WebAssembly SIMD code that compares a query with rows. build/kernel-text.ts is its source. */
import {KERNEL_BASE64} from './kernel-code.ts'

/**
 * Writes the similarity of `count` rows to the query. `count` is a multiple of 4, and the other integers are addresses
 * or sizes in bytes.
 */
export type Measure = (count: number, first: number, stride: number, bytes: number, scale: number, bias: number) => void

export interface Kernel {
  /** For rows of 8-bit codes and a query of 16-bit codes. */
  readonly codeProducts: Measure
  readonly floatProducts: Measure
  readonly floatDistances: Measure
  /** For two vectors of floats, writes the sums of aa, ab, bb and (a - b)² to address 0, each as two doubles. */
  readonly exactSums: (a: number, b: number, bytes: number) => void
  /** For BITCOUNT: the set bits in the first `bytes` of the memory, a multiple of 32. */
  readonly countBits: (bytes: number) => number
  /** Sets the query to the 8-bit codes at this address, widened to 16 bits. */
  readonly widen: (codes: number, bytes: number) => void
  /** The memory is shared only because it then grows without detaching a buffer, which would slow all typed arrays. */
  readonly memory: {readonly buffer: SharedArrayBuffer; grow(pages: number): void}
}

/** Node.js has this global, but TypeScript declares it only for browsers. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object
  readonly Instance: new (module: object) => {readonly exports: Kernel}
}

let compiled: object | null = null

/** Each kernel has a memory of its own. */
export function newKernel(): Kernel {
  compiled ??= new WebAssembly.Module(Buffer.from(KERNEL_BASE64, 'base64'))
  return new WebAssembly.Instance(compiled).exports
}
