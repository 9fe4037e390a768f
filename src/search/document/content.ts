/** How search reads the value of a key. A content is valid until the next yield, because keys move and change. */
import {SEARCH_RESULT_BYTES_MAX} from '../../constants.ts'
import {finish} from '../../json/meter.ts'
import {PathFinder} from '../../json/path/select.ts'
import {JsonText, type JsonNode} from '../../json/text/json-text.ts'
import {isTrue, stringAt} from '../../json/text/values.ts'
import {JsonError} from '../../json/tokens.ts'
import {SearchError} from '../arguments.ts'
import type {Path} from '../../json/path/path.ts'
import type {Locator} from '../schema/schema.ts'
import type {Value} from '../value.ts'

export interface HashContent {
  /** Null if the hash has no such field. */
  field(name: string): string | null
  /** All names and values, alternating. */
  pairs(): string[]
}

export type Content = HashContent | JsonText

/** Evaluating a path here cannot yield, so it is limited to about this many microseconds per document. */
const PATH_COST_MAX = 20_000

/** Throws a JsonError. */
export function nodesAt(text: JsonText, {segments}: Path): JsonNode[] {
  const until = text.meter.total + PATH_COST_MAX
  for (const work = new PathFinder().select(text, segments); text.meter.total < until;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
  throw new JsonError('The JSON path takes too long in this document')
}

export function stringOfNode(text: JsonText, node: JsonNode): string {
  const quoted = text.latin1(node.start, node.end)
  return quoted.includes('\\') ? finish(stringAt(text, node)).toString('latin1') : quoted.slice(1, -1)
}

/**
 * The value for RETURN, LOAD or SORTBY; null if there is none. A JSON path gives its first match, or with `wantsAll`
 * the text of an array of all matches.
 */
export function loadValue(content: Content, {identifier, path}: Locator, wantsAll = false): Value {
  if (!(content instanceof JsonText)) return content.field(identifier)
  const nodes = path === null ? [] : nodesAt(content, path)
  const textOf = ({start, end}: JsonNode): string => content.latin1(start, end)
  const [first] = nodes
  if (first === undefined) return null
  if (wantsAll) {
    checkResultBytes(nodes.reduce((sum, {start, end}) => sum + content.distance(start, end), 0))
    return `[${nodes.map(textOf).join()}]`
  }
  if (first.kind === 'string') return stringOfNode(content, first)
  if (first.kind === 'boolean') return Number(isTrue(content, first))
  return first.kind === 'null' ? null : first.kind === 'number' ? Number(textOf(first)) : textOf(first)
}

/** The whole document as names and values. A JSON document is the one field `$`. */
export function loadAll(content: Content, wantsAll: boolean): string[] {
  if (!(content instanceof JsonText)) return content.pairs()
  const text = content.latin1(0, content.root.end)
  return ['$', wantsAll ? `[${text}]` : text]
}

export function checkResultBytes(bytes: number): void {
  if (bytes > SEARCH_RESULT_BYTES_MAX)
    throw new SearchError(
      `The result needs more than ${SEARCH_RESULT_BYTES_MAX / 2 ** 20} MB: ask for fewer rows or fields`,
    )
}
