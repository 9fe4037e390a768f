/** The databases that clients of the standalone port select: which tag each has, and so which bucket. */
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {DATABASES_DEFAULT, DATABASES_MAX} from '../../constants.ts'
import type {Forwarding} from './forwarding.ts'

/** From this feature level on all nodes take tunnelled sessions. */
export const LEVEL_DATABASES = 5

export class Database {
  readonly tag: number
  readonly prefix: Buffer
  readonly bucket: number

  constructor(tag: number) {
    this.tag = tag
    this.prefix = Buffer.from(tagPrefix(tag))
    this.bucket = tagBucket(tag)
  }
}

export class Databases {
  /** How many this node's clients may select. */
  count = DATABASES_DEFAULT
  /** Null: there are no other nodes to reach. */
  forwarding: Forwarding | null = null
  readonly #byTag = new Array<Database | null>(DATABASES_MAX).fill(null)

  /** The one that `SELECT index` selects now. */
  of(index: number): Database {
    return (this.#byTag[index] ??= new Database(index))
  }
}
