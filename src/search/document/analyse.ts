/** Turns the indexed values of a document into terms, numbers and vectors. */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {excerpt} from '../arguments.ts'
import {STEMMED_BYTES_MIN, STEM_MARK, foldCase, trimBlanks, wordAt} from '../text/words.ts'
import {parseDouble, parsePoint} from '../value.ts'
import {packVector, vectorProblem} from '../vector/elements.ts'
import {Failure, languageOf, type FieldValues} from './extract.ts'
import {WordReader} from '../text/word-reader.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Language} from '../text/languages.ts'

/** A term is the two bytes of its field's number, and then a word or tag. */
export const TERM_HEAD_BYTES = 2
const MISSING = 0x8000
/** The values of one JSON field are this many words apart, so that no phrase spans two of them. */
const VALUE_GAP = 100
const WORD_COST = 0.7
const NO_POSITIONS: number[] = []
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
  /** The positions of each term. A tag has none. */
  readonly terms = new Map<string, number[]>()
  /** By field: its numbers, or the longitude and latitude of each point. */
  readonly numbers: (number[] | undefined)[] = []
  /** By field: the bytes of its vectors. */
  readonly vectors: (string[] | undefined)[] = []
  /** By field: the text by which it sorts. */
  readonly sortTexts: (string | undefined)[] = []
  /** `length` counts all words, and `topFrequency` the most frequent term. Words count with their field's weight. */
  length = 0
  topFrequency = 1
  readonly #schema: Schema
  readonly #meter: Meter
  #position = 0

  constructor(schema: Schema, meter: Meter) {
    this.#schema = schema
    this.#meter = meter
  }

  /** Returns null if all values are valid. */
  *run(all: FieldValues): Work<Failure | null> {
    const language = languageOf(this.#schema, all[this.#schema.fields.length]?.[0])
    for (const field of this.#schema.fields) {
      const {number, type, flags} = field
      const values = all[number]
      if (!values && flags.has('INDEXMISSING')) this.terms.set(missingTerm(number), NO_POSITIONS)
      for (const value of values ?? []) {
        if (this.#meter.spend(WORD_COST + value.length / SCANNED_BYTES)) yield this.#meter.take()
        if (type === 'TEXT' || type === 'TAG') {
          if (flags.has('SORTABLE')) this.sortTexts[number] ??= flags.has('UNF') ? value : foldCase(value)
          if (!flags.has('NOINDEX'))
            yield* type === 'TEXT' ? this.#addText(field, value, language) : this.#addTags(field, value)
          if (type === 'TEXT' && values!.length > 1) this.#position += VALUE_GAP - 1
          continue
        }
        const problem = type === 'VECTOR' ? this.#addVector(field, value) : this.#addNumbers(field, value)
        if (problem !== null) return new Failure(field, problem, problem === TOO_MANY_VECTORS)
      }
    }
    return null
  }

  *#addText(field: Field, text: string, language: Language): Work {
    const meter = this.#meter
    const head = termOf(field.number, '')
    const stemHead = head + STEM_MARK
    const stems = !field.flags.has('NOSTEM')
    if (text === '' && field.flags.has('INDEXEMPTY')) this.#addTerm(field, head)
    for (const reader = new WordReader(text, language); reader.next();) {
      const {from, to} = reader
      if (meter.spend(to > from ? language.wordCost : 1 / SCANNED_BYTES)) yield meter.take()
      if (to === from) continue
      const word = wordAt(text, from, to)
      if (this.#schema.stopWords.has(word)) continue
      this.#position++
      this.length += field.weight
      this.#addTerm(field, head + word)
      const stem = stems && word.length >= STEMMED_BYTES_MIN ? language.stemOf(word) : word
      if (stem !== word) this.#addTerm(field, stemHead + stem)
    }
  }

  #addTerm({weight}: Field, term: string): void {
    const count = this.terms.get(term)?.push(this.#position) ?? 1
    if (count === 1) this.terms.set(term, [this.#position])
    this.topFrequency = Math.max(this.topFrequency, count * weight)
  }

  *#addTags(field: Field, text: string): Work {
    const {number, separator, flags} = field
    for (let from = 0, to; from <= text.length; from = to + 1) {
      to = separator === '' ? -1 : text.indexOf(separator, from)
      if (to < 0) to = text.length
      const tag = separator === '' ? text : trimBlanks(text.slice(from, to))
      if (tag !== '' || flags.has('INDEXEMPTY')) this.terms.set(termOf(number, foldTag(field, tag)), NO_POSITIONS)
      if (this.#meter.spend(WORD_COST)) yield this.#meter.take()
    }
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

  #addVector({number, path, vector}: Field, text: string): string | null {
    const bytes = path === null ? text : packVector(vector!, text)
    this.#meter.spend(vector!.dimensions * (path === null ? 0.04 : 0.15))
    if (bytes === null) return `Invalid vector: expected an array of ${vector!.dimensions} ${vector!.type} numbers`
    if ((this.vectors[number] ??= []).push(bytes) > VECTORS_MAX) return TOO_MANY_VECTORS
    const problem = vectorProblem(vector!, bytes)
    return problem && `Could not add vector: ${problem}`
  }
}
