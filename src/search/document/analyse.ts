/** Turns the indexed values of a document into numbers and vectors, and defines the terms of its words and tags. */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {excerpt} from '../arguments.ts'
import {foldCase} from '../text/words.ts'
import {parseDouble, parsePoint} from '../value.ts'
import {packVector, vectorProblem, isFiniteVector} from '../vector/elements.ts'
import {Failure, type FieldValues} from './extract.ts'
import type {Field, Schema} from '../schema/schema.ts'

/** A term is the two bytes of its field's number, and then a word or tag. */
export const TERM_HEAD_BYTES = 2
const MISSING = 0x8000
const VALUE_COST = 0.7
const VECTORS_MAX = 1_000
const TOO_MANY_VECTORS = `A field may have at most ${VECTORS_MAX} vectors`

export function termOf(field: number, word: string): string {
  return String.fromCharCode(field >> 8, field & 0xff) + word
}

export function fieldOfTerm(term: string): number {
  return ((term.charCodeAt(0) << 8) | term.charCodeAt(1)) & ~MISSING
}

/** The term of the documents that lack the field. */
export function missingTerm(field: number): string {
  return termOf(field | MISSING, '')
}

export function foldTag({flags}: Field, tag: string): string {
  return flags.has('CASESENSITIVE') ? tag : foldCase(tag)
}

export class Analysis {
  /** By field: its numbers, or the longitude and latitude of each point. */
  readonly numbers: (number[] | undefined)[] = []
  /** By field: the bytes of its vectors. */
  readonly vectors: (string[] | undefined)[] = []
  /** By field: the text by which it sorts. */
  readonly sortTexts: (string | undefined)[] = []
  readonly #schema: Schema
  readonly #meter: Meter

  constructor(schema: Schema, meter: Meter) {
    this.#schema = schema
    this.#meter = meter
  }

  /** Returns null if all values are valid. */
  *run(all: FieldValues): Work<Failure | null> {
    for (const field of this.#schema.fields) {
      const {number, type, flags} = field
      for (const value of all[number] ?? []) {
        if (this.#meter.spend(VALUE_COST + value.length / SCANNED_BYTES)) yield this.#meter.take()
        if (type === 'TEXT' || type === 'TAG') {
          if (flags.has('SORTABLE')) this.sortTexts[number] ??= flags.has('UNF') ? value : foldCase(value)
          continue
        }
        const problem = type === 'VECTOR' ? this.#addVector(field, value) : this.#addNumbers(field, value)
        if (problem !== null) return typeof problem === 'string' ? new Failure(field, problem) : problem
      }
    }
    return null
  }

  #addNumbers({number, type}: Field, text: string): string | null {
    const numbers = (this.numbers[number] ??= [])
    if (type === 'GEO') {
      const point = parsePoint(text)
      if (point === null) return `Invalid geo string: '${excerpt(text)}'`
      numbers.push(point.longitude, point.latitude)
    } else numbers.push(parseDouble(text))
    return Number.isNaN(numbers.at(-1)) ? `Invalid numeric value: '${excerpt(text)}'` : null
  }

  #addVector(field: Field, text: string): Failure | string | null {
    const {number, path, vector} = field
    const bytes = path === null ? text : packVector(vector!, text)
    this.#meter.spend(vector!.dimensions * (path === null ? 0.04 : 0.15))
    if (bytes === null) return `Invalid vector: expected an array of ${vector!.dimensions} ${vector!.type} numbers`
    if ((this.vectors[number] ??= []).push(bytes) > VECTORS_MAX) return new Failure(field, TOO_MANY_VECTORS, true)
    const problem = vectorProblem(vector!, bytes)
    return problem && new Failure(field, `Could not add vector: ${problem}`, isFiniteVector(vector!, bytes))
  }
}
