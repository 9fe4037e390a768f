/**
 * The buckets that the running request or job has begun to change. If it throws, these are the ones that may be half
 * changed (faults/faults.ts).
 *
 * Hot path: each write pays one comparison, and two stores for its first change of a bucket.
 */
const NONE = -1

export class Footprint {
  /** Pairs of a bucket and its seq before the change. Only the first `#length` numbers are valid. */
  readonly #pairs: number[] = []
  #length = 0
  #last = NONE
  /** The number of open requests and jobs. They nest, because a late reply can start the session's next request. */
  #depth = 0

  /** Starts tracking a request or job. Returns the mark to pass to `close`. */
  open(): number {
    this.#depth++
    return this.mark()
  }

  close(mark: number): void {
    this.#depth--
    this.rewind(mark)
  }

  mark(): number {
    this.#last = NONE
    return this.#length
  }

  /** Forgets the buckets noted since `mark`, because their changes are complete or were undone. */
  rewind(mark: number): void {
    this.#length = mark
    this.#last = NONE
  }

  /** True if the caller must `note` this bucket before changing it. */
  lacks(bucket: number): boolean {
    return bucket !== this.#last && this.#depth > 0
  }

  note(bucket: number, seq: number): void {
    this.#last = bucket
    this.#pairs[this.#length++] = bucket
    this.#pairs[this.#length++] = seq
  }

  hasGrown(mark: number): boolean {
    return this.#length > mark
  }

  /** Returns the buckets changed since `mark`, each with its seq before the first change. */
  since(mark: number): Map<number, number> {
    const seqs = new Map<number, number>()
    for (let i = mark; i < this.#length; i += 2) {
      const bucket = this.#pairs[i]!
      seqs.set(bucket, Math.min(this.#pairs[i + 1]!, seqs.get(bucket) ?? Infinity))
    }
    return seqs
  }
}
