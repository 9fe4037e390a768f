/**
 * The buckets that a connection of the cluster port has written, for WAIT and WAITAOF.
 *
 * A pooled connection writes to every bucket sooner or later. So the writes that a wait has confirmed are forgotten at
 * the next write. A later wait that asks for more than was confirmed can no longer tell which buckets it is about, and
 * covers all.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {IS_READ_ONLY, IS_WRITE, RUNS_SCRIPT} from '../command/command.ts'

/** How many replicas have the writes, and how many of those have them on disk. */
export interface Copies {
  readonly replicas: number
  readonly disks: number
}

/**
 * Records the command's bucket if the command may write. A script counts even if it writes nothing, because Redisson
 * sends WAIT after every attempt to take a lock. Hot path.
 */
export function noteWrite(session: {written: WrittenBuckets | null}, {bits}: {bits: number}, bucket: number): void {
  if ((bits & IS_WRITE) !== 0 || ((bits & (RUNS_SCRIPT | IS_READ_ONLY)) === RUNS_SCRIPT && bucket >= 0))
    (session.written ??= new WrittenBuckets()).add(bucket)
}

export class WrittenBuckets {
  readonly #bits = new Uint8Array(BUCKET_COUNT / 8)
  #hasAll = false
  /** The copies that the last wait confirmed. Null if there were writes since. */
  #confirmed: Copies | null = null
  /** The fewest copies that were confirmed for any of the forgotten writes. */
  #forgotten: Copies = {replicas: Infinity, disks: Infinity}

  /** A negative bucket stands for all. Hot path. */
  add(bucket: number): void {
    if (this.#confirmed !== null) this.#forget(this.#confirmed)
    if (bucket < 0) this.#hasAll = true
    else this.#bits[bucket >> 3]! |= 1 << (bucket & 7)
  }

  #forget({replicas, disks}: Copies): void {
    const before = this.#forgotten
    this.#forgotten = {replicas: Math.min(before.replicas, replicas), disks: Math.min(before.disks, disks)}
    this.#confirmed = null
    this.#hasAll = false
    this.#bits.fill(0)
  }

  confirm(copies: Copies): void {
    this.#confirmed = copies
  }

  /** The buckets that a wait for these copies must check. Null means all buckets. */
  list({replicas, disks}: Copies): number[] | null {
    if (this.#hasAll || replicas > this.#forgotten.replicas || disks > this.#forgotten.disks) return null
    const buckets: number[] = []
    const bits = this.#bits
    for (let i = 0; i < bits.length; i++)
      for (let rest = bits[i]!; rest !== 0; rest &= rest - 1) buckets.push(i * 8 + 31 - Math.clz32(rest & -rest))
    return buckets
  }
}
