/**
 * A working copy of a HyperLogLog. A command changes the copy and then applies what differs, so a value that turns out
 * to be corrupt stays as it was. Runs are split and joined at the same moments as in Redis: the same commands give the
 * same bytes.
 */
import {patchOf} from '../string/string-patch.ts'
import {
  DENSE,
  DENSE_BYTES,
  EMPTY,
  ENCODING_AT,
  HEADER_BYTES,
  RUN_LENGTH_MAX,
  RUN_VALUE_MAX,
  SPARSE_BYTES_MAX,
  STALE,
  STALE_AT,
  denseOffset,
  encodeRun,
  isDense,
  packDense,
  readDense,
  registersOf,
  runBytes,
  runLength,
  runValue,
  writeDense,
} from './format.ts'
import {viewOf} from '../../../base/bytes.ts'
import type {StringEdit} from '../string/string-patch.ts'

/** Runs that are looked at for equal neighbours after a change. */
const JOIN_LOOKS = 5
/** With more changed registers, one record of the whole value is smaller than a record for each. */
const PATCHES_MAX = 200

export class Sketch {
  readonly #bytes = Buffer.alloc(SPARSE_BYTES_MAX + 1)
  readonly #view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length)
  #length = 0
  #sparseBytesMax = 0
  /** All bytes from here on have changed ... */
  #changedFrom = Infinity
  /** ... and two at each of these offsets. */
  #changedAt: number[] = []

  /**
   * Loads this value, which must have a header and at most SPARSE_BYTES_MAX bytes. Null starts an empty one. A sparse
   * value does not grow beyond `sparseBytesMax`.
   */
  open(value: Buffer | null, sparseBytesMax: number): this {
    this.#length = (value ?? EMPTY).copy(this.#bytes)
    // A corrupt value may end in the middle of a run.
    this.#bytes[this.#length] = 0
    this.#sparseBytesMax = Math.min(sparseBytesMax, SPARSE_BYTES_MAX)
    this.#changedFrom = value === null ? 0 : Infinity
    this.#changedAt = []
    return this
  }

  get value(): Buffer {
    return this.#bytes.subarray(0, this.#length)
  }

  get isDense(): boolean {
    return isDense(this.#bytes)
  }

  get isChanged(): boolean {
    return this.#changedFrom !== Infinity || this.#changedAt.length > 0
  }

  /** The register holds at least `rank` afterwards. False: the value is corrupt. */
  raise(index: number, rank: number): boolean {
    if (!this.isDense) return this.#raiseSparse(index, rank)
    if (readDense(this.#bytes, index) >= rank) return true
    writeDense(this.#bytes, index, rank)
    this.#changed(denseOffset(index))
    return true
  }

  /** False: the value is corrupt. */
  makeDense(): boolean {
    if (this.isDense) return true
    const registers = registersOf(this.value)
    if (registers !== null) this.setDense(registers)
    return registers !== null
  }

  /** Replaces all registers, which are given as one byte each. */
  setDense(registers: Uint8Array): void {
    if (!this.isDense) this.#changedFrom = 0
    this.#bytes[ENCODING_AT] = DENSE
    this.#length = DENSE_BYTES
    packDense(viewOf(registers), this.#view, this.#changed)
  }

  readonly #changed = (at: number): void => {
    if (this.#changedAt.length < PATCHES_MAX) this.#changedAt.push(at)
    else this.#changedFrom = 0
  }

  /** The estimate in the header no longer holds. */
  markStale(): void {
    this.#bytes[STALE_AT]! |= STALE
    this.#changedAt.push(STALE_AT - 1)
  }

  /** The changes since `open`. Valid until the next `open`. */
  toEdit(): StringEdit {
    const from = this.#changedFrom
    const patches = this.#changedAt.filter((at) => at < from).map((at) => patchOf(at, this.#bytes, at, 2))
    if (from < this.#length) patches.push(patchOf(from, this.#bytes, from, this.#length - from))
    return {length: this.#length, patches}
  }

  #raiseSparse(index: number, rank: number): boolean {
    if (rank > RUN_VALUE_MAX) return this.makeDense() && this.raise(index, rank)
    const bytes = this.#bytes
    let previous = HEADER_BYTES
    let at = HEADER_BYTES
    let before = index
    for (; at < this.#length; at += runBytes(bytes, at)) {
      const length = runLength(bytes, at)
      if (before < length) break
      before -= length
      previous = at
    }
    if (at >= this.#length || at + runBytes(bytes, at) > this.#length) return false
    const old = runValue(bytes, at)
    if (old >= rank) return true
    const runs = [
      ...encodeRun(old, before),
      ...encodeRun(rank, 1),
      ...encodeRun(old, runLength(bytes, at) - before - 1),
    ]
    const growth = runs.length - runBytes(bytes, at)
    if (growth > 0 && this.#length + growth > this.#sparseBytesMax) return this.makeDense() && this.raise(index, rank)
    this.#splice(at, runBytes(bytes, at), runs)
    this.#joinRuns(previous)
    return true
  }

  #joinRuns(from: number): void {
    const bytes = this.#bytes
    for (let at = from, looks = 0; looks < JOIN_LOOKS && at + 1 < this.#length; looks++) {
      const rank = runValue(bytes, at)
      const isPair = rank > 0 && rank === runValue(bytes, at + 1)
      const joined = isPair ? runLength(bytes, at) + runLength(bytes, at + 1) : Infinity
      if (joined <= RUN_LENGTH_MAX) this.#splice(at, 2, encodeRun(rank, joined))
      else at += runBytes(bytes, at)
    }
  }

  #splice(at: number, removed: number, added: readonly number[]): void {
    this.#bytes.copyWithin(at + added.length, at + removed, this.#length + 1)
    this.#bytes.set(added, at)
    this.#length += added.length - removed
    this.#changedFrom = Math.min(this.#changedFrom, at)
  }
}
