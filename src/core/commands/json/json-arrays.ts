/** The JSON.ARR* commands. */
import {ByteSink} from '../../../json/byte-sink.ts'
import {SEPARATOR} from '../../../json/edit/edits.ts'
import {checkBytes, checkDepth} from '../../../json/limits.ts'
import {placeOf} from '../../../json/path/select.ts'
import {areEqual} from '../../../json/text/values.ts'
import {JsonError} from '../../../json/tokens.ts'
import {ERR_NO_PATH, USUAL_RULES, editEach, expected, notA, readEach} from './each-match.ts'
import {sendValues} from './text-reply.ts'
import {JsonText, VISIT_COST, type JsonNode} from '../../../json/text/json-text.ts'
import type {Compact} from '../../../json/text/compact.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {JsonCall} from './json-call.ts'

const ERR_BOUNDS = 'ERR index out of bounds'

export function arrlen(call: JsonCall): Steps {
  const rules = {...USUAL_RULES, otherKind: notA('an array')}
  return readEach(call, {...rules, kind: 'array'}, (text, node) => call.out.integer(text.childCount(node)))
}

export function* arrindex(call: JsonCall): Steps {
  const wanted = yield* JsonText.of((yield* call.value(3)).bytes, call.meter)
  const range = [call.integer(4), call.integer(5) || Infinity] as const
  const rules = {...USUAL_RULES, noKey: ERR_NO_PATH, legacyNoKey: ERR_NO_PATH, otherKind: expected('array')}
  yield* readEach(call, {...rules, kind: 'array'}, (text, node) => sendIndex(call, text, node, wanted, range))
}

function* sendIndex(
  {out}: JsonCall,
  text: JsonText,
  array: JsonNode,
  wanted: JsonText,
  [from, to]: readonly [number, number],
): Steps {
  const length = text.childCount(array)
  const {root} = wanted
  // A short scalar needs no steps, and most elements differ from it in their first bytes.
  const scalar = wanted.index.count === 1 && !wanted.hasChildren(root) ? yield* wanted.read(root.start, root.end) : null
  let place = nearestPlace(from, length)
  for (
    let element = text.child(array, place);
    element !== null && place < placeOf(to, length);
    element = text.sibling(element), place++
  ) {
    const mayBeEqual = scalar === null || text.startsWith(element.start, scalar)
    if (mayBeEqual && (yield* areEqual(text, element, wanted, root))) return out.integer(place)
    if (text.meter.spend(VISIT_COST)) yield text.meter.take()
  }
  out.integer(-1)
}

/** An index outside the array means its first or its last element. */
function nearestPlace(index: number, length: number): number {
  return Math.max(0, Math.min(placeOf(index, length), length - 1))
}

/** The element at an index, which must be in range. */
function elementAt(text: JsonText, array: JsonNode, place: number): JsonNode {
  const element = text.child(array, place)
  if (element === null) throw new JsonError(ERR_BOUNDS)
  return element
}

export const arrappend = (call: JsonCall): Steps => insert(call, 3, null)
export const arrinsert = (call: JsonCall): Steps => insert(call, 4, call.integer(3))

/** Inserts the arguments from `first` on before this index, or at the end. */
function* insert(call: JsonCall, first: number, index: number | null): Steps {
  const {bytes, depth} = yield* joinValues(call, first)
  yield* editEach(call, 'array', (edits, array) => {
    const length = edits.text.childCount(array)
    const place = index === null ? length : index < 0 ? length + index : index
    if (place < 0 || place > length) throw new JsonError(ERR_BOUNDS)
    checkDepth(array.depth + 1 + depth)
    if (length === 0) edits.extend(array, bytes)
    else if (place === length) edits.extend(array, SEPARATOR, bytes)
    else {
      const {start} = elementAt(edits.text, array, place)
      edits.splice(start, start, bytes, SEPARATOR)
    }
    call.out.integer(length + call.args.length - first)
  })
}

function* joinValues(call: JsonCall, first: number): Steps<Compact> {
  if (first === call.args.length - 1) return yield* call.value(first)
  const joined = new ByteSink()
  let depth = 0
  for (let i = first; i < call.args.length; i++) {
    const value = yield* call.value(i)
    checkBytes(joined.length + value.bytes.length)
    if (i > first) joined.add(SEPARATOR)
    yield* joined.addInSteps(value.bytes, call.meter)
    depth = Math.max(depth, value.depth)
  }
  return {bytes: joined.view(), depth}
}

export function arrpop(call: JsonCall): Steps {
  const index = call.integer(3, -1)
  return editEach(call, 'array', (edits, array) => {
    const {text} = edits
    const element = text.child(array, nearestPlace(index, text.childCount(array)))
    if (element === null) return call.out.null()
    edits.removeRange(element, element)
    return sendValues(call, text, [element], true)
  })
}

export function arrtrim(call: JsonCall): Steps {
  const [start, stop] = [call.integer(3), call.integer(4)]
  return editEach(call, 'array', (edits, array) => {
    const {text} = edits
    const length = text.childCount(array)
    const [first, last] = [placeOf(start, length), nearestPlace(stop, length)]
    call.out.integer(length === 0 ? 0 : Math.max(0, last - first + 1))
    if (first > last) return edits.empty(array)
    if (first > 0) edits.splice(text.next(array.start), elementAt(text, array, first).start)
    if (last < length - 1) edits.splice(elementAt(text, array, last).end, text.previous(array.end))
  })
}
