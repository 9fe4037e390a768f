/** HIGHLIGHT and SUMMARIZE: their options, and which words of a returned text match the query. */
import {SearchError, excerpt, type Arguments} from '../arguments.ts'
import {termOf} from '../document/analyse.ts'
import {clausesOf, type PatternQuery, type Query} from '../query/query.ts'
import {writeMarked, type MarkedText, type Summary, type Tags} from '../text/marked-text.ts'
import {WordReader} from '../text/word-reader.ts'
import {STEMMED_BYTES_MIN, STEM_MARK, wordAt} from '../text/words.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Language} from '../text/languages.ts'

const NO_TAGS: Tags = ['', '']
const FRAGMENT_WORDS_MAX = 10_000

export class Marking {
  static readonly OPTIONS = ['HIGHLIGHT', 'SUMMARIZE']
  readonly #schema: Schema
  readonly #meter: Meter
  readonly #tags = new Map<Field, Tags>()
  readonly #summaries = new Map<Field, Summary>()
  readonly #terms = new Set<string>()
  readonly #patterns: PatternQuery[] = []

  constructor(schema: Schema, meter: Meter) {
    this.#schema = schema
    this.#meter = meter
  }

  /** The next argument is one of the `OPTIONS`. */
  takeOption(args: Arguments): void {
    const isHighlight = Marking.OPTIONS.find((option) => args.take(option)) === 'HIGHLIGHT'
    let fields = this.#schema.fields
    let tags: Tags = ['<b>', '</b>']
    const summary = {fragmentCount: 3, fragmentWords: 20, separator: '... '}
    for (;;) {
      if (args.take('FIELDS')) fields = args.list().map((name) => this.#fieldNamed(name))
      else if (isHighlight && args.take('TAGS')) tags = [args.text(), args.text()]
      else if (isHighlight) break
      else if (args.take('FRAGS')) summary.fragmentCount = args.integer(1)
      else if (args.take('LEN')) summary.fragmentWords = args.integer(1, FRAGMENT_WORDS_MAX)
      else if (args.take('SEPARATOR')) summary.separator = args.text()
      else break
    }
    for (const field of fields.filter(({type}) => type === 'TEXT')) {
      if (isHighlight) this.#tags.set(field, tags)
      else this.#summaries.set(field, summary)
    }
  }

  #fieldNamed(name: string): Field {
    const field = this.#schema.byName.get(name)
    if (field === undefined) throw new SearchError(`No such property \`${excerpt(name)}\``)
    return field
  }

  /** Call it after the last option. */
  follow(query: Query): void {
    for (const clause of clausesOf(query)) {
      if ('pattern' in clause) this.#patterns.push(clause)
      else for (const term of clause) this.#terms.add(term)
    }
  }

  covers(field: Field): boolean {
    return this.#tags.has(field) || this.#summaries.has(field)
  }

  *mark(text: string, field: Field, language: Language): Work<string> {
    const meter = this.#meter
    const marked: MarkedText = {text, starts: [], ends: [], matches: new Map()}
    const patterns = this.#patterns.filter(({fields}) => fields.includes(field))
    for (const reader = new WordReader(text, language); reader.next();) {
      if (meter.spend(language.wordCost)) yield meter.take()
      if (reader.from === reader.to) continue
      const word = wordAt(text, reader.from, reader.to)
      let isMatch = this.#hasTerm(word, field, language)
      for (const {pattern} of patterns) {
        isMatch ||= word.startsWith(pattern.prefix) && pattern.matches(word)
        if (meter.spend(0.05 + pattern.byteCost * word.length)) yield meter.take()
      }
      if (isMatch && !this.#schema.stopWords.has(word)) marked.matches.set(marked.starts.length, word)
      marked.starts.push(reader.from)
      marked.ends.push(reader.to)
    }
    return yield* writeMarked(marked, this.#tags.get(field) ?? NO_TAGS, this.#summaries.get(field) ?? null, meter)
  }

  #hasTerm(word: string, {number, flags}: Field, {stemOf}: Language): boolean {
    if (this.#terms.has(termOf(number, word))) return true
    const stems = word.length >= STEMMED_BYTES_MIN && !flags.has('NOSTEM')
    return stems && this.#terms.has(termOf(number, STEM_MARK + stemOf(word)))
  }
}
