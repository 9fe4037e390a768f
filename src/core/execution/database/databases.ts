/** The databases of the standalone port. Each has a tag, which determines its bucket. */
import {tagBucket, tagPrefix} from '../../../base/database-tag.ts'
import {DATABASES_DEFAULT, DATABASES_MAX} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import type {OnUnknownOutcome} from '../../../protocol/kvbatch.ts'
import type {Forwarding} from '../forwarding/forwarding.ts'

/** From this feature level on all nodes take forwarded sessions. */
export const LEVEL_DATABASES = 5

export const ERR_NO_CLUSTER = 'ERR This instance has cluster support disabled'
export const ERR_NOT_INT32 = 'ERR value is out of range, value must between -2147483648 and 2147483647'
export const ERR_NO_SUCH_DATABASE = 'ERR DB index is out of range'

export class Database {
  readonly tag: number
  readonly prefix: Buffer
  readonly bucket: number
  /** A client has sent this node a command for it that may wait for a key. */
  hasQueue = false
  /** Requests that were served here lately, by `Session.entryIndex`. */
  readonly requests = new Uint32Array(NO_NODE + 1)

  constructor(tag: number) {
    this.tag = tag
    this.prefix = Buffer.from(tagPrefix(tag))
    this.bucket = tagBucket(tag)
  }
}

export class Databases {
  /** When another node last said that a script is about to make it answer BUSY (busy-ping.ts), Unix ms. */
  busyWarnedAt = 0
  /** How many this node's clients may select. */
  count = DATABASES_DEFAULT
  /** What a client gets when nobody can tell whether its write has run. */
  onUnknownOutcome: OnUnknownOutcome = 'error'
  /** Null: there are no other nodes to reach. */
  forwarding: Forwarding | null = null
  /** As the catalog has them. */
  tags: readonly number[] = []
  readonly #byTag = new Array<Database | null>(DATABASES_MAX).fill(null)

  /** All that may be selected. */
  get indexes(): number[] {
    return Array.from({length: this.count}, (_, index) => index)
  }

  indexOf(tag: number): number {
    return tag < this.tags.length ? this.tags.indexOf(tag) : tag
  }

  /** The one that `SELECT index` selects now. */
  of(index: number): Database {
    return this.withTag(index < this.tags.length ? this.tags[index]! : index)
  }

  withTag(tag: number): Database {
    return (this.#byTag[tag] ??= new Database(tag))
  }
}
