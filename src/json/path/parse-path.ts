/** Parses a path. */
import {isUtf8} from 'node:buffer'
import {JSON_PATH_BYTES_MAX} from '../../constants.ts'
import {parseNumber} from '../numbers.ts'
import {JsonError, JsonLimitError} from '../tokens.ts'
import type {Operator, Path, Segment, Term, Test} from './path.ts'

const NESTING_MAX = 32
const NAME = /[\w`~+#%$^/:\u0080-\uffff-]+/y
const INTEGER = /-?(?:0|[1-9]\d*)/y
const STEP = /[1-9]\d*/y
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[-+]?\d+)?/iy
const STRING = /(["'])(?:(?!\1)[^\\]|\\(?:\1|[\\/bfnrt]|u[\da-fA-F]{4}))*\1/y
const ESCAPE = /\\(?:u.{4}|.)/g
const WORD = /true|false|null/y
const OPERATOR = /[=!<>]=|=~|[<>]/y

/** Throws a JsonError. */
export function parsePath(bytes: Buffer): Path {
  if (bytes.length > JSON_PATH_BYTES_MAX)
    throw new JsonLimitError(`ERR a JSON path may have at most ${JSON_PATH_BYTES_MAX / 1024} KB`)
  if (!isUtf8(bytes)) throw new JsonError('ERR the JSON path is not valid UTF-8')
  const source = bytes.toString()
  const isLegacy = !/^\$(?:$|\s*[.[])/.test(source)
  return {isLegacy, segments: source === '.' ? [] : new PathParser(source).whole(isLegacy)}
}

class PathParser {
  readonly #source: string
  #at = 0
  #nesting = 0

  constructor(source: string) {
    this.#source = source
  }

  whole(isLegacy: boolean): Segment[] {
    if (!isLegacy) this.#expect('$')
    const segments = this.#segments(isLegacy && !this.#source.startsWith('.') ? [this.#afterDot()] : [])
    if (this.#at < this.#source.length) this.#fail("'.' or '['")
    return segments
  }

  #segments(segments: Segment[]): Segment[] {
    for (;;) {
      if (this.#take('..')) segments.push({kind: 'descent'}, this.#afterDot())
      else if (this.#take('.')) segments.push(this.#afterDot())
      else if (this.#take('[')) segments.push(this.#bracket())
      else return segments
    }
  }

  #afterDot(): Segment {
    if (this.#take('*')) return {kind: 'children'}
    if (this.#take('[')) return this.#bracket()
    return namesOf([this.#match(NAME) ?? this.#fail("a name, '*' or '['")])
  }

  #bracket(): Segment {
    const segment = this.#selector()
    this.#expect(']')
    return segment
  }

  #selector(): Segment {
    if (this.#take('*')) return {kind: 'children'}
    if (this.#take('?')) return {kind: 'filter', test: this.#any()}
    const name = this.#string()
    if (name !== null) return namesOf(this.#list(name, ',', () => this.#string() ?? this.#fail('a quoted name')))
    const first = this.#match(INTEGER)
    if (this.#take(':')) {
      const to = Number(this.#match(INTEGER) ?? Infinity)
      return {kind: 'slice', from: Number(first ?? 0), to, step: this.#take(':') ? Number(this.#match(STEP) ?? 1) : 1}
    }
    if (first === null) this.#fail("a quoted name, an index, a slice, '*' or '?'")
    return {
      kind: 'indexes',
      indexes: this.#list(first, ',', () => this.#match(INTEGER) ?? this.#fail('an index')).map(Number),
    }
  }

  #any(): Test {
    if (++this.#nesting > NESTING_MAX)
      throw new JsonLimitError(`ERR the filters of a JSON path may be nested at most ${NESTING_MAX} levels deep`)
    const tests = this.#list(this.#all(), '||', () => this.#all())
    this.#nesting--
    return tests.length === 1 ? tests[0]! : {kind: 'any', tests}
  }

  #all(): Test {
    const one = (): Test => (this.#take('!') ? {kind: 'not', test: this.#test()} : this.#test())
    const tests = this.#list(one(), '&&', one)
    return tests.length === 1 ? tests[0]! : {kind: 'all', tests}
  }

  #test(): Test {
    if (this.#take('(')) {
      const test = this.#any()
      this.#expect(')')
      return test
    }
    const left = this.#term()
    const operator = this.#match(OPERATOR) as Operator | null
    return operator === null ? {kind: 'exists', term: left} : {kind: 'compare', left, operator, right: this.#term()}
  }

  #term(): Term {
    for (const kind of ['@', '$'] as const) {
      if (!this.#take(kind)) continue
      const name = this.#match(NAME)
      return {kind, segments: this.#segments(name === null ? [] : [namesOf([name])])}
    }
    const string = this.#string()
    if (string !== null) return {kind: 'constant', value: Buffer.from(string)}
    const number = this.#match(NUMBER)
    if (number !== null) return {kind: 'constant', value: parseNumber(number)}
    const word = this.#match(WORD) ?? this.#fail("'@', '$', a string, a number, true, false or null")
    return {kind: 'constant', value: word === 'null' ? null : word === 'true'}
  }

  #string(): string | null {
    const quoted = this.#match(STRING)
    if (quoted === null && /["']/.test(this.#source.charAt(this.#at)))
      this.#fail('a closed string, in which each backslash is written twice')
    if (quoted === null) return null
    const string = quoted
      .slice(1, -1)
      .replace(ESCAPE, (escape) => (escape === "\\'" ? "'" : (JSON.parse(`"${escape}"`) as string)))
    return /\p{Surrogate}/u.test(string) ? this.#fail('a string without a lone surrogate') : string
  }

  #list<Item>(first: Item, separator: string, next: () => Item): Item[] {
    const items = [first]
    while (this.#take(separator)) items.push(next())
    return items
  }

  #skipSpace(): void {
    while (' \t\r\n'.includes(this.#source[this.#at] ?? '.')) this.#at++
  }

  #take(token: string): boolean {
    this.#skipSpace()
    if (!this.#source.startsWith(token, this.#at)) return false
    this.#at += token.length
    return true
  }

  #expect(token: string): void {
    if (!this.#take(token)) this.#fail(`'${token}'`)
  }

  #match(pattern: RegExp): string | null {
    this.#skipSpace()
    pattern.lastIndex = this.#at
    return pattern.test(this.#source) ? this.#source.slice(this.#at, (this.#at = pattern.lastIndex)) : null
  }

  #fail(expected: string): never {
    throw new JsonError(`Error occurred at position ${this.#at} of the JSON path: expected ${expected}`)
  }
}

function namesOf(names: readonly string[]): Segment {
  return {kind: 'names', names: names.map((name) => Buffer.from(`${JSON.stringify(name)}:`))}
}
