/**
 * Parses Redis' query language. The dialects differ in what binds tighter:
 *
 *   1        a run of plain words, then `|`, then `@field:`, then a blank, then `-` and `~`
 *   2 to 4   `@field:`, `-` and `~`, then a blank, then `|`
 *
 * A stop word parses to null, and its operator is dropped too.
 */
import {Arguments, SearchError, excerpt, unsupported} from '../arguments.ts'
import {missingTerm, termOf} from '../document/analyse.ts'
import {affixPattern, fuzzyPattern, wildcardPattern, type WordPattern} from '../text/word-patterns.ts'
import {STEM_MARK, foldCase, withoutEscapes} from '../text/words.ts'
import {
  isSearchable,
  needsIndexEmpty,
  parseAttributes,
  parseBrackets,
  parseComparison,
  parseKnn,
  parseTags,
  takeVectorOption,
} from './field-clauses.ts'
import {ALL_DOCUMENTS, NO_DOCUMENT, type NearQuery, type ParsedQuery, type Proximity, type Query} from './query.ts'
import {Scanner} from './scanner.ts'
import {ENGLISH, type Language} from '../text/languages.ts'
import {wordsOf} from '../text/word-reader.ts'
import type {Field, Schema} from '../schema/schema.ts'
import type {Synonyms} from '../text/synonyms.ts'

export interface QueryOptions extends Proximity {
  readonly dialect: number
  readonly params: ReadonlyMap<string, string>
  readonly usesStems: boolean
  /** Null: the query uses none. */
  readonly synonyms: Synonyms | null
  readonly language: Language
  readonly keepsStopWords: boolean
  /** The text fields for words that name none. Null: all. */
  readonly inFields: readonly string[] | null
}

const LETTER = String.raw`(?:[\w\x80-\xff]|\\[^])`
const NUMBER = String.raw`(?:-\d+(?:\.\d+)?|\d+\.\d+)`
const SINGLE_QUOTED = String.raw`'((?:\\[^]|[^'\\])*)'`
const sticky = (source: string): RegExp => new RegExp(source, 'y')
/** Punctuation without a meaning separates words. */
const BLANK = String.raw`[\0- \x7f!#&+,./<>?^\x60]|=(?!>)|\\$|\$(?!\w)|@(?!${LETTER})`
const BLANKS_1 = sticky(`(?:${BLANK}|')+`)
const BLANKS_2 = sticky(`(?:${BLANK}|(?!${SINGLE_QUOTED})')+`)
const WORD = sticky(String.raw`(\*?)(${NUMBER}|\$?${LETTER}+)(\*?)`)
const PLAIN_WORD = sticky(String.raw`${LETTER}+(?!${LETTER}|\*)`)
const PATTERN = sticky(String.raw`%|\*${LETTER}|${LETTER}+\*`)
const FUZZY = sticky(String.raw`(%{1,3}) *(\$?${LETTER}+) *\1`)
const WILDCARD = sticky(`w${SINGLE_QUOTED}`)
const PHRASE = sticky(String.raw`"((?:\\[^]|[^"\\])*)"|${SINGLE_QUOTED}`)
const FIELD = sticky(`@(${LETTER}+)`)
const NEXT_FIELD = sticky(String.raw` *\| *@?(${LETTER}+)`)
const MISSING = new RegExp(String.raw`ismissing *\( *@(${LETTER}+) *\)`, 'iy')
const SIGN = /~|-(?!\d)/y
const WORDS_OF_PHRASE = new RegExp(`${LETTER}+`, 'g')
/** Limits the number of words times the fields that they search, so that parsing never takes long. */
const TERMS_MAX = 50_000
const SPLIT_BYTES_MAX = 32 * 1024

type Scope = readonly Field[]

/** Throws a SearchError. */
export function parseQuery(text: string, schema: Schema, options: QueryOptions): ParsedQuery {
  return new QueryParser(text, schema, options).parse()
}

class QueryParser {
  readonly #scanner: Scanner
  readonly #schema: Schema
  readonly #options: QueryOptions
  readonly #isOld: boolean
  readonly #ranges: NearQuery[] = []
  #termCount = 0
  #splitBytes = 0
  #unknownParam: string | null = null

  constructor(text: string, schema: Schema, options: QueryOptions) {
    this.#schema = schema
    this.#options = options
    this.#isOld = options.dialect === 1
    this.#scanner = new Scanner(text, this.#isOld ? BLANKS_1 : BLANKS_2, options.params)
  }

