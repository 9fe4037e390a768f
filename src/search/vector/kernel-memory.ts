/**
 * A kernel's memory reserves several GB of addresses. So small fields keep their rows in ordinary buffers and share one
 * kernel, into which each call copies its query and rows.
 */
import {newKernel, type Kernel} from './kernel.ts'
import {QUERY_AT, RESULTS_AT, WASM_PAGE_BYTES} from './layout.ts'

export type MeasureName = 'codeProducts' | 'floatProducts' | 'floatDistances'

/** A kernel, and views of its memory. */
export class KernelMemory {
  readonly kernel: Kernel = newKernel()
  readonly ids = new Int32Array(this.kernel.memory.buffer, 0, RESULTS_AT / 4)
  readonly similarities = new Float32Array(this.kernel.memory.buffer, RESULTS_AT, RESULTS_AT / 4)
  bytes: Buffer = Buffer.from(this.kernel.memory.buffer)

  /** Throws a RangeError if the system has no memory. */
  growTo(length: number): void {
    const {memory} = this.kernel
    if (length <= this.bytes.length) return
    memory.grow(Math.ceil((length - this.bytes.length) / WASM_PAGE_BYTES))
    this.bytes = Buffer.from(memory.buffer)
  }
}

let shared: KernelMemory | null = null

/**
 * Copies the query and the first `rowBytes` of these rows to the shared kernel, where the rows then follow each other
 * from `first` on. `source` has the layout of a kernel's memory.
 */
export function gather(
  source: Buffer,
  ids: Int32Array,
  count: number,
  {first, stride, rowBytes}: {readonly first: number; readonly stride: number; readonly rowBytes: number},
): KernelMemory {
  const to = (shared ??= new KernelMemory())
  to.growTo(first + count * rowBytes)
  source.copy(to.bytes, QUERY_AT, QUERY_AT, first)
  for (let i = 0; i < count; i++) {
    const from = first + ids[i]! * stride
    source.copy(to.bytes, first + i * rowBytes, from, from + rowBytes)
    to.ids[i] = i
  }
  return to
}
