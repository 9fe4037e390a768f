/**
 * Finds the values that a path matches, in steps. Descents and filters can multiply the work, so both the matches and
 * the work have a limit. The limit of work is for all paths of a command, and grows with its documents.
 */
import {JSON_MATCHES_MAX} from '../../constants.ts'
import {VISIT_COST, type JsonNode, type JsonText} from '../text/json-text.ts'
import {areEqual, isTrue, numberAt, stringAt} from '../text/values.ts'
import {JsonLimitError} from '../tokens.ts'
import {Patterns} from './patterns.ts'
import type {Work} from '../meter.ts'
import type {Operator, Scalar, Segment, Term, Test} from './path.ts'

const COST_ALLOWED = 200_000
const COST_ALLOWED_PER_BYTE = 0.5
const COST_ALLOWED_PER_PATH = 100

/** The value of a term: a scalar, a container, or undefined if its path does not match exactly one value. */
type Operand = Scalar | JsonNode | undefined
type Selector = Exclude<Segment, {kind: 'descent'}>

/** Evaluates the paths of one command, which share one work limit. */
export class PathFinder {
  readonly #patterns = new Patterns()
  #costLeft = COST_ALLOWED

  /** Raises the work limit. Call it once for each document, and for each value that is added to one. */
  allow(bytes: number): void {
    this.#costLeft += COST_ALLOWED_PER_BYTE * bytes
  }

  /** Throws a JsonError. */
  *select(text: JsonText, segments: readonly Segment[]): Work<JsonNode[]> {
    const costMax = text.meter.total + this.#costLeft + COST_ALLOWED_PER_PATH
    const nodes = yield* new Selection(text, costMax, this.#patterns).from(text.root, segments)
    this.#costLeft = costMax - text.meter.total
    return nodes
  }
}

/** A negative index counts from the end. An index outside the array becomes 0 or the length. */
export function placeOf(index: number, length: number): number {
  return index < 0 ? Math.max(0, length + index) : Math.min(index, length)
}

class Selection {
  readonly #text: JsonText
  readonly #costMax: number
  readonly #patterns: Patterns
  /** The match of each term that begins at the root, which is the same for every tested value. */
  #ofRoot: Map<Term, JsonNode | undefined> | null = null

  constructor(text: JsonText, costMax: number, patterns: Patterns) {
    this.#text = text
    this.#costMax = costMax
    this.#patterns = patterns
  }

  *from(start: JsonNode, segments: readonly Segment[]): Work<JsonNode[]> {
    let nodes = [start]
    for (let i = 0; i < segments.length && nodes.length > 0; i++) {
      const descends = segments[i]!.kind === 'descent'
      const selector = segments[descends ? ++i : i] as Selector
      const found: JsonNode[] = []
      for (const node of nodes) {
        yield* descends ? this.#descend(node, selector, found) : this.#apply(node, selector, found)
        if (this.#visit()) yield this.#text.meter.take()
      }
      nodes = found
    }
    return nodes
  }

  /** Counts one visit. True if the caller should yield. */
  #visit(): boolean {
    const {meter} = this.#text
    if (meter.total > this.#costMax)
      throw new JsonLimitError('ERR the JSON path takes too long: use fewer paths, descents (..) or tests')
    return meter.spend(VISIT_COST)
  }

  *#descend(node: JsonNode, selector: Selector, found: JsonNode[]): Work {
    const text = this.#text
    yield* this.#apply(node, selector, found)
    for (let child = text.firstChild(node); child !== null; child = text.sibling(child)) {
      if (text.hasChildren(child)) yield* this.#descend(child, selector, found)
      if (this.#visit()) yield text.meter.take()
    }
  }

  #apply(node: JsonNode, selector: Selector, found: JsonNode[]): Work {
    switch (selector.kind) {
      case 'names':
        return this.#members(node, selector.names, found)
      case 'indexes':
        return this.#elements(node, selector.indexes, found)
      case 'slice':
        return this.#slice(node, selector, found)
      case 'children':
        return this.#children(node, null, found)
      case 'filter':
        return this.#children(node, selector.test, found)
    }
  }

  *#members(node: JsonNode, names: readonly Buffer[], found: JsonNode[]): Work {
    const text = this.#text
    if (node.kind !== 'object') return
    for (const name of names) {
      let member = text.firstChild(node)
      for (; ; member = text.sibling(member)) {
        if (this.#visit()) yield text.meter.take()
        if (member === null || text.startsWith(member.entry, name)) break
      }
      add(found, member)
    }
  }

