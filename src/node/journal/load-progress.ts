/**
 * A node's progress in reading its own log at startup, for its clients and for the nodes that wait for it
 * (loading-peers.ts).
 */
import {stat} from 'node:fs/promises'
import {nodeLogFileSystem} from '../../datalog/log-fs.ts'
import {listSegments} from '../../datalog/segment/segment-files.ts'
import type {LoadingFacts} from '../../core/execution/host.ts'
import type {LogPlace} from '../../datalog/types.ts'

export class ReadingMeter implements LoadingFacts {
  readonly startedAt = Date.now()
  readonly totalBytes: number
  /** The file size of each segment, by segment number, in ascending order. */
  readonly #sizes: ReadonlyMap<number, number>
  /** The total size of the segments before the current one. */
  #passedBytes = 0
  #segment = 0
  #offset = 0

  private constructor(sizes: ReadonlyMap<number, number>) {
    this.#sizes = sizes
    this.totalBytes = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0)
  }

  /** Creates a meter for the segments from number `first` on. Errors: the disk's. */
  static async of(dir: string, first: number): Promise<ReadingMeter> {
    const names = (await listSegments(dir, nodeLogFileSystem)).filter(({number}) => number >= first)
    const sizes = names.map(async ({number, file}) => [number, (await stat(file)).size] as const)
    return new ReadingMeter(new Map(await Promise.all(sizes)))
  }

  /** The position at which reading starts. */
  get start(): LogPlace {
    return {segment: this.#sizes.keys().next().value ?? Infinity, offset: 0}
  }

  /** Records that the entry at this position was read. */
  at(segment: number, offset: number): void {
    if (segment !== this.#segment) this.#passedBytes += this.#sizes.get(this.#segment) ?? 0
    this.#segment = segment
    this.#offset = offset
  }

  get loadedBytes(): number {
    // In a compressed segment the offset counts uncompressed bytes, so cap it at the file's size.
    return this.#passedBytes + Math.min(this.#offset, this.#sizes.get(this.#segment) ?? 0)
  }
}
