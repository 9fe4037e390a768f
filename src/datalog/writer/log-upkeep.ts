/**
 * Maintains sealed segments in the background. It compresses them, and removes them when they are too old or too many.
 * A failure here loses nothing: it is reported, and retried after the next seal.
 *
 * Segments are removed oldest first, and each removal is made durable before the next, so a log never has a hole. A
 * segment is removed only if the current state can be rebuilt without it. So for every bucket, the segment in which its
 * last complete snapshot begins stays, with all later ones. The log's owner is notified (`onNeeded`), so that it can
 * get new snapshots. The segment is then removed when a later one is sealed.
 *
 * A log that is too large asks for snapshots in rounds, and one round ends before the next begins. While one bucket is
 * lagging, newer snapshots of the others free nothing.
 */
import {AssertionError} from '../../base/assert.ts'
import {errnoCode} from '../../disk/durable-file.ts'
import {logError} from '../log-errors.ts'
import {listSegments, segmentFiles, SegmentSource, type SegmentName} from '../segment/segment-files.ts'
import {decodeFoot, renewedShareOf} from '../segment/segment-table.ts'
import {compressSegment} from './compress-segment.ts'
import type {KvError} from '../../errors.ts'
import type {LogFileSystem} from '../log-fs.ts'

const DAY_MS = 86_400_000
const REST_MS_MAX = 1_000

export interface CpuBudget {
  /** The share of one core, 0 to 1. */
  readonly share: number
  /** CPU time so far of the threads that compress, ms. */
  usedMs(): number
}

export interface UpkeepOptions {
  /** Compress sealed segments with zstd. Default false. */
  readonly isCompressing?: boolean
  /**
   * With a budget, compression stays within it, begins with the newest segment, and skips segments that are about to be
   * removed or would hardly shrink. Default: none.
   */
  readonly budget?: CpuBudget
  /** Remove the oldest segments while all files together are larger. Default: keep all. */
  readonly keepBytes?: number
  /** Remove segments whose last entry is older than so many days. Default: keep all. */
  readonly keepDays?: number
  /**
   * The log is only for a restart. Segments are removed as soon as the current state can be rebuilt without them, and
   * `keepBytes` counts what a restart reads: the bytes before compression. Default false.
   */
  readonly keepsNoHistory?: boolean
  /** Nothing is removed or compressed before `release`, because the owner reads the files first. Default false. */
  readonly isUpkeepHeld?: boolean
  /** Compression or removal failed; the log itself goes on. */
  readonly onTrouble?: (error: KvError) => void
  /** Segments up to this one exceed the age or size limit, but are still needed to rebuild the current state. */
  readonly onNeeded?: (segment: number) => void
}

/** The log's state when upkeep begins. */
export interface Standing {
  /** The open segment. */
  readonly open: number
  /** The first segment that is needed to rebuild the durable state. */
  readonly neededFrom: number
  /** Unix ms. */
  readonly now: number
}

interface SegmentFacts {
  readonly fileBytes: number
  readonly plainBytes: number
  readonly renewedBytes: number
  /** Unix ms of its last entry; Infinity if that is not known. */
  readonly to: number
}

export class LogUpkeep {
  /** The last segment for which new snapshots were asked; 0 once it is gone. */
  awaited = 0
  readonly #dir: string
  readonly #fs: LogFileSystem
  readonly #options: UpkeepOptions
  /** Cached for sealed segments, by number, because a FOOT can be 600 KB. */
  readonly #facts = new Map<number, SegmentFacts>()
  readonly #leftPlain = new Set<number>()
  #standing: Standing = {open: 0, neededFrom: 0, now: 0}
  #isDue = false
  #isHeld: boolean
  #removedUpTo = 0
  /** The last segment that the current round of snapshots is to free; 0 = no round. */
  #roundUpTo = 0
  #running: Promise<void> | null = null
  #isStopped = false
  /** Ends a rest of the compression early. */
  #wake: () => void = () => undefined

  constructor(dir: string, fs: LogFileSystem, options: UpkeepOptions) {
    this.#dir = dir
    this.#fs = fs
    this.#options = options
    this.#isHeld = options.isUpkeepHeld ?? false
  }

