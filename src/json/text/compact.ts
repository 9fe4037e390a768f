/** Turns any JSON text into its compact form (parser.ts), in steps. */
import type {ByteSink} from '../byte-sink.ts'
import {checkBytes} from '../limits.ts'
import {SCANNED_BYTES, type Meter, type Work} from '../meter.ts'
import {COMMA} from '../tokens.ts'
import {JsonText, type JsonNode} from './json-text.ts'
import {JsonParser, PARSED_BYTES, roomForStep} from './parser.ts'
import {membersOf} from './values.ts'

export interface Compact {
  readonly bytes: Buffer
  /** How deep its containers are nested; 0 for a scalar. */
  readonly depth: number
}

/** Parsing a byte costs as much as looking at this many. */
const PARSE_FACTOR = 4

/** Throws a JsonError. */
export function* compact(input: Buffer, meter: Meter): Work<Compact> {
  checkBytes(input.length)
  const parser = new JsonParser(input.length + roomForStep(input.length))
  const cost = 1 + (PARSE_FACTOR * Math.min(input.length, PARSED_BYTES)) / SCANNED_BYTES
  parser.begin(input, 0, input.length)
  for (let isDone = false; !isDone;) {
    isDone = parser.step()
    if (meter.spend(cost)) yield meter.take()
  }
  const {out, depth} = parser
  if (!parser.mayRepeatNames) return {bytes: out.view(), depth}
  const text = yield* JsonText.of(out.view(), meter)
  out.length = 0
  yield* copyDistinct(text, text.root, out)
  return {bytes: out.view(), depth}
}

/** Copies a value so that no object has a name twice. */
function* copyDistinct(text: JsonText, node: JsonNode, out: ByteSink): Work {
  if (!text.hasChildren(node)) return yield* text.copy(node.entry, node.end, out)
  yield* text.copy(node.entry, text.next(node.start), out)
  const children = node.kind === 'object' ? (yield* membersOf(text, node)).values() : text.children(node)
  for (const child of children) {
    yield* copyDistinct(text, child, out)
    out.addByte(COMMA)
  }
  out.bytes[out.length - 1] = text.byteAt(text.previous(node.end))
}
