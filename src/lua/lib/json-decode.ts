/**
 * Decodes JSON to Lua values. It accepts what lua-cjson accepts, which is more than JSON, and has the same error texts.
 */
import {spend, spendBytes} from '../runtime/budget.ts'
import {readNumeral} from '../runtime/number.ts'
import {fail} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {JSON_NULL} from './json-settings.ts'
import type {Value} from '../runtime/value.ts'
import type {JsonSettings} from './json-settings.ts'

const SYMBOLS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '{': 'T_OBJ_BEGIN',
    '}': 'T_OBJ_END',
    '[': 'T_ARR_BEGIN',
    ']': 'T_ARR_END',
    ':': 'T_COLON',
    ',': 'T_COMMA',
    '\0': 'T_END',
  }),
)
const WORDS = [
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
  ['null', 'T_NULL', JSON_NULL],
] as const
const ESCAPES: ReadonlyMap<string, string> = new Map(
  Object.entries({'"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t'}),
)
const PLAIN = /[^"\\\0]*/y
const UNICODE = /\\u(?:[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|(?![dD][89a-fA-F])[\da-fA-F]{4})/y
const NOT_JSON = /\+|-?(?:0[\dx]|inf|nan)/iy
const TOKEN_STEPS = 10

export function decodeJson(text: string, settings: JsonSettings): Value {
  if (text.length >= 2 && (text[0] === '\0' || text[1] === '\0')) fail('JSON parser does not support UTF-16 or UTF-32')
  return new Parser(text, settings).document()
}

class Parser {
  readonly #text: string
  readonly #settings: JsonSettings
  #at = 0
  /** The current token: its name or an error text, its offset, and its value if it is a scalar. */
  #kind = ''
  #start = 0
  #scalar: Value

  constructor(text: string, settings: JsonSettings) {
    this.#text = text
    this.#settings = settings
  }

  document(): Value {
    this.#next()
    const value = this.#value(1)
    return this.#next() === 'T_END' ? value : this.#expected('the end')
  }

  #expected(what: string): never {
    fail(`Expected ${what} but found ${this.#kind} at character ${this.#start + 1}`)
  }

  #value(depth: number): Value {
    if (this.#scalar !== undefined) return this.#scalar
    const isList = this.#kind === 'T_ARR_BEGIN'
    if (!isList && this.#kind !== 'T_OBJ_BEGIN') this.#expected('value')
    if (depth > this.#settings.decodeDepthMax)
      fail(`Found too many nested data structures (${depth}) at character ${this.#at}`)
    const table = new Table()
    const end = isList ? 'T_ARR_END' : 'T_OBJ_END'
    if (this.#next() === end) return table
    for (; ; this.#next()) {
      if (isList) table.array.push(this.#value(depth + 1))
      else table.set(this.#key(), this.#value(depth + 1))
      const after = this.#next()
      if (after === end) return table
      if (after !== 'T_COMMA') this.#expected(`comma or ${isList ? 'array' : 'object'} end`)
    }
  }

  #key(): Value {
    const key = this.#kind === 'T_STRING' ? this.#scalar : this.#expected('object key string')
    if (this.#next() !== 'T_COLON') this.#expected('colon')
    this.#next()
    return key
  }

  #next(): string {
    const text = this.#text
    spend(TOKEN_STEPS)
    for (; this.#at < text.length && text[this.#at]! <= ' ' && ' \t\n\r'.includes(text[this.#at]!); spend(1)) this.#at++
    this.#start = this.#at
    this.#scalar = undefined
    const character = this.#at < text.length ? text[this.#at++]! : '\0'
    return (this.#kind = character === '"' ? this.#string() : (SYMBOLS.get(character) ?? this.#bare(character)))
  }

  #bare(character: string): string {
    const isNumeric = character === '-' || (character >= '0' && character <= '9')
    const word = isNumeric ? undefined : WORDS.find(([name]) => this.#text.startsWith(name, this.#start))
    if (word !== undefined) {
      this.#at = this.#start + word[0].length
      this.#scalar = word[2]
      return word[1]
    }
    const {decodesInvalid} = this.#settings
    NOT_JSON.lastIndex = this.#start
    const isInvalid = NOT_JSON.test(this.#text)
    if (!isNumeric && !(isInvalid && decodesInvalid)) return 'invalid token'
    const numeral = isInvalid && !decodesInvalid ? null : readNumeral(this.#text, this.#start)
    if (numeral === null) return 'invalid number'
    this.#at = numeral.end
    this.#scalar = numeral.value
    return 'T_NUMBER'
  }

  #string(): string {
    const text = this.#text
    for (let value = ''; ;) {
      PLAIN.lastIndex = this.#at
      PLAIN.test(text)
      const end = PLAIN.lastIndex
      spendBytes(end - this.#at + 32)
      value += text.slice(this.#at, end)
      if (text[end] === '"') {
        this.#at = end + 1
        this.#scalar = value
        return 'T_STRING'
      }
      const escaped = text[end] === '\\' ? this.#escape(end) : undefined
      if (escaped === undefined) {
        this.#start = end
        if (text[end] !== '\\') return 'unexpected end of string'
        return text[end + 1] === 'u' ? 'invalid unicode escape code' : 'invalid escape code'
      }
      value += escaped
    }
  }

  #escape(at: number): string | undefined {
    UNICODE.lastIndex = at
    const unicode = UNICODE.exec(this.#text)?.[0]
    this.#at = at + (unicode?.length ?? 2)
    if (unicode === undefined) return ESCAPES.get(this.#text.charAt(at + 1))
    spend(50)
    return Buffer.from(JSON.parse(`"${unicode}"`) as string).toString('latin1')
  }
}
