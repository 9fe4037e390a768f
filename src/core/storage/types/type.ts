/**
 * The interface of every value type. Snapshots, expiry, defragmentation, DUMP, COPY, savefiles, logs, replay, TYPE,
 * SCAN, OBJECT and MEMORY use only this interface. registry.ts lists the types.
 *
 * A value is either one piece (a string) or consists of named parts. For the latter, `parts` has the methods to
 * iterate, build and free them. A small value packs its parts in the key's own node. In a large one (`isLarge`) each
 * part is a separate node, and work on all parts is done in steps.
 */
import type {Change} from '../../../record/codec.ts'
import type {ForeignType} from './foreign.ts'
import type {ExpiryEffects} from './expiry-effects.ts'

/** The default number of parts that are sampled to estimate a large value's size. */
export const SAMPLES_DEFAULT = 5

/** Called for each part. The contents of `part` are valid only during the call. */
export type PartVisitor = (part: Change) => void

export interface KeyType {
  /** The type's code, one of the TYPE_* constants of node.ts. */
  readonly code: number
  /** The type's name in the commands TYPE and SCAN. */
  readonly name: string
  /**
   * The operations on the value's parts. Null for a value that is one piece, whose own record then carries the key's
   * expiry.
   */
  readonly parts: PartsOfType | null
  /** Writes a value of this type to another server, and compares it with the value there. */
  readonly foreign: ForeignType

  /**
   * Applies a record of this type, on a master or a replica. `change.node` may be 0 or a key of another type, and
   * applying a record twice changes nothing. Returns the key's node afterwards, or 0 if the key is gone.
   */
  apply(change: Change): number
  /**
   * Fills `part` with the record of each part in turn, and calls `visit` with it. Together the records rebuild the
   * value. The caller sets the key in `part`. `visit` must not change the value.
   */
  each(node: number, part: Change, visit: PartVisitor): void
  /** Fills `part` with the record of the one part that it names. Returns false if there is no such part. */
  read(node: number, part: Change): boolean
  /** The name that OBJECT ENCODING returns for the value. */
  encoding(node: number): string
  /** The memory that the key and its value take. A large value is estimated from `samples` parts. */
  memoryBytes(node: number, samples: number): number
  /** A 32-bit hash of the value. Equal values have equal digests, whatever their encoding. */
  digest(node: number, seed: number): number
}

export interface PartsOfType {
  /**
   * True if the cursor of `scan` identifies a part, and not a table slot. Such a cursor works for a packed value too,
   * and stays valid when the value is packed or rebuilt.
   */
  readonly scansByName?: boolean
  /**
   * For the look-ahead: the index of the argument that most commands look up in the value's table, or -1 for the last
   * argument. Absent if commands do not look parts up by an argument.
   */
  readonly likelyArgument?: 2 | -1
  /** The number of parts, including expired ones that are not deleted yet. */
  count(node: number): number
  /** The number of parts that have an expiry. */
  expiring(node: number): number
  /** Deletes the expired part with this name. Returns the key's node afterwards, or 0 if that was its last part. */
  expire(effects: ExpiryEffects, bucket: number, node: number, name: Buffer): number
  /** Deletes a key whose parts have all expired. */
  expireAll(effects: ExpiryEffects, bucket: number, node: number): void

  /**
   * Like `each`, but visits only some parts of a large value, starting at `cursor` (0 at first). Returns the next
   * cursor, or 0 at the end. The value may change between calls.
   */
  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number
  /**
   * Visits the parts of a large value that the change alters without naming them, such as those that a cut removes.
   * Absent if commands make no such change.
   */
  affected?(change: Change, part: Change, visit: PartVisitor): void
  /** Allocates an empty large value for the change's key, with the expiry `change.at`. The node is in no index yet. */
  make(change: Change): number
  /** Adds a part to a large value. The value's own node does not move. */
  add(node: number, part: Change): void
  /** Frees the parts of a large value whose key is being freed. */
  release(node: number): void
  /** Called after a large value's key node was copied to the new address `node`. */
  moved(node: number): void
  /**
   * Called after a part's node was copied to the new address `part`, before the old node is freed. Absent if only the
   * table points to the parts.
   */
  partMoved?(node: number, part: number): void
}
