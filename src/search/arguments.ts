/** Reads the arguments of an FT command. Here and in all of search/, a string has one character for each byte. */
import {parseDouble} from './value.ts'

const SHOWN_BYTES_MAX = 100

/** The message is the client's error. As in Redis, most have no code. */
export class SearchError extends Error {
  override readonly name: string = 'SearchError'
}

/** Shortens a client's text for an error. */
export function excerpt(text: string): string {
  return text.length > SHOWN_BYTES_MAX ? `${text.slice(0, SHOWN_BYTES_MAX)}...` : text
}

export function unsupported(feature: string): SearchError {
  return new SearchError(`kv does not support ${excerpt(feature)}: see docs/search.md`)
}

export class Arguments {
  readonly #words: readonly string[]
  #at = 0
  /** The last option, which errors name. */
  #option: string

  constructor(words: readonly string[], command: string) {
    this.#words = words
    this.#option = command
  }

  get isDone(): boolean {
    return this.#at >= this.#words.length
  }

  /** The next argument in upper case, without taking it. Empty at the end. */
  get ahead(): string {
    return excerpt(this.#words[this.#at] ?? '').toUpperCase()
  }

  /** Takes the next argument if it is this option. */
  take(option: string): boolean {
    if (this.#words[this.#at]?.length !== option.length || this.ahead !== option) return false
    this.#option = option
    this.#at++
    return true
  }

  text(): string {
    if (this.isDone) throw this.bad('Expected an argument, but none provided')
    return this.#words[this.#at++]!
  }

  oneOf<Word extends string>(words: readonly Word[]): Word {
    const word = this.ahead as Word
    if (!words.includes(word)) throw this.bad(`Expected one of ${words.join(', ')}`)
    this.#at++
    return word
  }

  number(min: number, max: number): number {
    const value = parseDouble(this.text())
    if (!(value >= min && value <= max)) throw this.bad(`Expected a number from ${min} to ${max}`)
    return value
  }

  integer(min = 0, max = Number.MAX_SAFE_INTEGER): number {
    const value = this.number(min, max)
    if (!Number.isInteger(value)) throw this.bad('Expected an integer')
    return value
  }

  /** Reads a count, and then that many arguments. */
  list(count = this.integer()): string[] {
    if (this.#at + count > this.#words.length) throw this.bad(`Expected ${count} arguments`)
    return this.#words.slice(this.#at, (this.#at += count))
  }

  /** As `list`, for arguments that have options of their own. */
  group(): Arguments {
    return new Arguments(this.list(), this.#option)
  }

  bad(why: string): SearchError {
    return new SearchError(`Bad arguments for ${this.#option}: ${why}`)
  }

  /** The error for the next argument. `lacking`: the options that Redis has in this place and kv does not. */
  unknown(lacking: readonly string[] = []): SearchError {
    if (lacking.includes(this.ahead)) return unsupported(this.ahead)
    return new SearchError(`Unknown argument \`${excerpt(this.#words[this.#at] ?? '')}\` at position ${this.#at}`)
  }
}
