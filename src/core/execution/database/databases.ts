/**
 * The databases of the standalone port. Each has a tag, which determines its bucket. The spread one (base/spread.ts)
 * has neither prefix nor bucket.
 */
import {NO_TAG, tagBucket, tagPrefix} from '../../../base/database-tag.ts'
import {SPREAD_TAG, databaseOfTag, isConverting, isLive, type Spread} from '../../../base/spread.ts'
import {DATABASES_DEFAULT, DATABASES_MAX} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {Strays} from './strays.ts'
import type {OnUnknownOutcome} from '../../../protocol/kvbatch.ts'
import type {Forwarding} from './forwarding.ts'

export const ERR_NO_CLUSTER = 'ERR This instance has cluster support disabled'
export const ERR_NOT_INT32 = 'ERR value is out of range, value must between -2147483648 and 2147483647'
export const ERR_NO_SUCH_DATABASE = 'ERR DB index is out of range'

export class Database {
  readonly tag: number
  readonly prefix: Buffer
  /** Negative for the spread database, which has no single bucket. */
  readonly bucket: number
  readonly isSpread: boolean
  /** The commands with keys that this node has run in the database. */
  requestCount = 0
  /** Counts of the requests served here recently, indexed by entry node (`Session.entryIndex`). */
  readonly requests = new Uint32Array(NO_NODE + 1)

  constructor(tag: number) {
    this.tag = tag
    this.isSpread = tag === SPREAD_TAG
    this.prefix = Buffer.from(this.isSpread ? '' : tagPrefix(tag))
    this.bucket = this.isSpread ? -1 : tagBucket(tag)
  }
}

export class Databases {
  /** When another node last warned that a script is about to make it answer BUSY (busy-ping.ts), in Unix ms. */
  busyWarnedAt = 0
  /** The value of `--databases`. */
  configuredCount = DATABASES_DEFAULT
  /** Whether a client gets an error or is disconnected when it is unknown whether its write has run. */
  onUnknownOutcome: OnUnknownOutcome = 'error'
  /** What the spread database does with a request over several buckets (crossing.ts). */
  spreadTransactions: 'atomic' | 'split' | 'refuse' = 'atomic'
  /** True if all nodes can take part in a transaction over several buckets. */
  hasCommits = false
  readonly strays = new Strays()
  /** Null if there are no other nodes to forward to. */
  forwarding: Forwarding | null = null
  /** The tag of each database index, from the catalog. */
  tags: readonly number[] = []
  spread: Spread | null = null
  /**
   * The tag of the database that is being converted to the spread one. `closedAt` is when it last closed to writes or
   * to reads, in Unix ms.
   */
  convertingTag = NO_TAG
  closedAt = 0
  /** A conversion has begun, and has not deleted the keys under their old names yet. */
  hasOldKeys = false
  /** The tag that the spread database had before its conversion. */
  #retiredTag = NO_TAG
  readonly #byTag = new Array<Database | null>(DATABASES_MAX + 1).fill(null)

  /**
   * The number of databases that this node's clients may select. With a spread database it is capped, because a key
   * name there may begin with a higher tag.
   */
  get count(): number {
    return this.spread === null ? this.configuredCount : Math.min(this.configuredCount, this.spread.databases)
  }

  get allowsCrossing(): boolean {
    return this.hasCommits && this.spreadTransactions !== 'refuse'
  }

  /** `now`: Unix ms. */
  adoptSpread(spread: Spread | null, now: number): void {
    if (spread?.phase !== this.spread?.phase && (this.spread === null || spread?.phase === 'moving'))
      this.closedAt = now
    this.spread = spread
    this.hasOldKeys = isConverting(spread)
    this.#retiredTag = isLive(spread) ? spread.tag : NO_TAG
    this.convertingTag = spread !== null && this.#retiredTag === NO_TAG ? spread.tag : NO_TAG
  }

  /** The indexes of all databases that clients may select. */
  get indexes(): number[] {
    return Array.from({length: this.count}, (_, index) => index)
  }

  indexOf(tag: number): number {
    return databaseOfTag({databaseTags: this.tags, spread: this.spread}, tag)
  }

  /** The database that `SELECT index` selects now. */
  of(index: number): Database {
    const tag = index < this.tags.length ? this.tags[index]! : index
    return this.withTag(tag === this.#retiredTag ? SPREAD_TAG : tag)
  }

  withTag(tag: number): Database {
    return (this.#byTag[tag] ??= new Database(tag))
  }
}
