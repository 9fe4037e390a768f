/** A document that a command works on, and how the changes of its draft reach the keyspace. */
import {JsonDraft} from '../../../json/edit/draft.ts'
import {PieceIndex} from '../../../json/text/piece-index.ts'
import {JsonError} from '../../../json/tokens.ts'
import {Change} from '../../../record/change.ts'
import {NO_EXPIRY} from '../../../record/layout.ts'
import {expireAt} from '../../storage/keyspace/node.ts'
import {aimAtPiece, aimAtWrite} from '../../storage/types/json/json-type.ts'
import {PARTS_AT_ONCE_MAX} from '../../storage/types/registry.ts'
import {longChange} from '../shared/long-change.ts'
import {costOfPart} from '../shared/walk-parts.ts'
import type {Meter} from '../../../json/meter.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {LockedKey} from '../../execution/running/locked-key.ts'

export const ERR_NO_KEY = "ERR could not perform this operation on a key that doesn't exist"
/** A document that is written with at most this many records may be packed, and is never built in steps. */
const PACKED_WRITES_MAX = 5

export class OpenDocument {
  readonly key: LockedKey
  readonly draft: JsonDraft
  isDeleted = false
  #node: number

  constructor(key: LockedKey, meter: Meter) {
    const {documents} = key.effects.keyspace.types
    this.key = key
    this.#node = key.find()
    const index = this.#node === 0 ? new PieceIndex() : documents.indexOf(this.#node)
    this.draft = new JsonDraft(index, (label) => documents.piece(this.#node, label), meter, documents.pieceBytes)
  }

  get isChanged(): boolean {
    return this.isDeleted || this.draft.writes.length > 0
  }

  /** Call it after each yield, because nodes move. */
  findAgain(): void {
    const node = this.key.find()
    if (node === 0 && this.#node !== 0) throw new JsonError(ERR_NO_KEY)
    this.#node = node
    this.draft.forgetPiece()
  }
}

/**
 * Stores the changes as one group. Few records are applied in place. For many, a copy of the document is built in steps
 * and then takes its place. Either way only the changed pieces are recorded.
 */
export function* storeDocuments(documents: readonly OpenDocument[]): Steps {
  const {key} = documents[0]!
  const {effects} = key
  let total = 0
  const large = documents.filter(
    ({draft: {writes}}) => (total += writes.length) > PARTS_AT_ONCE_MAX && writes.length > PACKED_WRITES_MAX,
  )
  if (large.length === 0) {
    effects.beginGroup()
    documents.forEach(applyInPlace)
    return effects.endGroup()
  }
  const copies = new Map<OpenDocument, number>()
  const commit = (): void => {
    for (const document of documents) {
      if (copies.has(document)) effects.put(key.change.bucket, document.key.find(), copies.get(document)!)
      else applyInPlace(document)
    }
  }
  yield* longChange(key, buildCopies(large, copies), {
    commit,
    undo: () => copies.forEach((copy) => effects.keyspace.dropDetached(copy)),
  })
}

function applyInPlace({key, draft, isDeleted}: OpenDocument): void {
  const {effects, change} = key
  const node = key.find()
  if (isDeleted) return effects.delete(change.bucket, node)
  for (const write of draft.writes) change.node = effects.apply(aimAtWrite(change, write))
}

function* buildCopies(documents: readonly OpenDocument[], copies: Map<OpenDocument, number>): Steps {
  const part = new Change()
  for (const document of documents) {
    const {key, draft} = document
    const {effects, change} = key
    const {memory, types} = effects.keyspace
    change.at = key.find() === 0 ? NO_EXPIRY : expireAt(memory, change.node)
    const copy = types.documents.make(change)
    copies.set(document, copy)
    for (const write of draft.writes) {
      effects.record(aimAtWrite(change, write))
      yield 2 * costOfPart(change)
    }
    const {text} = draft
    for (const [piece, label] of text.index.labels.entries()) {
      document.findAgain()
      types.documents.add(copy, aimAtPiece(part, label, text.piece(piece)))
      yield 2 * costOfPart(part)
    }
  }
}
