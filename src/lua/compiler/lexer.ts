/** Splits Lua 5.1 into tokens. Errors have the same texts as in Lua's own compiler. */
import {LUA_TOKENS_MAX} from '../../constants.ts'
import {spend} from '../runtime/budget.ts'
import {isDigit, isSpace, parseNumber} from '../runtime/number.ts'

export class CompileError extends Error {
  override readonly name = 'CompileError'
}

export interface Token {
  /** A keyword or symbol as it is written, or `<name>`, `<number>`, `<string>`, `<eof>`. */
  readonly kind: string
  /** The token as error messages show it. */
  readonly text: string
  /** The bytes of a string token. */
  readonly value: string
}

const KEYWORDS = new Set(
  'and break do else elseif end false for function if in local nil not or repeat return then true until while'.split(
    ' ',
  ),
)
const ESCAPES: ReadonlyMap<string, string> = new Map(
  Object.entries({a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v'}),
)
const NAME = /[A-Za-z_]\w*/y
const NUMERAL = /[\d.]+(?:[Ee][+-]?)?\w*/y
const SYMBOL = /\.{1,3}|[=~<>]=|[^]/y
const BRACKET = /\[=*/y
const REST_OF_LINE = /[^\r\n]*/y
const LINE_END = /\r\n?|\n\r?/y
const LINE_ENDS = new RegExp(LINE_END, 'g')
const PLAIN = /[^\\\r\n"']+|["']/y
const DECIMAL_ESCAPE = /\d{1,3}/y
const SYNTAX_LEVELS_MAX = 198
/** The cost of a token, charged when a running script compiles another. */
const TOKEN_STEPS = 1000
const END = '<eof>'

export class Lexer {
  token: Token
  /** The line in which the current token ends. `lastLine` is the same for the previous token. */
  line = 1
  lastLine = 1
  tokenCount = 0
  readonly #source: string
  readonly #chunk: string
  #at = 0
  #ahead: Token | null = null
  #levels = 0

  constructor(source: string, chunk: string) {
    this.#source = source
    this.#chunk = chunk
    this.token = this.#read()
  }

  /** Advances to the next token, and returns the one that was consumed. */
  next(): Token {
    const {token} = this
    if (++this.tokenCount > LUA_TOKENS_MAX) this.fail(`chunk has more than ${LUA_TOKENS_MAX} tokens`, null)
    spend(TOKEN_STEPS)
    this.lastLine = this.line
    this.token = this.#ahead ?? this.#read()
    this.#ahead = null
    return token
  }

  peek(): Token {
    return (this.#ahead ??= this.#read())
  }

  is(kind: string): boolean {
    return this.token.kind === kind
  }

  accept(kind: string): boolean {
    const isThere = this.is(kind)
    if (isThere) this.next()
    return isThere
  }

  expect(kind: string): Token {
    return this.is(kind) ? this.next() : this.fail(`'${kind}' expected`)
  }

  name(): string {
    return this.expect('<name>').text
  }

  /** Expects the token `kind`, which closes the `opener` in `line`. */
  close(kind: string, opener: string, line: number): void {
    if (!this.is(kind) && line !== this.line) this.fail(`'${kind}' expected (to close '${opener}' at line ${line})`)
    this.expect(kind)
  }

  nested<T>(parse: () => T): T {
    if (++this.#levels > SYNTAX_LEVELS_MAX) this.fail('chunk has too many syntax levels', null)
    const parsed = parse()
    this.#levels--
    return parsed
  }

  fail(message: string, near: string | null = this.token.text): never {
    const shown = near === null || near === 'char(0)' ? '' : ` near '${near.split('\0', 1)[0]}'`
    throw new CompileError(`${this.#chunk}:${this.line}: ${message}${shown}`)
  }

  #take(pattern: RegExp): string {
    const from = (pattern.lastIndex = this.#at)
    if (!pattern.test(this.#source)) return ''
    this.#at = pattern.lastIndex
    return this.#source.slice(from, this.#at)
  }

  #read(): Token {
    this.#skipBlanks()
    const source = this.#source
    if (this.#at >= source.length) return token(END)
    const name = this.#take(NAME)
    if (name !== '') return token(KEYWORDS.has(name) ? name : '<name>', name)
    const character = source[this.#at]!
    if (character === '"' || character === "'") return this.#quoted(character)
    if (character === '[') return this.#bracket()
    if (isDigit(source.charCodeAt(this.#at + (character === '.' ? 1 : 0)))) {
      const text = this.#take(NUMERAL)
      return parseNumber(text) === undefined ? this.fail('malformed number', text) : token('<number>', text)
    }
    const symbol = this.#take(SYMBOL)
    return token(symbol, symbol < ' ' || symbol === '\x7f' ? `char(${symbol.charCodeAt(0)})` : symbol)
  }

  #skipBlanks(): void {
    const source = this.#source
    while (this.#at < source.length) {
      const code = source.charCodeAt(this.#at)
      if (code === 10 || code === 13) this.#endLine()
      else if (isSpace(code)) this.#at++
      else if (source.startsWith('--', this.#at)) this.#skipComment()
      else return
    }
  }

  #endLine(): boolean {
    const isEnd = this.#take(LINE_END) !== ''
    if (isEnd) this.line++
    return isEnd
  }

  #skipComment(): void {
    this.#at += 2
    const bracket = this.#take(BRACKET)
    if (bracket !== '' && this.#source[this.#at] === '[') this.#long(bracket, 'comment')
    else this.#take(REST_OF_LINE)
  }

  #bracket(): Token {
    const bracket = this.#take(BRACKET)
    if (this.#source[this.#at] === '[') return this.#long(bracket, 'string')
    return bracket === '[' ? token('[') : this.fail('invalid long string delimiter', bracket)
  }

  #long(bracket: string, what: string): Token {
    const source = this.#source
    const closer = `]${bracket.slice(1)}]`
    this.#at++
    this.#endLine()
    const end = source.indexOf(closer, this.#at)
    const text = source.slice(this.#at, end < 0 ? source.length : end)
    const inner = bracket === '[' ? text.indexOf('[[') : -1
    const lines = (inner < 0 ? text : text.slice(0, inner)).split(LINE_ENDS)
    this.line += lines.length - 1
    if (inner >= 0) this.fail('nesting of [[...]] is deprecated', '[')
    if (end < 0) this.fail(`unfinished long ${what}`, END)
    this.#at = end + closer.length
    const value = lines.join('\n')
    return token('<string>', `${bracket}[${value}${closer}`, value)
  }

  #quoted(quote: string): Token {
    let value = ''
    for (this.#at++; ;) {
      const plain = this.#take(PLAIN)
      if (plain === quote) return token('<string>', quote + value + quote, value)
      if (plain !== '') value += plain
      else if (this.#source[this.#at] === '\\') value += this.#escape(quote + value)
      else this.fail('unfinished string', this.#at >= this.#source.length ? END : quote + value)
    }
  }

  #escape(before: string): string {
    this.#at++
    if (this.#endLine()) return '\n'
    const digits = this.#take(DECIMAL_ESCAPE)
    if (Number(digits) > 255) this.fail('escape sequence too large', before)
    if (digits !== '') return String.fromCharCode(Number(digits))
    const character = this.#source.charAt(this.#at++)
    return ESCAPES.get(character) ?? character
  }
}

function token(kind: string, text = kind, value = ''): Token {
  return {kind, text, value}
}
