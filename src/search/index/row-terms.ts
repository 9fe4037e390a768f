/**
 * Writes the words and tags of one document into a segment's postings. It first collects each term's positions, because
 * a term has one entry for a row.
 *
 * Hot path: `npm run bench -- search`.
 */
import {SCANNED_BYTES, type Meter, type Work} from '../../json/meter.ts'
import {foldTag, missingTerm, termOf} from '../document/analyse.ts'
import {languageOf, type FieldValues} from '../document/extract.ts'
import {WordReader} from '../text/word-reader.ts'
import {STEMMED_BYTES_MIN, STEM_MARK, trimBlanks, wordAt} from '../text/words.ts'
import {NOT_FOUND} from './name-table.ts'
import {WordCache} from './word-cache.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Language} from '../text/languages.ts'
import type {Postings} from './postings.ts'

/** The values of one JSON field are this many words apart, so that no phrase spans two of them. */
const VALUE_GAP = 100
const TAG_COST = 0.7
const ENTRY_COST = 0.1
const FIELD_BITS = 16
/** The offsets of a term's integers in `#terms`, and of a position's in `#positions`. */
const [ID, COUNT, FIRST, LAST, TERM_WORDS] = [0, 1, 2, 3, 4]
const NEXT = 1

let cache: WordCache | undefined

export class RowTerms {
  /** `length` counts all words, and `topFrequency` the most frequent term. Words count with their field's weight. */
  length = 0
  topFrequency = 1
  readonly #postings: Postings
  readonly #schema: Schema
  readonly #meter: Meter
  readonly #terms: number[] = []
  /** A linked list for each term. */
  readonly #positions: number[] = []
  #position = 0

  constructor(postings: Postings, schema: Schema, meter: Meter) {
    this.#postings = postings
    this.#schema = schema
    this.#meter = meter
  }

  *write(row: number, all: FieldValues): Work {
    const meter = this.#meter
    const {fields} = this.#schema
    const language = languageOf(this.#schema, all[fields.length]?.[0])
    for (const field of fields) {
      const {number, type, flags} = field
      const values = all[number]
      if (!values && flags.has('INDEXMISSING')) this.#addTag(missingTerm(number))
      if (!values || (type !== 'TEXT' && type !== 'TAG') || flags.has('NOINDEX')) continue
      for (const text of values) {
        if (meter.spend(TAG_COST)) yield meter.take()
        if (type === 'TAG') {
          yield* this.#addTags(field, text)
          continue
        }
        if (text === '' && flags.has('INDEXEMPTY')) this.#addWord(field, this.#postings.intern(termOf(number, '')))
        for (const reader = new WordReader(text, language); this.#addWords(field, text, language, reader);)
          yield meter.take()
        if (values.length > 1) this.#position += VALUE_GAP - 1
      }
    }
    for (let at = 0; (at = this.#writeEntries(row, at)) < this.#terms.length;) yield meter.take()
  }

  /** Returns true if it is time to yield, and false at the end of the text. */
  #addWords(field: Field, text: string, language: Language, reader: WordReader): boolean {
    const words = (cache ??= new WordCache())
    const reading = (language.number << FIELD_BITS) | field.number
    while (reader.next()) {
      const {from, to} = reader
      if (to > from) {
        if (!words.find(this.#postings.serial, reading, text, from, to))
          this.#learn(words, field, language, wordAt(text, from, to))
        if (words.term !== NOT_FOUND) {
          this.#position++
          this.length += field.weight
          this.#addWord(field, words.term)
          if (words.stem !== NOT_FOUND) this.#addWord(field, words.stem)
        }
      }
      if (this.#meter.spend(to > from ? language.wordCost : 1 / SCANNED_BYTES)) return true
    }
    return false
  }

  #learn(words: WordCache, {number, flags}: Field, language: Language, word: string): void {
    if (this.#schema.stopWords.has(word)) return words.learn(NOT_FOUND, NOT_FOUND)
    const stem = word.length >= STEMMED_BYTES_MIN && !flags.has('NOSTEM') ? language.stemOf(word) : word
    const term = this.#postings.intern(termOf(number, word))
    words.learn(term, stem === word ? NOT_FOUND : this.#postings.intern(termOf(number, STEM_MARK + stem)))
  }

  /** Where the term is in `#terms`. It is added if it is new in this row. */
  #placeOf(id: number): number {
    const terms = this.#terms
    const place = this.#postings.markOf(id)
    // A mark that an earlier row has left points past the end, or at another term.
    if (place < terms.length && terms[place + ID] === id) return place
    this.#postings.setMark(id, terms.length)
    return terms.push(id, 0, 0, 0) - TERM_WORDS
  }

  #addWord({weight}: Field, id: number): void {
    const terms = this.#terms
    const place = this.#placeOf(id)
    const at = this.#positions.push(this.#position, 0) - 2
    const count = ++terms[place + COUNT]!
    if (count === 1) terms[place + FIRST] = at
    else this.#positions[terms[place + LAST]! + NEXT] = at
    terms[place + LAST] = at
    if (count * weight > this.topFrequency) this.topFrequency = count * weight
  }

  /** A tag has no positions. */
  #addTag(term: string): void {
    this.#placeOf(this.#postings.intern(term))
  }

  *#addTags(field: Field, text: string): Work {
    const {number, separator, flags} = field
    for (let from = 0, to; from <= text.length; from = to + 1) {
      to = separator === '' ? -1 : text.indexOf(separator, from)
      if (to < 0) to = text.length
      const tag = separator === '' ? text : trimBlanks(text.slice(from, to))
      if (tag !== '' || flags.has('INDEXEMPTY')) this.#addTag(termOf(number, foldTag(field, tag)))
      if (this.#meter.spend(TAG_COST)) yield this.#meter.take()
    }
  }

  /** Writes the entries of the terms from this place on, until it is time to yield. Returns the next place. */
  #writeEntries(row: number, from: number): number {
    const terms = this.#terms
    const positions = this.#positions
    const postings = this.#postings
    for (let place = from; place < terms.length; place += TERM_WORDS) {
      const count = terms[place + COUNT]!
      postings.addRow(terms[place + ID]!, row, count)
      for (let i = 0, at = terms[place + FIRST]!, before = 0; i < count; i++, at = positions[at + NEXT]!) {
        postings.addPosition(positions[at]! - before)
        before = positions[at]!
      }
      if (this.#meter.spend(ENTRY_COST + count / 100)) return place + TERM_WORDS
    }
    return terms.length
  }
}
