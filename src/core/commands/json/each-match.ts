/**
 * Shared code of the commands that reply for each match of a path. A `$` path gives an array, with null for each value
 * of another kind. A legacy path gives one answer or an error.
 */
import {Edits} from '../../../json/edit/edits.ts'
import {JsonError} from '../../../json/tokens.ts'
import {ERR_NO_KEY} from './open-document.ts'
import type {Path} from '../../../json/path/path.ts'
import type {JsonNode, JsonText, Kind} from '../../../json/text/json-text.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {JsonCall} from './json-call.ts'

export const ERR_NO_PATH = 'ERR Path does not exist'
export const notA = (what: string): string => `${ERR_NO_PATH} or not ${what}`
export const expected = (kind: Kind): string => `WRONGTYPE wrong type of path value - expected ${kind}`

/** Redis' commands differ in how they answer what is missing. Each field is an error, or null for a null reply. */
export interface ReadRules {
  /** Absent: values of every kind get an answer. */
  readonly kind?: Kind
  readonly noKey: string | null
  /** The remaining fields are for legacy paths. */
  readonly legacyNoKey: string | null
  readonly noMatch: string | null
  readonly otherKind: string | null
}

export const USUAL_RULES: ReadRules = {noKey: ERR_NO_KEY, legacyNoKey: null, noMatch: ERR_NO_PATH, otherKind: null}

/** Writes the answer for one value, at once or in steps. */
type Reader = (text: JsonText, node: JsonNode) => Steps | void
type Editor = (edits: Edits, node: JsonNode) => Steps | void

export function* readEach(call: JsonCall, rules: ReadRules, read: Reader, path = call.path()): Steps {
  if (!call.exists()) return answerMissing(call, path.isLegacy ? rules.legacyNoKey : rules.noKey)
  const {text, nodes} = yield* call.matches(path)
  if (!path.isLegacy) call.out.array(nodes.length)
  else if (nodes.length === 0) return answerMissing(call, rules.noMatch)
  for (const node of nodes) {
    if (node.kind === (rules.kind ?? node.kind)) yield* read(text, node) ?? []
    else answerMissing(call, path.isLegacy ? rules.otherKind : null)
    if (path.isLegacy) return
    if (call.meter.spend(1)) yield call.meter.take()
  }
}

function answerMissing({out}: JsonCall, error: string | null): void {
  if (error !== null) throw new JsonError(error)
  out.null()
}

const KINDS_IN_WORDS = {array: 'an array', string: 'a string', boolean: 'a bool'} as const

/** Edits each value of this kind once, however often the path matches it. A legacy path gives the last answer. */
export function* editEach(
  call: JsonCall,
  kind: keyof typeof KINDS_IN_WORDS,
  edit: Editor,
  path: Path = call.path(),
): Steps {
  const {text, nodes} = yield* call.matches(path)
  const edits = new Edits(text)
  const edited = new Set<number>()
  if (!path.isLegacy) call.out.array(nodes.length)
  for (const node of nodes) {
    if (node.kind === kind) {
      if (path.isLegacy) call.job.long.clear()
      yield* edit(edited.has(node.start) ? new Edits(text) : edits, node) ?? []
      edited.add(node.start)
    } else if (!path.isLegacy) call.out.null()
    if (call.meter.spend(1)) yield call.meter.take()
  }
  if (path.isLegacy && edited.size === 0) throw new JsonError(notA(KINDS_IN_WORDS[kind]))
  yield* call.apply(edits)
}
