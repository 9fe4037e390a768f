/**
 * The interface of every value type. Snapshots, expiry, defragmentation, DUMP, COPY, savefiles, logs, replay, TYPE,
 * SCAN, OBJECT and MEMORY use only this interface. registry.ts lists the types.
 *
 * A value is either one piece (a string) or consists of named parts. For the latter, `parts` says how to iterate, build
 * and free them. A small value packs its parts in the key's own node. In a large one (`isLarge`) each part is a
 * separate node, and work on all parts is done in steps.
 */
import type {Change} from '../../../record/codec.ts'
import type {ForeignType} from './foreign.ts'
import type {ExpiryEffects} from './expiry-effects.ts'

/** Parts of a large value that are looked at to estimate its size. */
export const SAMPLES_DEFAULT = 5

/** Called for each part; what the change says holds during the call only. */
export type PartVisitor = (part: Change) => void

export interface KeyType {
  /** TYPE_* of node.ts. */
  readonly code: number
  /** As TYPE and SCAN say it. */
  readonly name: string
  /** Null: the value is one piece, and the key's expiry is in the value's own record. */
  readonly parts: PartsOfType | null
  /** How it is made on another server, and compared with what that has. */
  readonly foreign: ForeignType

  /**
   * Does what a record of this type says, on the master as in a copy: `change.node` may be missing or of another type,
   * and what is done already changes nothing. Returns the key's node now, 0 = it is gone.
   */
  apply(change: Change): number
  /**
   * Makes `part` the record of each part in turn, whose key is the caller's, and visits it; all of them rebuild the
   * value. `visit` must not change it.
   */
  each(node: number, part: Change, visit: PartVisitor): void
  /** As one step of `each`, for the part that is named; false if there is none. */
  read(node: number, part: Change): boolean
  /** As OBJECT ENCODING says it. */
  encoding(node: number): string
  /** In memory, the key included; of a large value estimated from so many parts. */
  memoryBytes(node: number, samples: number): number
  /** 32 bits; the same for the same value, however it is kept. */
  digest(node: number, seed: number): number
}

export interface PartsOfType {
  /**
   * The cursor of `scan` names a part: it stays right when the value is packed, or rebuilt, and works for a packed one.
   */
  readonly scansByName?: boolean
  /**
   * For the look-ahead: the argument that most commands look up in the value's table; -1 = the last. Absent: parts are
   * not found so.
   */
  readonly likelyArgument?: 2 | -1
  /** Those whose time has come included. */
  count(node: number): number
  /** Parts that have an expiry. */
  expiring(node: number): number
  /** The time of the part with this name has come. Returns the key's node now, 0 = it went with its last part. */
  expire(effects: ExpiryEffects, bucket: number, node: number, name: Buffer): number
  /** The time of all parts has come. */
  expireAll(effects: ExpiryEffects, bucket: number, node: number): void

  /**
   * As `each`, of some parts of a large value, from the cursor on (0 at first). Returns the next cursor, 0 = the end.
   * The value may change between calls.
   */
  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number
  /**
   * As `each`, of the parts of a large value that the change alters without naming them: those of a cut. Absent:
   * commands make no such change.
   */
  affected?(change: Change, part: Change, visit: PartVisitor): void
  /** A large value without parts for the key that the change names, with the expiry `at`. It is in no index yet. */
  make(change: Change): number
  /** Adds a part to a large value, whose node stays where it is. */
  add(node: number, part: Change): void
  /** The key of this large value is freed: so are its parts. */
  release(node: number): void
  /** The node of this large value was copied to here. */
  moved(node: number): void
  /**
   * The node of a part of this large value was copied to `part`, and the old one goes. Absent: only the table leads to
   * it.
   */
  partMoved?(node: number, part: number): void
}
