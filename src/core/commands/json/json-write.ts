/** The JSON commands that change a document. Those of arrays are in json-arrays.ts. */
import {Edits, outermost} from '../../../json/edit/edits.ts'
import {fits64Bits, formatNumber, parseNumber, type JsonNumber} from '../../../json/numbers.ts'
import {isSingle, type Path} from '../../../json/path/path.ts'
import {isTrue, numberAt, stringAt} from '../../../json/text/values.ts'
import {JsonError} from '../../../json/tokens.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {ERR_NO_PATH, editEach, expected} from './each-match.ts'
import {sendLength, sendNumber} from './json-read.ts'
import {TextReply} from './text-reply.ts'
import {JsonText, type JsonNode} from '../../../json/text/json-text.ts'
import {mergeInto} from '../../../json/edit/merge.ts'
import type {Compact} from '../../../json/text/compact.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {JsonCall} from './json-call.ts'

const [TRUE, FALSE, ZERO] = [Buffer.from('true'), Buffer.from('false'), Buffer.from('0')]

/** MERGE merges the value into each match, where the others replace the match. */
type Mode = '' | 'NX' | 'XX' | 'MERGE'

export function* set(call: JsonCall): Steps {
  const mode = call.word(4)
  if (call.args.length > 5 || (call.args.length === 5 && mode !== 'NX' && mode !== 'XX'))
    throw new JsonError(ERR_SYNTAX)
  sendDone(call, yield* put(call, 0, mode as Mode))
}

export function* merge(call: JsonCall): Steps {
  sendDone(call, yield* put(call, 0, 'MERGE'))
}

/** As in Redis, a path without a parent sets nothing, and the other paths are set all the same. */
export function* mset(call: JsonCall): Steps {
  for (let n = 0; 3 * n + 1 < call.args.length; n++) yield* put(call, n, '')
  call.out.ok()
}

function sendDone({out}: JsonCall, isDone: boolean): void {
  if (isDone) out.ok()
  else out.null()
}

/** Plans the n-th triple of key, path and value. False if it has no place to write. */
function* put(call: JsonCall, n: number, mode: Mode): Steps<boolean> {
  const value = yield* call.value(3 * n + 3)
  const path = call.path(3 * n + 2)
  const {draft} = call.open(n)
  const isRoot = path.segments.length === 0
  if (!draft.exists || (isRoot && mode !== 'MERGE')) {
    if (mode === (draft.exists ? 'NX' : 'XX')) return false
    if (!isRoot) throw new JsonError('ERR new objects must be created at the root')
    yield* draft.replace(value.bytes)
    return true
  }
  const {text, nodes} = yield* call.matches(path, n)
  const adds = mode === 'NX' || (nodes.length === 0 && mode !== 'XX')
  if (adds && !path.segments.every(isSingle)) throw new JsonError('Err wrong static path')
  if (mode === (nodes.length > 0 ? 'NX' : 'XX')) return false
  if (adds) return yield* addMember(call, n, path, value)
  const edits = new Edits(text)
  if (mode === 'MERGE') yield* mergeInto(edits, nodes, value)
  else {
    for (const node of outermost(nodes)) {
      edits.replace(node, value)
      if (call.meter.spend(1)) yield call.meter.take()
    }
  }
  yield* call.apply(edits)
  return true
}

function* addMember(call: JsonCall, n: number, {segments}: Path, value: Compact): Steps<boolean> {
  const last = segments.at(-1)!
  if (last.kind !== 'names') throw new JsonError('ERR array index out of range')
  const {text, nodes} = yield* call.matches({segments: segments.slice(0, -1)}, n)
  const [parent] = nodes
  if (parent?.kind !== 'object') return false
  const edits = new Edits(text)
  edits.addMember(parent, text.childCount(parent), last.names[0]!, value)
  yield* call.apply(edits)
  return true
}

