/**
 * JSON.GET and JSON.SET of a whole document of one piece, without a job or an allocation. Each returns false, and has
 * done nothing, if the request is of any other kind.
 *
 * Hot path: `npm run bench -- json`.
 */
import {JsonParser, roomForStep} from '../../../json/text/parser.ts'
import {HEAD_BYTES, PIECE_BYTES} from '../../../json/text/pieces.ts'
import {CLOSE_ARRAY, JsonError, OPEN_ARRAY} from '../../../json/tokens.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {EVENT_MODULE} from '../../storage/changes/events.ts'
import {TYPE_JSON, typeOf} from '../../storage/keyspace/node.ts'
import {aimAtPiece} from '../../storage/types/json/json-type.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import type {Context} from '../../execution/context.ts'

const DOLLAR = 36
const DOT = 46
/** The parser writes behind the head of a whole document, which is all zeros. */
const parser = new JsonParser(HEAD_BYTES + roomForStep(PIECE_BYTES))
parser.out.bytes.fill(0, 0, HEAD_BYTES)

/** The path in argument 2 if that is the root: DOLLAR or DOT. Otherwise 0. */
function rootPath({request: {argc, buf, off, len}}: Context): number {
  if (argc === 2) return DOT
  const first = buf[off[2]!]!
  return len[2] === 1 && (first === DOLLAR || first === DOT) ? first : 0
}

export function getWhole(c: Context): boolean {
  const path = c.argc > 3 ? 0 : rootPath(c)
  const node = path === 0 ? 0 : c.lookup(1)
  if (node === 0 || typeOf(c.keyspace.memory, node) !== TYPE_JSON) return false
  const piece = c.types.documents.onlyPiece(node)
  if (piece === null) return false
  const {out} = c
  const {bytes, valueOff, valueLen, view} = piece
  const length = valueLen - HEAD_BYTES
  c.engine.stats.keyspaceHits++
  if (path === DOT) out.bulk(bytes, valueOff + HEAD_BYTES, length, view)
  else {
    // The block has a byte on either side of the text. In the reply the brackets take their place.
    out.bulk(bytes, valueOff + HEAD_BYTES - 1, length + 2, view)
    out.buf[out.pos - length - 4] = OPEN_ARRAY
    out.buf[out.pos - 3] = CLOSE_ARRAY
  }
  return true
}

export function setWhole(c: Context): boolean {
  const {documents} = c.types
  const {argc, buf, off, len} = c.request
  if (argc !== 4 || len[3]! > documents.pieceBytes || rootPath(c) === 0) return false
  if (isKeyTooLong(c, 1)) return true
  const node = c.lookup(1)
  if (node !== 0 && (typeOf(c.keyspace.memory, node) !== TYPE_JSON || documents.count(node) > 1)) return false
  const {out} = parser
  if (!parse(buf, off[3]!, len[3]!) || out.length > HEAD_BYTES + documents.pieceBytes) return false
  c.effects.apply(aimAtPiece(c.changeOf(1, node, OP_PART_SET), 0, out.bytes, out.length))
  c.notify(EVENT_MODULE, 'json.set')
  c.out.ok()
  return true
}

function parse(bytes: Buffer, from: number, length: number): boolean {
  parser.out.length = HEAD_BYTES
  parser.begin(bytes, from, from + length)
  try {
    return parser.step() && !parser.mayRepeatNames
  } catch (error) {
    if (error instanceof JsonError) return false
    throw error
  } finally {
    parser.release()
  }
}
