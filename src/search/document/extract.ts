/** Copies the indexed values out of a document, so that they can be analysed in steps while the key changes. */
import {SEARCH_DOCUMENT_BYTES_MAX} from '../../constants.ts'
import {COPIED_BYTES, finishWithin, type Meter, type Work} from '../../json/meter.ts'
import {PathFinder} from '../../json/path/select.ts'
import {JsonText, type Kind} from '../../json/text/json-text.ts'
import {JsonError} from '../../json/tokens.ts'
import {SearchError} from '../arguments.ts'
import {loadValue, stringOfNode, type Content, type HashContent} from './content.ts'
import {languageNamed, type Language} from '../text/languages.ts'
import type {Value} from '../value.ts'
import type {Field, FieldType, Schema} from '../schema/schema.ts'

/**
 * For each field its values as text, or null if the document lacks it. A vector of a JSON document is JSON text. With
 * LANGUAGE_FIELD, one more entry has the name of the document's language.
 */
export type FieldValues = readonly (readonly string[] | null)[]

/** Why a document is left out of the index. */
export class Failure {
  readonly field: number
  readonly message: string
  /** True if the document is valid, so that a result without it would be wrong. */
  readonly isOfKv: boolean

  constructor({number}: Field, message: string, isOfKv = false) {
    this.field = number
    this.isOfKv = isOfKv
    // A slice of a string would keep the whole value alive.
    this.message = Buffer.from(message, 'latin1').toString('latin1')
  }
}

const KINDS_OF: Record<FieldType, readonly Kind[]> = {
  TEXT: ['string'],
  TAG: ['string', 'boolean'],
  NUMERIC: ['number'],
  GEO: ['string'],
  VECTOR: ['array'],
}
/** Each value counts as at least this many bytes, which limits the number of values. */
const VALUE_BYTES_MIN = 8
const TOO_LARGE = `The indexed values of a document may have at most ${SEARCH_DOCUMENT_BYTES_MAX / 2 ** 20} MB`
/** A JSON document that takes longer than this is copied, so that the work can yield. */
const IN_PLACE_COST_MAX = 5000
const VALUE_COST = 0.2

/** Null if the index's FILTER leaves the document out. */
export function* extractValues(
  schema: Schema,
  key: string,
  content: Content,
  meter: Meter,
): Work<FieldValues | Failure | null> {
  let language = null
  try {
    if (schema.filter?.accepts(key, (locator) => loadValue(content, locator), meter) === false) return null
    if (schema.languageField) language = languageOf(schema, loadValue(content, schema.languageField))
  } catch (error) {
    return failureOf(schema.fields[0]!, error)
  }
  const values = content instanceof JsonText ? yield* documentValues(schema, content) : hashValues(schema, content)
  return language === null || values instanceof Failure ? values : [...values, [language.name]]
}

/** `named`: the document's value of LANGUAGE_FIELD. As in Redis, an unknown language counts as the index's. */
export function languageOf({language}: Schema, named: Value = null): Language {
  return (typeof named === 'string' ? languageNamed(named) : undefined) ?? language
}

function* documentValues(schema: Schema, content: JsonText): Work<FieldValues | Failure> {
  const {meter} = content
  const values = finishWithin(jsonValues(schema, content), meter, IN_PLACE_COST_MAX)
  if (values !== null) return values
  meter.spend(content.distance(0, content.root.end) / COPIED_BYTES)
  return yield* jsonValues(schema, content.detached())
}

function failureOf(field: Field, error: unknown): Failure {
  if (!(error instanceof JsonError || error instanceof SearchError)) throw error
  return new Failure(field, error.message, true)
}

function hashValues({fields}: Schema, content: HashContent): FieldValues | Failure {
  const all: (string[] | null)[] = []
  let room = SEARCH_DOCUMENT_BYTES_MAX
  for (const field of fields) {
    try {
      const value = content.field(field.identifier)
      if ((room -= value?.length ?? 0) < 0) return new Failure(field, TOO_LARGE, true)
      all.push(value === null ? null : [value])
    } catch (error) {
      return failureOf(field, error)
    }
  }
  return all
}

function* jsonValues({fields}: Schema, text: JsonText): Work<FieldValues | Failure> {
  const {meter} = text
  const all: (string[] | null)[] = []
  const finder = new PathFinder()
  let room = SEARCH_DOCUMENT_BYTES_MAX
  for (const field of fields) {
    const values: string[] = []
    try {
      finder.allow(text.distance(0, text.root.end))
      const matches = yield* finder.select(text, field.path!.segments)
      for (const match of matches) {
        for (const node of match.kind === 'array' && field.vector === null ? text.children(match) : [match]) {
          const bytes = text.distance(node.start, node.end)
          if ((room -= Math.max(bytes, VALUE_BYTES_MIN)) < 0) return new Failure(field, TOO_LARGE, true)
          if (meter.spend(VALUE_COST + bytes / COPIED_BYTES)) yield meter.take()
          if (node.kind === 'null') continue
          if (!KINDS_OF[field.type].includes(node.kind))
            return new Failure(field, `Invalid JSON type: a ${field.type} field takes no ${node.kind}`)
          values.push(node.kind === 'string' ? stringOfNode(text, node) : text.latin1(node.start, node.end))
        }
      }
      all.push(matches.length === 0 ? null : values)
    } catch (error) {
      return failureOf(field, error)
    }
  }
  return all
}
