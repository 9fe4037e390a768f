/**
 * The `KeyType` of dictionaries of suggestions. They are stored as sorted sets of entries (search/suggest/entry.ts).
 */
import {SUGGESTIONS_TYPE_NAME} from '../../../../base/modules.ts'
import {PART_OF_SUGGESTIONS} from '../../../../record/op.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import {formatDouble} from '../../../../resp/reply-writer.ts'
import {suggestionIn} from '../../../../search/suggest/entry.ts'
import {TYPE_SUGGESTIONS} from '../../keyspace/node.ts'
import {aimAtMember} from '../sorted-set/member-record.ts'
import {SortedSetType} from '../sorted-set/sorted-set-type.ts'
import type {Change} from '../../../../record/change.ts'
import type {Compared, Dialogue, ForeignType, OwnKey, Written} from '../foreign.ts'
import type {SortedSetStore} from '../sorted-set/sorted-set-store.ts'

const ENTRY_BYTES = 128

export class SuggestionsType extends SortedSetType {
  override readonly code = TYPE_SUGGESTIONS
  override readonly name = SUGGESTIONS_TYPE_NAME
  override readonly foreign: ForeignType = new ForeignSuggestions(this.store)

  override encoding(): string {
    return 'raw'
  }
}

/** Fills `change` with the record that adds this entry. It has no score, which reads as 0. */
export function aimAtEntry(change: Change, entry: Buffer): Change {
  aimAtMember(change, entry, 0, entry.length, PART_OF_SUGGESTIONS)
  change.setValue(entry, 0, 0)
  return change
}

/** A copy of the entry with this rank. */
export function entryAt(store: SortedSetStore, node: number, rank: number): Buffer {
  let entry = Buffer.alloc(0)
  store.walk(node, rank, 1, 1, (bytes, off, len) => (entry = Buffer.from(bytes.subarray(off, off + len))))
  return entry
}

/** Writes a dictionary to another server with FT.SUGADD. No command reads one whole, so only its size is compared. */
class ForeignSuggestions implements ForeignType {
  readonly countedAs = 'dictionaries'
  readonly #store: SortedSetStore

  constructor(store: SortedSetStore) {
    this.#store = store
  }

  *write({key, node, expireAt}: OwnKey): Dialogue<Written> {
    let bytes = key.length
    // Probe first: a server without suggestions rejects this read, before the DEL can delete its key.
    yield ['FT.SUGLEN', key]
    yield ['DEL', key]
    for (let rank = 0; rank < this.#store.count(node); rank++) {
      const {text, score, payload} = suggestionIn(entryAt(this.#store, node, rank))
      yield ['FT.SUGADD', key, text, formatDouble(score), ...(payload.length > 0 ? ['PAYLOAD', payload] : [])]
      bytes += text.length + payload.length
    }
    if (expireAt !== NO_EXPIRY) yield ['PEXPIREAT', key, expireAt]
    return {isWritten: true, bytes, fields: 0, expiredFields: 0, leftOut: []}
  }

  *compare({key, node}: OwnKey): Dialogue<Compared> {
    if (String(yield ['TYPE', key]) !== SUGGESTIONS_TYPE_NAME)
      return {difference: 'it is not a dictionary of suggestions', isThere: true}
    const [count, wanted] = [Number(yield ['FT.SUGLEN', key]), this.#store.count(node)]
    return {difference: count === wanted ? undefined : `it has ${count} suggestions, not ${wanted}`, isThere: true}
  }

  weight(): number {
    return ENTRY_BYTES
  }
}
