/**
 * Lists all value types, and finds the type of a record. Register a new type's store here, and its commands in
 * ../../commands/all.ts.
 *
 * Hot path: `apply` calls strings and hashes directly, so that V8 can inline them.
 */
import {PartsReader, type Change} from '../../../record/codec.ts'
import {
  OP_CLEAR,
  OP_DELETE,
  OP_EXPIRE_AT,
  OP_MAP_SET,
  OP_PARTS,
  OP_PART_SET,
  OP_PERSIST,
  OP_SET,
  OP_SET_RANGE,
  PARTS_OF_HASH,
  PART_OF_SUGGESTIONS,
  OP_BLESS,
} from '../../../record/op.ts'
import {
  TYPE_LIST,
  TYPE_HASH,
  TYPE_STRING,
  isLarge,
  typeOf,
  TYPE_SORTED_SET,
  TYPE_SUGGESTIONS,
} from '../keyspace/node.ts'
import {ListStore} from './list/list-store.ts'
import {ListType} from './list/list-type.ts'
import {HashStore} from './hash/hash-store.ts'
import {HashType} from './hash/hash-type.ts'
import {SortedSetStore} from './sorted-set/sorted-set-store.ts'
import {SortedSetType} from './sorted-set/sorted-set-type.ts'
import {SetStore} from './set/set-store.ts'
import {SetType} from './set/set-type.ts'
import {StreamStore} from './stream/stream-store.ts'
import {StreamType} from './stream/stream-type.ts'
import {StringStore} from './string/string-store.ts'
import {scanParts} from './scan-parts.ts'
import {BloomStore} from './bloom/bloom-store.ts'
import {BloomType} from './bloom/bloom-type.ts'
import {JsonType} from './json/json-type.ts'
import {PART_TYPE as PART_OF_SORTED_SET} from './sorted-set/member-record.ts'
import {SuggestionsType} from './suggestions/suggestions-type.ts'
import type {KeyType, PartVisitor} from './type.ts'
import type {KeyStore} from '../keyspace/key-store.ts'

/** A value with up to this many parts is handled in one step. One with more needs a job. */
export const PARTS_AT_ONCE_MAX = 128

export class Types {
  readonly strings: StringStore
  readonly hashes: HashStore
  readonly lists: ListStore
  readonly sortedSets: SortedSetStore
  readonly sets: SetStore
  readonly streams: StreamStore
  readonly documents: JsonType
  readonly filters: BloomStore
  readonly suggestions: SortedSetStore
  readonly #keyspace: KeyStore
  readonly #parts = new PartsReader()
  /** `#all` has the types by TYPE_* code. `#ofPart` has them by their number in part records (PART_TYPES). */
  readonly #all: KeyType[] = []
  readonly #ofPart: readonly KeyType[]

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.strings = new StringStore(keyspace)
    this.hashes = new HashStore(keyspace)
    this.lists = new ListStore(keyspace, TYPE_LIST)
    this.sortedSets = new SortedSetStore(keyspace, {type: TYPE_SORTED_SET, partType: PART_OF_SORTED_SET})
    this.suggestions = new SortedSetStore(keyspace, {type: TYPE_SUGGESTIONS, partType: PART_OF_SUGGESTIONS})
    this.sets = new SetStore(keyspace)
    this.streams = new StreamStore(keyspace)
    this.documents = new JsonType(keyspace)
    this.filters = new BloomStore(keyspace)
    this.#ofPart = [
      new HashType(keyspace, this.hashes, this.hashes),
      new ListType(keyspace, this.lists),
      new SetType(keyspace, this.sets, this.sets),
      new SortedSetType(keyspace, this.sortedSets, this.sortedSets.large),
      new StreamType(keyspace, this.streams),
      this.documents,
      new BloomType(keyspace, this.filters, this.filters),
      new SuggestionsType(keyspace, this.suggestions, this.suggestions.large),
    ]
    for (const type of [this.strings, ...this.#ofPart]) this.#all[type.code] = type
  }

  /** The type of a key's value. */
  of(node: number): KeyType {
    return this.#all[typeOf(this.#keyspace.memory, node)]!
  }

  /** True if the value has so many parts that work on all of them must run in steps, as a job. */
  takesSteps(node: number): boolean {
    return isLarge(this.#keyspace.memory, node) && this.of(node).parts!.count(node) > PARTS_AT_ONCE_MAX
  }

  /** The type of the value that a record with this op creates or adds a part to. Null for any other record. */
  madeBy(op: number, type: number): KeyType | null {
    if (op === OP_PART_SET) return this.#ofPart[type]!
    return op === OP_SET ? this.#all[TYPE_STRING]! : op === OP_MAP_SET ? this.#all[TYPE_HASH]! : null
  }

  /**
   * Visits all parts of a small value, or about `count` parts of a large one starting at `cursor` (0 at first). Returns
   * the next cursor, or 0 at the end.
   */
  scan(node: number, cursor: number, count: number, visit: PartVisitor): number {
    return scanParts(this.#keyspace.memory, this.of(node), node, cursor, count, visit)
  }

  /**
   * Applies a change to the keyspace. Masters and replicas both use this entry point. Returns the key's node
   * afterwards, or 0 if the key is gone.
   */
  apply(change: Change): number {
    const {op} = change
    this.#keyspace.bucketBytes.enter(change.bucket)
    if (op === OP_SET) return this.strings.apply(change)
    if (op >= OP_BLESS) return this.#keyspace.apply(change)
    if (change.node !== 0 && op !== OP_CLEAR) this.#keyspace.watcher?.willChange(change.bucket, change.node)
    if (op === OP_MAP_SET) return this.hashes.apply(change)
    if (op === OP_SET_RANGE) return this.strings.applyRange(change)
    if (op === OP_PARTS) return this.#applyParts(change)
    if (op >= OP_PART_SET) return this.#ofPart[change.type]!.apply(change)
    if (op === OP_DELETE || op === OP_EXPIRE_AT || op === OP_PERSIST || op === OP_CLEAR) {
      return this.#keyspace.apply(change)
    }
    return this.hashes.apply(change)
  }

  /** Applies a PARTS record. `change` is overwritten with each of its parts in turn. */
  #applyParts(change: Change): number {
    const built = change.node === 0 && change.type === PARTS_OF_HASH ? this.hashes.build(change) : 0
    if (built !== 0) return built
    for (const parts = this.#parts.open(change); parts.next(change);) change.node = this.apply(change)
    return change.node
  }
}