export function* del(call: JsonCall): Steps {
  const path = call.path()
  if (!call.exists()) return call.out.integer(0)
  if (path.segments.length === 0) {
    call.open().isDeleted = true
    return call.out.integer(1)
  }
  const {text, nodes} = yield* call.matches(path)
  const removed = outermost(nodes)
  const edits = new Edits(text)
  yield* edits.remove(removed)
  yield* call.apply(edits)
  call.out.integer(removed.length)
}

export function* clear(call: JsonCall): Steps {
  const {text, nodes} = yield* call.matches(call.path())
  const edits = new Edits(text)
  let cleared = 0
  for (const node of outermost(nodes)) {
    if (call.meter.spend(1)) yield call.meter.take()
    if (text.hasChildren(node)) edits.empty(node)
    else if (node.kind === 'number' && Number(numberAt(text, node)) !== 0) edits.splice(node.start, node.end, ZERO)
    else continue
    cleared++
  }
  yield* call.apply(edits)
  call.out.integer(cleared)
}

export function toggle(call: JsonCall): Steps {
  const path = call.path()
  const flip = (edits: Edits, node: JsonNode): void => {
    const value = isTrue(edits.text, node) ? FALSE : TRUE
    edits.splice(node.start, node.end, value)
    if (path.isLegacy) call.out.bulkBuffer(value)
    else call.out.integer(Number(value === TRUE))
  }
  return editEach(call, 'boolean', flip, path)
}

export function* strappend(call: JsonCall): Steps {
  const {length} = call.args
  const {bytes} = yield* call.value(length - 1)
  const suffix = yield* JsonText.of(bytes, call.meter)
  if (suffix.root.kind !== 'string') throw new JsonError(expected('string'))
  const added = (yield* stringAt(suffix, suffix.root)).length
  const content = bytes.subarray(1, -1)
  const append = (edits: Edits, node: JsonNode): Steps => {
    edits.extend(node, content)
    return sendLength(call, edits.text, node, added)
  }
  yield* editEach(call, 'string', append, call.path(length === 3 ? length : 2))
}

/** NUMINCRBY and NUMMULTBY. In RESP2 the reply is a JSON text, and in RESP3 always an array. */
export function* calculate(call: JsonCall, operator: '+' | '*'): Steps {
  const {out, meter} = call
  const path = call.path()
  const {text, nodes} = yield* call.matches(path)
  const operand = (yield* call.value(3)).bytes.toString('latin1', 0, 64)
  if (!/^[-\d]/.test(operand)) throw new JsonError('ERR bad input number')
  const by = parseNumber(operand)
  const edits = new Edits(text)
  const list = new TextReply(call)
  let last: Buffer | null = null
  if (out.proto === 3) out.array(nodes.length)
  list.addText('[')
  for (const [i, node] of nodes.entries()) {
    const result = node.kind === 'number' ? resultOf(numberAt(text, node), operator, by) : null
    const shown = result === null ? 'null' : formatNumber(result)
    if (result !== null) edits.splice(node.start, node.end, (last = Buffer.from(shown)))
    if (out.proto === 2) list.addText(i === 0 ? shown : `,${shown}`)
    else if (result === null) out.null()
    else sendNumber(call, result)
    if (meter.spend(2)) yield meter.take()
  }
  list.addText(']')
  yield* call.apply(edits)
  if (out.proto === 3) return
  if (!path.isLegacy) return list.send()
  if (last === null) throw new JsonError(`${ERR_NO_PATH} or does not contains a number`)
  out.bulkBuffer(last)
}

function resultOf(value: JsonNumber, operator: '+' | '*', by: JsonNumber): JsonNumber {
  if (typeof value === 'bigint' && typeof by === 'bigint') {
    const exact = operator === '+' ? value + by : value * by
    if (!fits64Bits(exact)) throw new JsonError('ERR numeric overflow')
    return exact
  }
  const result = operator === '+' ? Number(value) + Number(by) : Number(value) * Number(by)
  if (!Number.isFinite(result)) throw new JsonError('ERR result is not a number')
  return result
}