  parse(): ParsedQuery {
    const scanner = this.#scanner
    const {inFields} = this.#options
    const scope = this.#schema.fields.filter(
      (field) => isSearchable(field, 'TEXT') && (inFields?.includes(field.name) ?? true),
    )
    const filter = (scanner.ahead === '' ? null : this.#expression(scope)) ?? NO_DOCUMENT
    const knn = scanner.match(/=>\s*\[/y) && parseKnn(scanner, this.#schema)
    if (scanner.ahead !== '') throw scanner.error()
    if (this.#unknownParam !== null) scanner.resolve(this.#unknownParam)
    return {filter, knn, ranges: this.#ranges}
  }

  #expression(scope: Scope): Query | null {
    if (this.#isOld) return this.#sequence(() => this.#union(() => this.#run(scope)))
    return this.#union(() => this.#sequence(() => this.#operand(scope)))
  }

  #union(parsePart: () => Query | null): Query | null {
    const parts = [parsePart()]
    while (this.#scanner.take('|')) parts.push(parsePart())
    const children = parts.filter((part) => part !== null)
    return children.length > 1 ? {kind: 'or', children} : (children[0] ?? null)
  }

  #sequence(parsePart: () => Query | null, goesOn = (): boolean => true): Query | null {
    const parts = [parsePart()]
    while (!')|='.includes(this.#scanner.ahead) && goesOn()) parts.push(parsePart())
    return allOf(parts, this.#options)
  }

  /** In dialect 1, plain words that follow each other are one operand. */
  #run(scope: Scope): Query | null {
    const seesWord = (): boolean => this.#scanner.sees(PLAIN_WORD)
    return seesWord() ? this.#sequence(() => this.#operand(scope), seesWord) : this.#operand(scope)
  }

  #operand(scope: Scope): Query | null {
    const query = this.#scanner.nested(() => this.#bareOperand(scope))
    const attributes = parseAttributes(this.#scanner)
    return query && attributes.length > 0 ? withAttributes(query, new Arguments(attributes, 'an attribute')) : query
  }

  #bareOperand(scope: Scope): Query | null {
    const scanner = this.#scanner
    if (scanner.take('(')) {
      const inner = this.#expression(scope)
      scanner.expect(')')
      return inner
    }
    const sign = scanner.match(SIGN)
    if (sign) {
      const child = this.#isOld
        ? this.#sequence(
            () => this.#union(() => this.#run(scope)),
            () => !scanner.sees(SIGN),
          )
        : this.#operand(scope)
      return child && {kind: sign[0] === '-' ? 'not' : 'optional', child}
    }
    const field = scanner.match(FIELD)
    if (field) return this.#ofField(withoutEscapes(field[1]!), scope)
    const missing = scanner.match(MISSING)
    return missing ? this.#missing(withoutEscapes(missing[1]!)) : this.#text(scope)
  }

  #ofField(name: string, outer: Scope): Query | null {
    const scanner = this.#scanner
    const field = this.#schema.byName.get(name)
    const names = new Set([name])
    for (let more; (more = scanner.matchHere(NEXT_FIELD));) names.add(withoutEscapes(more[1]!))
    if (!scanner.matchHere(/\s*:/y)) return parseComparison(scanner, field)
    if (scanner.take('{')) return parseTags(scanner, field)
    if (scanner.take('[')) {
      const query = parseBrackets(scanner, field)
      if (query.kind === 'near') this.#ranges.push(query)
      return query
    }
    const scope = outer.filter((one) => names.has(one.name))
    if (this.#isOld) return this.#union(() => this.#run(scope))
    // As in Redis, the field also applies to the patterns that follow, though not to plain words.
    return this.#sequence(
      () => this.#operand(scope),
      () => scanner.sees(PATTERN),
    )
  }

  #missing(name: string): Query {
    const field = this.#schema.byName.get(name)
    if (!field?.flags.has('INDEXMISSING'))
      throw new SearchError(`'ismissing' requires field '${excerpt(name)}' to be defined with 'INDEXMISSING'`)
    return {kind: 'terms', isText: false, forms: [[missingTerm(field.number)]]}
  }

  #text(scope: Scope): Query | null {
    const scanner = this.#scanner
    const of = (pattern: WordPattern): Query => ({kind: 'pattern', isText: true, fields: scope, pattern})
    let found = this.#isOld ? null : scanner.match(WILDCARD)
    if (found)
      return of(
        withoutStems(wildcardPattern(foldCase(found[1]!.startsWith('$') ? scanner.resolve(found[1]!) : found[1]!))),
      )
    if ((found = scanner.match(FUZZY)))
      return of(fuzzyPattern(foldCase(scanner.resolveText(found[2]!)), found[1]!.length))
    if ((found = scanner.match(PHRASE))) return this.#phrase(found[1] ?? found[2]!, scope)
    if ((found = scanner.match(WORD))) {
      const words = this.#split(foldCase(this.#resolveWord(found[2]!)))
      const [opensFirst, opensLast] = [found[1] === '*', found[3] === '*']
      const parts = words.map((word, i) => {
        const [isOpenBefore, isOpenAfter] = [opensFirst && i === 0, opensLast && i === words.length - 1]
        if (!isOpenBefore && !isOpenAfter) return this.#word(word, scope, true)
        return of(withoutStems(affixPattern(word, isOpenBefore, isOpenAfter)))
      })
      return allOf(parts, this.#options)
    }
    if (scanner.take('*')) return ALL_DOCUMENTS
    throw scanner.error()
  }

  /** A `$` in a user's text looks like a parameter. As in Redis, a syntax error in that text is reported first. */
  #resolveWord(token: string): string {
    const isUnknown = token.startsWith('$') && !this.#options.params.has(token.slice(1))
    return isUnknown ? (this.#unknownParam ??= token) : this.#scanner.resolveText(token)
  }

  #phrase(text: string, scope: Scope): Query | null {
    if (text === '' && !scope.some(({flags}) => flags.has('INDEXEMPTY'))) throw needsIndexEmpty()
    const words = text === '' ? [''] : (text.match(WORDS_OF_PHRASE) ?? [])
    return allOf(
      words
        .flatMap((word) => this.#split(foldCase(withoutEscapes(word))))
        .map((word) => this.#word(word, scope, false)),
      {slop: 0, isInOrder: true},
    )
  }

  /** Splits a word as the language splits documents. Its ASCII punctuation was escaped, and so separates nothing. */
  #split(word: string): string[] {
    const {language} = this.#options
    if (language === ENGLISH || !/[\x80-\xff]/.test(word)) return [word]
    if ((this.#splitBytes += word.length) > SPLIT_BYTES_MAX) throw this.#scanner.error('too many words')
    return wordsOf(word.replace(/[^\w\x80-\xff]/g, '\\$&'), language).map(withoutEscapes)
  }

  #word(word: string, scope: Scope, expands: boolean): Query | null {
    const {keepsStopWords, usesStems, synonyms, language} = this.#options
    if (!keepsStopWords && this.#schema.stopWords.has(word)) return null
    const stems = expands && usesStems && scope.some(({flags}) => !flags.has('NOSTEM'))
    const stem = stems ? language.stemOf(word) : null
    const groups = (expands && synonyms?.get(word)) || []
    const wordCount = groups.reduce((sum, {words}) => sum + words.length, 1)
    if ((this.#termCount += scope.length * wordCount) > TERMS_MAX)
      throw this.#scanner.error('too many words for so many fields')
    const own = stem === null ? [word] : [...new Set([word, STEM_MARK + stem, stem])]
    const termsOf = (form: string): string[] => scope.map(({number}) => termOf(number, form))
    return {
      kind: 'terms',
      isText: true,
      forms: [...own.map(termsOf), ...groups.map(({words}) => words.flatMap(termsOf))],
    }
  }
}

function allOf(parts: readonly (Query | null)[], {slop, isInOrder}: Proximity): Query | null {
  const children = parts.filter((part) => part !== null)
  return children.length > 1 ? {kind: 'and', children, slop, isInOrder} : (children[0] ?? null)
}

function withoutStems(pattern: WordPattern): WordPattern {
  return pattern.prefix === ''
    ? {...pattern, matches: (word) => !word.startsWith(STEM_MARK) && pattern.matches(word)}
    : pattern
}

function withAttributes(query: Query, args: Arguments): Query {
  const flag = (): boolean => ['TRUE', '1'].includes(args.oneOf(['TRUE', 'FALSE', '1', '0']))
  const proximity: {slop?: number; isInOrder?: boolean} = {}
  let weight = 1
  while (!args.isDone) {
    if (args.take('WEIGHT')) weight = args.number(0, Number.MAX_SAFE_INTEGER)
    else if (args.take('SLOP')) proximity.slop = parseSlop(args)
    else if (args.take('INORDER')) proximity.isInOrder = flag()
    else if (args.take('PHONETIC')) {
      if (flag()) throw unsupported('PHONETIC')
    } else if (query.kind !== 'near' || !takeVectorOption(args, query)) throw args.unknown()
  }
  const child = query.kind === 'and' ? {...query, ...proximity} : query
  return weight === 1 ? child : {kind: 'weight', child, weight}
}

export function parseSlop(args: Arguments): number {
  const slop = args.integer(-1)
  return slop < 0 ? Infinity : slop
}
