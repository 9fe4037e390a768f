/**
 * Counts operations, request bytes and reply bytes for each bucket, for CLUSTER SLOT-STATS and `kv buckets top`.
 *
 * A bucket's counters are adjacent, so counting an operation touches one cache line. They are doubles, which are exact
 * up to 2^53 and need no overflow check. When a bucket moves, its counters are reset on both nodes.
 *
 * Hot path: `count`, measured by `npm run bench`.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Request} from '../../../resp/request.ts'

export const OPERATIONS = 0
export const BYTES_IN = 1
export const BYTES_OUT = 2
/** Each bucket has 2^SHIFT counters. The fourth is padding, so that no bucket spans two cache lines. */
const SHIFT = 2

/**
 * The framing of a request whose argument count and name length have one digit each: `*3\r\n$3\r\n` before the name,
 * and `\r\n` at the end.
 */
const FRAME_BYTES = 10

export class BucketStats {
  readonly #figures = new Float64Array(BUCKET_COUNT << SHIFT)

  /** Counts one executed operation of a client. */
  count(bucket: number, request: Request, replyBytes: number): void {
    const figures = this.#figures
    const at = bucket << SHIFT
    figures[at]! += 1
    figures[at + BYTES_IN]! += requestBytes(request)
    figures[at + BYTES_OUT]! += replyBytes
  }

  /** Adds the bytes of a deferred reply, whose operation is already counted. */
  countReply(bucket: number, bytes: number): void {
    this.#figures[(bucket << SHIFT) + BYTES_OUT]! += bytes
  }

  /** `figure`: OPERATIONS, BYTES_IN or BYTES_OUT. */
  get(bucket: number, figure: number): number {
    return this.#figures[(bucket << SHIFT) + figure]!
  }

  reset(bucket: number): void {
    this.#figures.fill(0, bucket << SHIFT, (bucket + 1) << SHIFT)
  }

  resetAll(): void {
    this.#figures.fill(0)
  }
}

/** The request's size on the wire in RESP. An inline request is counted as if it were RESP. */
export function requestBytes({argc, off, len}: Request): number {
  const last = argc - 1
  const bytes = off[last]! + len[last]! - off[0]! + FRAME_BYTES
  return argc < 10 && len[0]! < 10 ? bytes : bytes + `${argc}${len[0]}`.length - 2
}
