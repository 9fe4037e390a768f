/** Copies the indexed values out of a document, so that they can be analysed in steps while the key changes. */
import {hash} from 'node:crypto'
import {SEARCH_DOCUMENT_BYTES_MAX} from '../../constants.ts'
import {SCANNED_BYTES, type Meter} from '../../json/meter.ts'
import {JsonText, type Kind} from '../../json/text/json-text.ts'
import {JsonError} from '../../json/tokens.ts'
import {SearchError} from '../arguments.ts'
import {identityOf, type Value} from '../value.ts'
import {nodesAt, stringOfNode, type Content, type HashContent} from './content.ts'
import type {Field, FieldType, Schema} from '../schema/schema.ts'

/** For each field its values as text, or null if the document lacks it. A vector of a JSON document is JSON text. */
export type FieldValues = readonly (readonly string[] | null)[]

/** Why a document is left out of the index. */
export class Failure {
  readonly field: number
  readonly message: string

  constructor({number}: Field, message: string) {
    this.field = number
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
const VALUE_BYTES_MIN = 128
const TOO_LARGE = `The indexed values of a document may have at most ${SEARCH_DOCUMENT_BYTES_MAX / 2 ** 20} MB`
const DIGEST_DIGITS = 13

export function extractValues({fields}: Schema, content: Content): FieldValues | Failure {
  const all: (string[] | null)[] = []
  let room = SEARCH_DOCUMENT_BYTES_MAX
  const fits = (bytes: number): boolean => (room -= Math.max(bytes, VALUE_BYTES_MIN)) >= 0
  for (const field of fields) {
    try {
      const values = content instanceof JsonText ? jsonValues(field, content, fits) : hashValues(field, content, fits)
      if (values instanceof Failure) return values
      all.push(values)
    } catch (error) {
      if (!(error instanceof JsonError || error instanceof SearchError)) throw error
      return new Failure(field, error.message)
    }
  }
  return all
}

type Fits = (bytes: number) => boolean

function hashValues(field: Field, content: HashContent, fits: Fits): string[] | null | Failure {
  const value = content.field(field.identifier)
  return value === null ? null : fits(value.length) ? [value] : new Failure(field, TOO_LARGE)
}

function jsonValues(field: Field, text: JsonText, fits: Fits): string[] | null | Failure {
  const matches = nodesAt(text, field.path!)
  const values: string[] = []
  for (const match of matches) {
    for (const node of match.kind === 'array' && field.vector === null ? text.children(match) : [match]) {
      if (!fits(text.distance(node.start, node.end))) return new Failure(field, TOO_LARGE)
      if (node.kind === 'null') continue
      if (!KINDS_OF[field.type].includes(node.kind))
        return new Failure(field, `Invalid JSON type: a ${field.type} field takes no ${node.kind}`)
      values.push(node.kind === 'string' ? stringOfNode(text, node) : text.latin1(node.start, node.end))
    }
  }
  return matches.length === 0 ? null : values
}

/** 52 bits that change when any indexed value does. */
export function digestOfValues(values: FieldValues, meter: Meter): number {
  const text = identityOf(values as Value)
  meter.spend(2 + text.length / SCANNED_BYTES)
  return Number.parseInt(hash('sha1', Buffer.from(text, 'latin1')).slice(0, DIGEST_DIGITS), 16)
}