  /** Call this when a segment was sealed, or the log was opened. */
  begin(standing: Standing): void {
    const {isCompressing, keepBytes, keepDays} = this.#options
    if (this.#isStopped || (isCompressing !== true && keepBytes === undefined && keepDays === undefined)) return
    this.#standing = standing
    this.#isDue = true
    this.#wake()
    if (!this.#isHeld) this.#running ??= this.#run()
  }

  release(): void {
    this.#isHeld = false
    if (this.#isDue) this.begin(this.#standing)
  }

  /** Starts no further work, and resolves when the current work has ended. A compression with a budget is abandoned. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#wake()
    await this.#running
  }

  async #run(): Promise<void> {
    const {isCompressing, budget} = this.#options
    while (this.#isDue && !this.#isStopped) {
      // Without a budget compression comes first: it may bring the files below their limit.
      if (isCompressing && !budget) await this.#report(this.#compressAll())
      await this.#report(this.#removeOld())
      if (isCompressing && budget) await this.#report(this.#compressAll())
    }
    this.#running = null
  }

  async #report(work: Promise<void>): Promise<void> {
    try {
      await work
    } catch (error) {
      if (error instanceof AssertionError) throw error
      this.#options.onTrouble?.(logError(this.#dir, error))
    }
  }

  async #compressAll(): Promise<void> {
    const {budget} = this.#options
    const isWanted = ({number, isCompressed}: SegmentName): boolean =>
      !isCompressed &&
      number < this.#standing.open &&
      !this.#leftPlain.has(number) &&
      !(budget && number <= this.awaited)
    while (!this.#isStopped) {
      const name = (await listSegments(this.#dir, this.#fs)).filter(isWanted).at(budget ? -1 : 0)
      if (name === undefined) return
      const goOn = budget ? this.#pacer(name.number, budget) : async () => true
      if (!(await compressSegment(this.#dir, name, {fs: this.#fs, isThrifty: budget !== undefined, goOn})))
        this.#leftPlain.add(name.number)
      this.#facts.delete(name.number)
    }
  }

  /**
   * Returns a function that pauses between the pieces of a segment, to keep within the budget. That can take minutes,
   * so old segments are removed meanwhile. If this segment is removed too, its compression ends.
   */
  #pacer(number: number, budget: CpuBudget): () => Promise<boolean> {
    let [since, usedMs] = [performance.now(), budget.usedMs()]
    return async () => {
      const takenMs = performance.now() - since
      // Other threads of the process count too, but for no more than one core.
      const until = since + Math.min(takenMs, budget.usedMs() - usedMs) / budget.share
      while (!this.#isStopped && number > this.#removedUpTo && (this.#isDue || until - performance.now() >= 1)) {
        if (!this.#isDue) await this.#rest(until - performance.now())
        else await this.#report(this.#removeOld())
      }
      ;[since, usedMs] = [performance.now(), budget.usedMs()]
      return !this.#isStopped && number > this.#removedUpTo
    }
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.min(ms, REST_MS_MAX))
      this.#wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  async #removeOld(): Promise<void> {
    this.#isDue = false
    const {open, neededFrom, now} = this.#standing
    const {keepBytes = Infinity, keepDays = Infinity, keepsNoHistory = false} = this.#options
    if (keepBytes === Infinity && keepDays === Infinity && !keepsNoHistory) return
    const segments: (SegmentFacts & {readonly number: number})[] = []
    for (const name of await listSegments(this.#dir, this.#fs)) segments.push({...(await this.#factsOf(name)), ...name})
    const sizeOf = (facts: SegmentFacts): number => (keepsNoHistory ? facts.plainBytes : facts.fileBytes)
    let total = segments.reduce((sum, facts) => sum + sizeOf(facts), 0)
    let [tooOld, tooMuch] = [0, 0]
    for (const segment of segments) {
      const {number} = segment
      if (this.#isStopped) return
      const isOld = segment.to < now - keepDays * DAY_MS || (keepsNoHistory && number < neededFrom)
      if (number >= open || (!isOld && total <= keepBytes)) break
      if (number < neededFrom) await this.#remove(number)
      else if (isOld) tooOld = number
      else tooMuch = number
      total -= sizeOf(segment)
    }
    const kept = segments.filter(({number}) => number > this.#removedUpTo && number < open)
    if (this.#roundUpTo >= neededFrom) this.#roundUpTo = Math.min(this.#roundUpTo, tooMuch)
    else this.#roundUpTo = isWorthRenewing(kept) ? tooMuch : 0
    this.awaited = Math.max(this.#roundUpTo, tooOld)
    if (this.awaited > 0) this.#options.onNeeded?.(this.awaited)
  }

  /** Removes the plain and the compressed file, because a failed compression may have left both. */
  async #remove(number: number): Promise<void> {
    this.#removedUpTo = number
    for (const path of segmentFiles(this.#dir, number)) {
      await this.#fs.unlink(path).catch((error: unknown) => {
        if (errnoCode(error) !== 'ENOENT') throw error
      })
    }
    await this.#fs.syncFolder(this.#dir)
    this.#facts.delete(number)
    this.#leftPlain.delete(number)
  }

  async #factsOf(name: SegmentName): Promise<SegmentFacts> {
    const known = this.#facts.get(name.number)
    if (known) return known
    const source = await SegmentSource.open(name, this.#fs)
    await source.close()
    const {foot: block, bytes: fileBytes} = source
    const foot = block && decodeFoot(block.body)
    if (!foot) return {fileBytes, plainBytes: fileBytes, renewedBytes: 0, to: Infinity}
    const facts = {
      fileBytes,
      plainBytes: block.end,
      renewedBytes: block.end * renewedShareOf(block.body, foot),
      to: foot.to,
    }
    this.#facts.set(name.number, facts)
    return facts
  }
}

/**
 * Renewed snapshots take room too. Renewing to free space pays only if they are at most half of the log. Otherwise a
 * limit below the size of the data would cause endless renewals. So in the long run a log writes at most twice as much
 * as its cluster.
 *
 * Snapshots that follow a gap or a move count as changes. They recur, and a single idle bucket would keep all of them
 * from being removed.
 */
function isWorthRenewing(segments: readonly SegmentFacts[]): boolean {
  return segments.reduce((sum, {plainBytes, renewedBytes}) => sum + plainBytes - 2 * renewedBytes, 0) >= 0
}
