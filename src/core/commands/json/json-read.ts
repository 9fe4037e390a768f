/** The JSON commands that only read. Those of arrays are in json-arrays.ts. */
import {isTrue, nameAt, numberAt, stringAt} from '../../../json/text/values.ts'
import {JsonError, JsonLimitError} from '../../../json/tokens.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {ERR_NO_PATH, USUAL_RULES, expected, notA, readEach} from './each-match.ts'
import {TextReply, sendBulk, sendValues} from './text-reply.ts'
import type {Layout} from '../../../json/text/indent.ts'
import type {JsonNode, JsonText} from '../../../json/text/json-text.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {JsonCall} from './json-call.ts'
import type {Path} from '../../../json/path/path.ts'
import type {JsonNumber} from '../../../json/numbers.ts'

const LAYOUT_BYTES_MAX = 64
const LAYOUT_OPTIONS: Readonly<Record<string, keyof Layout>> = {INDENT: 'indent', NEWLINE: 'newline', SPACE: 'space'}
const NO_LAYOUT: Layout = {indent: Buffer.alloc(0), newline: Buffer.alloc(0), space: Buffer.alloc(0)}

export function* get(call: JsonCall): Steps {
  const {args, meter} = call
  const paths = new Map<string, Path>()
  let pathCount = 0
  let layout = NO_LAYOUT
  for (let i = 2; i < args.length; i++) {
    const option = LAYOUT_OPTIONS[call.word(i)]
    if (option !== undefined) layout = {...layout, [option]: layoutText(args[++i])}
    else if (call.word(i) === 'FORMAT') requireStringFormat(++i < args.length ? call.word(i) : '')
    else if (call.word(i) !== 'NOESCAPE') {
      const path = call.path(i)
      paths.set(args[i]!.toString(), path)
      pathCount++
    }
    if (meter.spend(1)) yield meter.take()
  }
  if (!call.exists()) return call.out.null()
  if (pathCount === 0) paths.set('.', call.path(args.length))
  const isLegacy = [...paths.values()].every((path) => path.isLegacy)
  const reply = new TextReply(call, layout === NO_LAYOUT ? null : layout)
  let separator = '{'
  for (const [name, path] of paths) {
    const {text, nodes} = yield* call.matches(path)
    if (isLegacy && nodes.length === 0) throw new JsonError(ERR_NO_PATH)
    if (pathCount > 1) reply.addText(`${separator}${JSON.stringify(name)}:`)
    yield* reply.addValues(text, nodes, isLegacy)
    separator = ','
    if (meter.spend(1)) yield meter.take()
  }
  if (pathCount > 1) reply.addText('}')
  reply.send()
}

function requireStringFormat(format: string): void {
  if (format !== 'STRING') throw new JsonError('ERR kv supports only FORMAT STRING, which is the default')
}

function layoutText(bytes: Buffer | undefined): Buffer {
  if (bytes === undefined) throw new JsonError(ERR_SYNTAX)
  if (bytes.length > LAYOUT_BYTES_MAX)
    throw new JsonLimitError(`ERR INDENT, NEWLINE and SPACE may have at most ${LAYOUT_BYTES_MAX} bytes`)
  return bytes
}

export function* mget(call: JsonCall): Steps {
  const {args, out, meter} = call
  const path = call.path(args.length - 1)
  out.array(args.length - 2)
  for (let n = 0; n < args.length - 2; n++) {
    const found = call.exists(n) ? yield* call.matches(path, n) : null
    if (found === null || (path.isLegacy && found.nodes.length === 0)) out.null()
    else yield* sendValues(call, found.text, found.nodes, path.isLegacy)
    if (meter.spend(2)) yield meter.take()
  }
}

export function type(call: JsonCall): Steps {
  const {out} = call
  if (out.proto === 3) out.array(1)
  return readEach(call, {...USUAL_RULES, noKey: null, noMatch: null}, (text, node) =>
    out.bulkLatin1(node.kind === 'number' && typeof numberAt(text, node) === 'bigint' ? 'integer' : node.kind),
  )
}

export function strlen(call: JsonCall): Steps {
  return readEach(call, {...USUAL_RULES, kind: 'string', otherKind: expected('string')}, (text, node) =>
    sendLength(call, text, node),
  )
}

/** Replies with the string's length in bytes, plus `more`. */
export function* sendLength({out}: JsonCall, text: JsonText, node: JsonNode, more = 0): Steps {
  out.integer((yield* stringAt(text, node)).length + more)
}

export function objlen(call: JsonCall): Steps {
  const rules = {...USUAL_RULES, noKey: notA('an object'), noMatch: null, otherKind: expected('object')}
  return readEach(call, {...rules, kind: 'object'}, (text, node) => call.out.integer(text.childCount(node)))
}

export function objkeys(call: JsonCall): Steps {
  const rules = {...USUAL_RULES, noMatch: null, otherKind: notA('an object')}
  return readEach(call, {...rules, kind: 'object'}, (text, node) => sendNames(call, text, node))
}

function* sendNames(call: JsonCall, text: JsonText, object: JsonNode): Steps {
  call.out.array(text.childCount(object))
  for (const member of text.children(object)) {
    sendBulk(call, [yield* nameAt(text, member)])
    if (call.meter.spend(1)) yield call.meter.take()
  }
}

export function resp(call: JsonCall): Steps {
  return readEach(call, {...USUAL_RULES, noKey: null}, (text, node) => sendAsResp(call, text, node))
}

function* sendAsResp(call: JsonCall, text: JsonText, node: JsonNode): Steps {
  const {out, meter} = call
  if (meter.spend(1)) yield meter.take()
  if (node.kind === 'null') return out.null()
  if (node.kind === 'boolean') return out.simple(String(isTrue(text, node)))
  if (node.kind === 'number') return sendNumber(call, numberAt(text, node))
  if (node.kind === 'string') return sendBulk(call, [yield* stringAt(text, node)])
  const isObject = node.kind === 'object'
  out.array(1 + text.childCount(node) * (isObject ? 2 : 1))
  out.simple(isObject ? '{' : '[')
  for (const child of text.children(node)) {
    if (isObject) sendBulk(call, [yield* nameAt(text, child)])
    yield* sendAsResp(call, text, child)
  }
}

export function sendNumber({out}: JsonCall, value: JsonNumber): void {
  if (typeof value === 'bigint' && value === BigInt.asIntN(64, value)) out.bigint(value)
  else out.double(Number(value))
}

/** A value takes the memory of its text. */
export function* memory(call: JsonCall): Steps {
  const {out} = call
  const path = call.path(3)
  if (!call.exists()) return path.isLegacy ? out.integer(0) : out.array(0)
  yield* readEach(call, USUAL_RULES, (text, {start, end}) => out.integer(text.distance(start, end)), path)
}
