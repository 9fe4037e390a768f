/**
 * Writes a value to another Redis or Valkey server, and compares it with the value there. A type knows which commands
 * to use, but not how they are sent. It is written as a dialogue: it yields a request and receives the reply, until it
 * has its result.
 *
 * All these writes are idempotent: writing a value again, from the start or from the middle, gives the same result.
 */

/**
 * A generator that yields requests about one key and receives their replies. Each request is sent only after the
 * previous one was answered, so that a redirect cannot reorder them.
 */
export type Dialogue<Result> = Generator<readonly (string | number | Uint8Array)[], Result, unknown>

/** Passed to a dialogue in place of the reply when the key on the other server has a different type. */
export const OTHER_TYPE = Symbol('other type')

export interface ForeignServer {
  /** True if the server has HPEXPIREAT and the related commands. */
  readonly hasFieldExpiry: boolean
  /** True if it has SPEXPIREAT. */
  readonly hasMemberExpiry?: boolean
  /** Returns the current time in Unix ms. */
  readonly now: () => number
}

/** A key in the local keyspace. Views of its bytes are valid while the key does not change. */
export interface OwnKey {
  readonly key: Buffer
  readonly node: number
  /** Unix ms, or NO_EXPIRY. */
  readonly expireAt: number
}

export interface Written {
  /** False if nothing was written, because every part has expired or cannot be represented on the other server. */
  readonly isWritten: boolean
  readonly bytes: number
  /** The number of fields or members that were written. */
  readonly fields: number
  readonly expiredFields: number
  /** The names of the fields that were left out because the target does not support field expiry. */
  readonly leftOut: readonly string[]
}

export interface Compared {
  /** A description of the difference, or undefined if the values are equal. */
  readonly difference?: string | undefined
  /** False if the key may be missing on the target, because none of its parts needs to exist there. */
  readonly isThere: boolean
}

export interface ForeignType {
  /** The counter under which a replay's report counts keys of this type. */
  readonly countedAs:
    'strings' | 'maps' | 'lists' | 'sets' | 'sortedSets' | 'streams' | 'documents' | 'filters' | 'dictionaries'
  /**
   * Creates the key, which must not have expired, on the other server with its expiry. `isFresh` means that the key
   * cannot exist there yet.
   */
  write(own: OwnKey, server: ForeignServer, isFresh: boolean): Dialogue<Written>
  /**
   * Compares the value, but not the key's expiry, with the other server's current value. Parts that had expired at
   * `since`, or expire during the comparison, do not count as differences.
   */
  compare(own: OwnKey, server: ForeignServer, since: number): Dialogue<Compared>
  /** An estimate of the most bytes that are in flight at once while the value is written. */
  weight(node: number): number
}