  *#elements(node: JsonNode, indexes: readonly number[], found: JsonNode[]): Work {
    const text = this.#text
    if (node.kind !== 'array') return
    for (const index of indexes) {
      add(found, text.child(node, index < 0 ? placeOf(index, text.childCount(node)) : index))
      if (this.#visit()) yield text.meter.take()
    }
  }

  *#slice(node: JsonNode, {from, to, step}: Extract<Segment, {kind: 'slice'}>, found: JsonNode[]): Work {
    const text = this.#text
    if (node.kind !== 'array') return
    const length = text.childCount(node)
    let element: JsonNode | null = null
    for (let place = placeOf(from, length); place < placeOf(to, length); place += step) {
      element = element === null ? text.child(node, place) : text.sibling(element, step)
      add(found, element)
      if (this.#visit()) yield text.meter.take()
    }
  }

  *#children(node: JsonNode, test: Test | null, found: JsonNode[]): Work {
    const text = this.#text
    for (let child = text.firstChild(node); child !== null; child = text.sibling(child)) {
      if (test === null || (yield* this.#passes(child, test))) add(found, child)
      if (this.#visit()) yield text.meter.take()
    }
  }

  *#passes(node: JsonNode, test: Test): Work<boolean> {
    if (this.#visit()) yield this.#text.meter.take()
    if (test.kind === 'not') return !(yield* this.#passes(node, test.test))
    if (test.kind === 'exists')
      return test.term.kind === 'constant' || (yield* this.#nodeOf(node, test.term)) !== undefined
    if (test.kind === 'compare')
      return yield* this.#compare(
        yield* this.#operand(node, test.left),
        test.operator,
        yield* this.#operand(node, test.right),
      )
    const isAny = test.kind === 'any'
    for (const one of test.tests) if ((yield* this.#passes(node, one)) === isAny) return isAny
    return !isAny
  }

  *#nodeOf(current: JsonNode, term: Exclude<Term, {kind: 'constant'}>): Work<JsonNode | undefined> {
    const known = term.kind === '$' ? (this.#ofRoot ??= new Map<Term, JsonNode | undefined>()) : null
    if (known?.has(term)) return known.get(term)
    const nodes = yield* this.from(known ? this.#text.root : current, term.segments)
    const node = nodes.length === 1 ? nodes[0] : undefined
    known?.set(term, node)
    return node
  }

  *#operand(current: JsonNode, term: Term): Work<Operand> {
    if (term.kind === 'constant') return term.value
    const node = yield* this.#nodeOf(current, term)
    if (node?.kind === 'string') return yield* stringAt(this.#text, node)
    if (node?.kind === 'number') return numberAt(this.#text, node)
    if (node?.kind === 'boolean') return isTrue(this.#text, node)
    return node?.kind === 'null' ? null : node
  }

  *#compare(left: Operand, operator: Operator, right: Operand): Work<boolean> {
    const text = this.#text
    if (operator === '=~')
      return Buffer.isBuffer(left) && Buffer.isBuffer(right) && this.#patterns.matches(right, left, text.meter)
    const order = orderOf(left, right)
    if (operator === '<') return order < 0
    if (operator === '<=') return order <= 0
    if (operator === '>') return order > 0
    if (operator === '>=') return order >= 0
    const isEqual = isContainer(left) && isContainer(right) ? yield* areEqual(text, left, text, right) : order === 0
    return isEqual === (operator === '==')
  }
}

function add(found: JsonNode[], node: JsonNode | null): void {
  if (node !== null && found.push(node) > JSON_MATCHES_MAX)
    throw new JsonLimitError(`ERR the JSON path matches more than ${JSON_MATCHES_MAX} values: use a narrower one`)
}

function isContainer(operand: Operand): operand is JsonNode {
  return typeof operand === 'object' && operand !== null && !Buffer.isBuffer(operand)
}

function isNumber(operand: Operand): operand is number | bigint {
  return typeof operand === 'number' || typeof operand === 'bigint'
}

/** NaN unless both are scalars of one kind. */
function orderOf(left: Operand, right: Operand): number {
  if (isNumber(left) && isNumber(right)) return left < right ? -1 : left > right ? 1 : 0
  if (Buffer.isBuffer(left) && Buffer.isBuffer(right)) return left.compare(right)
  if (typeof left === 'boolean' && typeof right === 'boolean') return Number(left) - Number(right)
  return left === null && right === null ? 0 : Number.NaN
}
