/** Describes a parsed query as a tree, for FT.EXPLAIN and FT.PROFILE. */
import {SearchError} from '../arguments.ts'
import {TERM_HEAD_BYTES, fieldOfTerm, missingTerm} from '../document/analyse.ts'
import {numberText} from '../value.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Bound, ParsedQuery, Query, TermQuery, VectorClause} from './query.ts'

export interface PlanNode {
  readonly type: string
  /** The line of a leaf, or what comes before the `{` of a node with children. */
  readonly text: string
  readonly attributes?: string
  /** Null for a line that only spells out its parent. */
  readonly query: Query | null
  readonly children: readonly PlanNode[]
}

const NODES_MAX = 10_000

/** Throws a SearchError. */
export function planOf({filter, knn}: ParsedQuery, schema: Schema): PlanNode {
  const inner = new Planner(schema).nodeOf(filter)
  if (knn === null) return inner
  const attributes = `K=${knn.k} nearest vectors ${vectorText(knn)}`
  return filter.kind === 'all'
    ? {type: 'VECTOR', text: `VECTOR {${attributes}}`, query: null, children: []}
    : {type: 'VECTOR', text: 'VECTOR ', attributes, query: null, children: [inner]}
}

export function linesOf({text, attributes, children}: PlanNode, indent = '', lines: string[] = []): string[] {
  const after = attributes ? ` => {${attributes}}` : ''
  lines.push(indent + text + (children.length === 0 ? after : '{'))
  for (const child of children) linesOf(child, `${indent}  `, lines)
  if (children.length > 0) lines.push(`${indent}}${after}`)
  return lines
}

class Planner {
  readonly #schema: Schema
  #count = 0

  constructor(schema: Schema) {
    this.#schema = schema
  }

  #node(type: string, text: string, query: Query | null, children: readonly PlanNode[] = []): PlanNode {
    if (++this.#count > NODES_MAX) throw new SearchError(`A plan may have at most ${NODES_MAX} parts`)
    return {type, text, query, children}
  }

  nodeOf(query: Query): PlanNode {
    const parts = 'children' in query ? query.children : 'child' in query ? [query.child] : []
    const children = parts.map((part) => this.nodeOf(part))
    const node = (type: string, text: string): PlanNode => this.#node(type, text, query, children)
    switch (query.kind) {
      case 'all':
        return node('WILDCARD', '<WILDCARD>')
      case 'none':
        return node('EMPTY', '<empty>')
      case 'terms':
        return this.#termsNode(query)
      case 'pattern':
        return node('UNION', this.#scopeText(query.fields) + query.pattern.text)
      case 'and': {
        const {slop, isInOrder} = query
        if (slop === Infinity && !isInOrder) return node('INTERSECT', 'INTERSECT ')
        if (slop === 0 && isInOrder) return node('INTERSECT', 'EXACT ')
        const attributes = ` $slop: ${slop === Infinity ? -1 : slop}; $inorder: ${isInOrder}; `
        return {...node('INTERSECT', 'INTERSECT '), attributes}
      }
      case 'or':
        return node('UNION', 'UNION ')
      case 'not':
      case 'optional':
        return node(query.kind.toUpperCase(), query.kind.toUpperCase())
      case 'weight':
        return {...children[0]!, attributes: `${children[0]!.attributes ?? ' '}$weight: ${numberText(query.weight)}; `}
      case 'range': {
        const {low, high, field} = query
        const below = ({isOpen}: Bound): string => (isOpen ? '<' : '<=')
        const range = `${fixed(low.value)} ${below(low)} @${field.name} ${below(high)} ${fixed(high.value)}`
        return node('NUMERIC', `NUMERIC {${range}}`)
      }
      case 'circle': {
        const {field, centre, metres} = query
        const point = `${fixed(centre.longitude)},${fixed(centre.latitude)}`
        return node('GEO', `GEO ${field.name}:{${point} --> ${fixed(metres)} m}`)
      }
      case 'near':
        return node('VECTOR', `VECTOR {Vectors within ${numberText(query.radius)} ${vectorText(query)}}`)
      case 'keys':
        return node('ID-LIST', `IDS {${query.keys.size} keys}`)
    }
  }

  #termsNode(query: TermQuery): PlanNode {
    const terms = query.forms.flat()
    const fields = [...new Set(terms.map(fieldOfTerm))].map((number) => this.#schema.fields[number]!)
    const words = [...new Set(terms.map((term) => term.slice(TERM_HEAD_BYTES)))]
    const [field] = fields
    if (field === undefined) return this.#node('EMPTY', '<empty>', query)
    if (terms[0] === missingTerm(field.number)) return this.#node('MISSING', `ISMISSING{${field.name}}`, query)
    const scope = query.isText ? this.#scopeText(fields) : ''
    if (query.isText && words.length === 1) return this.#node('TEXT', scope + words[0]!, query)
    const lines = words.map((word, i) =>
      this.#node('', scope + word + (query.isText && i > 0 ? '(expanded)' : ''), null),
    )
    return query.isText
      ? this.#node('TEXT', `${scope}UNION `, query, lines)
      : this.#node('TAG', `TAG:@${field.name} `, query, lines)
  }

  /** Empty for all text fields. */
  #scopeText(fields: readonly Field[]): string {
    const all = this.#schema.fields.filter(({type, flags}) => type === 'TEXT' && !flags.has('NOINDEX'))
    const isAll = fields.length === all.length && fields.every(({type}) => type === 'TEXT')
    return isAll ? '' : `@${fields.map(({name}) => name).join('|')}:`
  }
}

function fixed(value: number): string {
  return Number.isFinite(value) ? value.toFixed(6) : numberText(value)
}

function vectorText({field, alias}: VectorClause): string {
  return `in field @${field.name}${alias ? `, yields distance as \`${alias}\`` : ''}`
}
