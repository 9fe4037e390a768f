/** A string with changes of single bytes that are not applied yet. */
import {patchOf} from './string-patch.ts'
import type {Patch, StringEdit} from './string-patch.ts'

export class Draft {
  readonly #base: Buffer
  readonly #written = new Map<number, number>()

  constructor(base: Buffer) {
    this.#base = base
  }

  /** Bytes past the end read as 0. */
  get(offset: number): number {
    return this.#written.get(offset) ?? this.#base[offset] ?? 0
  }

  set(offset: number, byte: number): void {
    this.#written.set(offset, byte)
  }

  /**
   * One patch for each run of written bytes. The last run comes first, so that a replica makes the string longer only
   * once.
   */
  toEdit(): StringEdit {
    const offsets = [...this.#written.keys()].sort((a, b) => a - b)
    const bytes = Buffer.from(offsets.map((offset) => this.get(offset)))
    const patches: Patch[] = []
    for (let end = offsets.length, i = end - 1; i >= 0; i--) {
      if (i > 0 && offsets[i - 1] === offsets[i]! - 1) continue
      patches.push(patchOf(offsets[i]!, bytes, i, end - i))
      end = i
    }
    return {length: Math.max(this.#base.length, (offsets.at(-1) ?? -1) + 1), patches}
  }
}
