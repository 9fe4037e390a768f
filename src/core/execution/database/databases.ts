/**
 * The databases of the standalone port. Each has a tag, which determines its bucket. The spread one (base/spread.ts)
 * has neither prefix nor bucket.
 */
import {NO_TAG, tagBucket, tagPrefix} from '../../../base/database-tag.ts'
import {SPREAD_TAG, databaseOfTag, isConverting, isLive, type Spread} from '../../../base/spread.ts'
import {DATABASES_DEFAULT, DATABASES_MAX} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import type {OnUnknownOutcome} from '../../../protocol/kvbatch.ts'
import type {Forwarding} from './forwarding.ts'

/** From this feature level on all nodes take forwarded sessions. */
export const LEVEL_DATABASES = 5

export const ERR_NO_CLUSTER = 'ERR This instance has cluster support disabled'
export const ERR_NOT_INT32 = 'ERR value is out of range, value must between -2147483648 and 2147483647'
export const ERR_NO_SUCH_DATABASE = 'ERR DB index is out of range'

export class Database {
  readonly tag: number
  readonly prefix: Buffer
  /** Negative if it is spread. */
  readonly bucket: number
  readonly isSpread: boolean
  /** A client has sent this node a command for it that may wait for a key. */
  hasQueue = false
  /** Requests that were served here lately, by `Session.entryIndex`. */
  readonly requests = new Uint32Array(NO_NODE + 1)

  constructor(tag: number) {
    this.tag = tag
    this.isSpread = tag === SPREAD_TAG
    this.prefix = Buffer.from(this.isSpread ? '' : tagPrefix(tag))
    this.bucket = this.isSpread ? -1 : tagBucket(tag)
  }
}

export class Databases {
  /** When another node last said that a script is about to make it answer BUSY (busy-ping.ts), Unix ms. */
  busyWarnedAt = 0
  /** As `--databases` has it. */
  configuredCount = DATABASES_DEFAULT
  /** What a client gets when nobody can tell whether its write has run. */
  onUnknownOutcome: OnUnknownOutcome = 'error'
  /** What the spread database does with a transaction over several buckets. */
  spreadTransactions: 'refuse' | 'split' = 'refuse'
  /** Null: there are no other nodes to reach. */
  forwarding: Forwarding | null = null
  /** As the catalog has them. */
  tags: readonly number[] = []
  spread: Spread | null = null
  /** Of the database that is on its way to being spread, and when it last stopped taking a kind of request, Unix ms. */
  convertingTag = NO_TAG
  closedAt = 0
  /** A conversion has begun, and has not deleted the keys under their old names yet. */
  hasOldKeys = false
  /** The tag that the spread database had. */
  #retiredTag = NO_TAG
  readonly #byTag = new Array<Database | null>(DATABASES_MAX + 1).fill(null)

  /** How many this node's clients may select. The tag of a further one may begin a name in the spread database. */
  get count(): number {
    return this.spread === null ? this.configuredCount : Math.min(this.configuredCount, this.spread.databases)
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

  /** All that may be selected. */
  get indexes(): number[] {
    return Array.from({length: this.count}, (_, index) => index)
  }

  indexOf(tag: number): number {
    return databaseOfTag({databaseTags: this.tags, spread: this.spread}, tag)
  }

  /** The one that `SELECT index` selects now. */
  of(index: number): Database {
    const tag = index < this.tags.length ? this.tags[index]! : index
    return this.withTag(tag === this.#retiredTag ? SPREAD_TAG : tag)
  }

  withTag(tag: number): Database {
    return (this.#byTag[tag] ??= new Database(tag))
  }
}
