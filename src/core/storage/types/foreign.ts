/**
 * Writes a value to another Redis or Valkey server, and compares it with the value there. A type knows which commands
 * to use, but not how they are sent. It is written as a dialogue: it yields a request and receives the reply, until it
 * has its result.
 *
 * All these writes are idempotent: writing a value again, from the start or from the middle, gives the same result.
 */

/** Requests about one key, each when the one before was answered: a redirect must not bring them out of order. */
export type Dialogue<Result> = Generator<readonly (string | number | Uint8Array)[], Result, unknown>

/** Given for the reply where the key is of another type. */
export const OTHER_TYPE = Symbol('other type')

export interface ForeignServer {
  /** HPEXPIREAT and its kin are there. */
  readonly hasFieldExpiry: boolean
  /** Unix ms. */
  readonly now: () => number
}

/** A key that is here; views are valid while it does not change. */
export interface OwnKey {
  readonly key: Buffer
  readonly node: number
  /** Unix ms, or NO_EXPIRY. */
  readonly expireAt: number
}

export interface Written {
  /** False: nothing of it is left to write, all has expired or has no equivalent. */
  readonly isWritten: boolean
  readonly bytes: number
  /** Parts. */
  readonly fields: number
  readonly expiredFields: number
  /** Parts that were left out: the target has no expiry for them. */
  readonly leftOut: readonly string[]
}

export interface Compared {
  /** What differs, in words; undefined: nothing does. */
  readonly difference?: string | undefined
  /** False: nothing of it need be on the target. */
  readonly isThere: boolean
}

export interface ForeignType {
  /** What the report of a replay counts it as. */
  readonly countedAs: 'strings' | 'maps' | 'lists' | 'sets' | 'sortedSets' | 'streams' | 'documents' | 'filters'
  /** Makes the key, which is not expired, with its expiry. `isFresh`: nothing of it can be there. */
  write(own: OwnKey, server: ForeignServer, isFresh: boolean): Dialogue<Written>
  /**
   * Compares the value with what the server has now, the key's expiry aside. What expires meanwhile is no difference,
   * nor what had expired at `since`.
   */
  compare(own: OwnKey, server: ForeignServer, since: number): Dialogue<Compared>
  /** Bytes that writing the value keeps on their way, at most about. */
  weight(node: number): number
}
