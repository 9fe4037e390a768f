/** Reads and compares the values that a `JsonText` finds. */
import {SCANNED_BYTES, type Work} from '../meter.ts'
import {parseNumber, type JsonNumber} from '../numbers.ts'
import {BACKSLASH} from '../tokens.ts'
import {VISIT_COST, type JsonNode, type JsonText} from './json-text.ts'

const STEP_BYTES = 16 * 1024
const LETTER_T = 116
const LETTER_U = 117
/** The byte that each letter stands for after a backslash. */
const ESCAPED = Uint8Array.from(
  {length: 256},
  (_, byte) => '\b\f\n\r\t'['bfnrt'.indexOf(String.fromCharCode(byte))]?.charCodeAt(0) ?? byte,
)

export function numberAt(text: JsonText, {start, end}: JsonNode): JsonNumber {
  return parseNumber(text.latin1(start, end))
}

export function isTrue(text: JsonText, {start}: JsonNode): boolean {
  return text.byteAt(start) === LETTER_T
}

/** A string's UTF-8 bytes, without quotes and escapes. */
export function stringAt(text: JsonText, {start, end}: JsonNode): Work<Buffer> {
  return unquote(text, start, end)
}

/** As `stringAt`, for a member's name. */
export function nameAt(text: JsonText, {entry, start}: JsonNode): Work<Buffer> {
  return unquote(text, entry, text.previous(start))
}

function* unquote(text: JsonText, from: number, to: number): Work<Buffer> {
  const bytes = yield* text.read(text.next(from), text.previous(to))
  let length = bytes.indexOf(BACKSLASH)
  if (length < 0) return bytes
  for (let at = length; at < bytes.length;) {
    const begin = at
    for (const end = Math.min(bytes.length, at + STEP_BYTES); at < end; at++) {
      if (bytes[at] !== BACKSLASH) bytes[length++] = bytes[at]!
      else if (bytes[++at] !== LETTER_U) bytes[length++] = ESCAPED[bytes[at]!]!
      // The compact form has \u only for control characters.
      else bytes[length++] = Number.parseInt(bytes.toString('latin1', at + 1, (at += 4) + 1), 16)
    }
    if (text.meter.spend((at - begin) / SCANNED_BYTES)) yield text.meter.take()
  }
  return bytes.subarray(0, length)
}

/** An object's members by `nameOf`. A name that comes twice keeps its first place and its last value. */
export function* membersOf(text: JsonText, object: JsonNode): Work<Map<string, JsonNode>> {
  const members = new Map<string, JsonNode>()
  for (let member = text.firstChild(object); member !== null; member = text.sibling(member)) {
    members.set(text.nameOf(member), member)
    if (text.meter.spend(1)) yield text.meter.take()
  }
  return members
}

/** The order of an object's members does not matter. An integer equals no double. */
export function* areEqual(text: JsonText, node: JsonNode, otherText: JsonText, other: JsonNode): Work<boolean> {
  const {kind, start, end} = node
  if (text.meter.spend(VISIT_COST)) yield text.meter.take()
  if (kind !== other.kind || text.distance(start, end) !== otherText.distance(other.start, other.end)) return false
  if (!text.hasChildren(node))
    return (yield* text.read(start, end)).equals(yield* otherText.read(other.start, other.end))
  // The lengths are equal, so `other` has no further child if each of these has its equal there.
  const members = kind === 'object' ? yield* membersOf(otherText, other) : null
  let twin: JsonNode | null = null
  for (let child = text.firstChild(node); child !== null; child = text.sibling(child)) {
    if (members !== null) twin = members.get(text.nameOf(child)) ?? null
    else twin = twin === null ? otherText.firstChild(other) : otherText.sibling(twin)
    if (twin === null || !(yield* areEqual(text, child, otherText, twin))) return false
  }
  return true
}
