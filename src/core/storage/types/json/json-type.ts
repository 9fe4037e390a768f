/**
 * The `KeyType` of JSON documents. The pieces of a document (json/text/pieces.ts) are the elements of a list, so
 * snapshots, undo and COPY treat it as one. `apply` never looks beyond one piece, because a replica that has received
 * only part of a snapshot holds text that is not valid JSON.
 */
import {JSON_TYPE_NAME} from '../../../../base/modules.ts'
import {PieceIndex, summaryOf} from '../../../../json/text/piece-index.ts'
import {HEAD_BYTES, PIECE_BYTES} from '../../../../json/text/pieces.ts'
import {OP_PART_SET, OP_PART_CUT, PART_OF_JSON} from '../../../../record/op.ts'
import {TYPE_JSON, typeOf, isLarge} from '../../keyspace/node.ts'
import {NO_EXPIRY} from '../../../../record/layout.ts'
import {LabelledType} from '../list/labelled-type.ts'
import {LABEL_BYTES, readLabel, writeLabel} from '../list/list-labels.ts'
import {ListStore} from '../list/list-store.ts'
import {ForeignJson} from './json-foreign.ts'
import type {PieceWrite} from '../../../../json/edit/draft.ts'
import type {Change} from '../../../../record/change.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'
import type {BlockIndex} from '../list/block-index.ts'
import type {Block} from '../list/list-block.ts'
import type {KeyType} from '../type.ts'

/**
 * A document with more pieces than this keeps its piece index between commands. A smaller one rebuilds it each time.
 */
const UNKEPT_PIECES_MAX = 32
const name = Buffer.alloc(LABEL_BYTES)
const end = Buffer.alloc(LABEL_BYTES)

export class JsonType extends LabelledType implements KeyType {
  readonly code = TYPE_JSON
  readonly name = JSON_TYPE_NAME
  readonly foreign: ForeignJson = new ForeignJson(this)
  /** The most bytes of text in a new piece. Tests lower it. */
  pieceBytes = PIECE_BYTES
  readonly #keyspace: KeyStore
  /**
   * The cached piece indexes. Each is built when a command first needs it, and is collected with its document's blocks.
   */
  readonly #indexes = new WeakMap<BlockIndex, PieceIndex>()

  constructor(keyspace: KeyStore) {
    super(keyspace, new ListStore(keyspace, TYPE_JSON), PART_OF_JSON)
    this.#keyspace = keyspace
  }

  override apply(change: Change): number {
    const index = change.node === 0 ? undefined : this.#keptIndex(change.node)
    if (index !== undefined) follow(index, change)
    return this.store.apply(change)
  }

  encoding(): string {
    return 'raw'
  }

  /** Returns the index of the document's pieces, which is valid until the document changes. */
  indexOf(node: number): PieceIndex {
    const kept = this.#keptIndex(node)
    if (kept !== undefined) return kept
    const {cursor} = this
    const {at} = cursor
    const index = new PieceIndex()
    cursor.seek(node, 0)
    do index.push(at.label, summaryOf(at.bytes, at.valueOff, at.valueLen))
    while (cursor.forward())
    if (index.count > UNKEPT_PIECES_MAX && isLarge(this.#keyspace.memory, node))
      this.#indexes.set(this.store.index(node), index)
    return index
  }

  #keptIndex(node: number): PieceIndex | undefined {
    const {memory} = this.#keyspace
    return isLarge(memory, node) && typeOf(memory, node) === TYPE_JSON
      ? this.#indexes.get(this.store.index(node))
      : undefined
  }

  /** The piece with this label, in place. The result is valid until the next call. */
  piece(node: number, label: number): Block {
    this.cursor.seekLabel(node, label)
    return this.cursor.at
  }

  /** Like `piece`, for a small document that consists of a single piece. Returns null for any other document. */
  onlyPiece(node: number): Block | null {
    const {memory} = this.#keyspace
    if (isLarge(memory, node)) return null
    const {at} = this.cursor
    at.open(memory, node)
    at.first()
    return at.count === 1 && at.valueLen > HEAD_BYTES ? at : null
  }
}

function follow(index: PieceIndex, {op, part, partOff, partLen, value, valueOff, valueLen}: Change): void {
  const label = readLabel(part, partOff, partLen)
  if (op === OP_PART_SET) index.set(label, summaryOf(value, valueOff, valueLen))
  else if (op !== OP_PART_CUT) index.cut(label, label + 1)
  else index.cut(label, valueLen === 0 ? Infinity : readLabel(value, valueOff, valueLen))
}

/** Fills `change` with the record that sets the piece with this label to the first `length` bytes of `piece`. */
export function aimAtPiece(change: Change, label: number, piece: Buffer, length = piece.length): Change {
  writeLabel(name, label)
  change.op = OP_PART_SET
  change.type = PART_OF_JSON
  change.at = NO_EXPIRY
  change.setPart(name, 0, LABEL_BYTES)
  change.setValue(piece, 0, length)
  return change
}

/** Fills `change` with the record for one write of a draft: setting a piece, or cutting a range of pieces. */
export function aimAtWrite(change: Change, write: PieceWrite): Change {
  if ('piece' in write) return aimAtPiece(change, write.label, write.piece)
  writeLabel(end, write.below)
  aimAtPiece(change, write.label, end, write.below === Infinity ? 0 : LABEL_BYTES).op = OP_PART_CUT
  return change
}
