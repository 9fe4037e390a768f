/** How search reads the value of a key. A content is valid until the next yield, because keys move and change. */
import {SEARCH_RESULT_BYTES_MAX} from '../../constants.ts'
import {finish, finishWithin, type Meter} from '../../json/meter.ts'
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
function nodesAt(text: JsonText, {segments}: Path): JsonNode[] {
  const nodes = finishWithin(new PathFinder().select(text, segments), text.meter, PATH_COST_MAX)
  if (nodes === null) throw new JsonError('The JSON path takes too long in this document')
  return nodes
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
  const [first] = nodes
  if (first === undefined) return null
  if (!wantsAll) return valueOfNode(content, first)
  checkResultBytes(nodes.reduce((sum, {start, end}) => sum + content.distance(start, end), 0))
  return `[${nodes.map(({start, end}) => content.latin1(start, end)).join()}]`
}

/** The first value in the text of an array of matches, which `loadValue` gives with `wantsAll`. */
export function firstMatch(matches: Value, meter: Meter): Value {
  if (typeof matches !== 'string') return matches
  const text = finish(JsonText.of(Buffer.from(matches, 'latin1'), meter))
  const [first] = text.children(text.root)
  return valueOfNode(text, first!)
}

function valueOfNode(text: JsonText, node: JsonNode): Value {
  const {kind, start, end} = node
  if (kind === 'string') return stringOfNode(text, node)
  if (kind === 'boolean') return Number(isTrue(text, node))
  return kind === 'null' ? null : kind === 'number' ? Number(text.latin1(start, end)) : text.latin1(start, end)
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
