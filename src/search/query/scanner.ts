/** Reads the tokens of a query or expression. Every RegExp passed to the scanner must be sticky. */
import {SEARCH_DEPTH_MAX, SEARCH_QUERY_BYTES_MAX, SEARCH_REQUEST_BYTES_MAX} from '../../constants.ts'
import {SearchError, excerpt} from '../arguments.ts'
import {withoutEscapes} from '../text/words.ts'

export class Scanner {
  readonly text: string
  at = 0
  readonly #blanks: RegExp
  readonly #params: ReadonlyMap<string, string>
  #depth = 0
  #resolvedBytes = 0

  /** `blanks` matches what may be between tokens. */
  constructor(text: string, blanks: RegExp, params: ReadonlyMap<string, string>) {
    if (text.length > SEARCH_QUERY_BYTES_MAX)
      throw new SearchError(`A query or expression may have at most ${SEARCH_QUERY_BYTES_MAX / 1024} KB`)
    this.text = text
    this.#blanks = blanks
    this.#params = params
  }

  /** The first character of the next token. Empty at the end. */
  get ahead(): string {
    this.#blanks.lastIndex = this.at
    if (this.#blanks.test(this.text)) this.at = this.#blanks.lastIndex
    return this.text.charAt(this.at)
  }

  sees(token: string | RegExp): boolean {
    if (this.ahead === '') return false
    if (typeof token === 'string') return this.text.startsWith(token, this.at)
    token.lastIndex = this.at
    return token.test(this.text)
  }

  take(token: string): boolean {
    const isThere = this.sees(token)
    if (isThere) this.at += token.length
    return isThere
  }

  expect(token: string): void {
    if (!this.take(token)) throw this.error(`expected '${token}'`)
  }

  match(pattern: RegExp): RegExpExecArray | null {
    return this.ahead === '' ? null : this.matchHere(pattern)
  }

  /** As `match`, without skipping blanks. */
  matchHere(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at
    const found = pattern.exec(this.text)
    if (found !== null) this.at = pattern.lastIndex
    return found
  }

  /** The value of `$name`. Any other token stands for itself, without its escapes. */
  resolve(token: string): string {
    if (!token.startsWith('$')) return withoutEscapes(token)
    const value = this.#params.get(token.slice(1))
    if (value === undefined) throw new SearchError(`No such parameter \`${excerpt(token.slice(1))}\``)
    if ((this.#resolvedBytes += value.length) > SEARCH_REQUEST_BYTES_MAX)
      throw this.error('the parameters are too long')
    return value
  }

  /** Like `resolve`, but a token that names no parameter stays as it is. */
  resolveIfKnown(token: string): string {
    return this.#params.has(token.slice(1)) ? this.resolve(token) : token
  }

  /** Like `resolve`, for a word or tag. As in Redis, a parameter's value loses its escapes too. */
  resolveText(token: string): string {
    return withoutEscapes(token.startsWith('$') ? this.resolve(token) : token)
  }

  nested<Result>(parse: () => Result): Result {
    if (++this.#depth > SEARCH_DEPTH_MAX) throw this.error(`nested more than ${SEARCH_DEPTH_MAX} levels deep`)
    const result = parse()
    this.#depth--
    return result
  }

  error(why?: string): SearchError {
    const near = /^(?:[^ ][\x80-\xbf]{0,3}){1,20}/.exec(this.text.slice(this.at).trimStart())?.[0] ?? 'the end'
    return new SearchError(`Syntax error at offset ${this.at} near ${near}${why ? `: ${why}` : ''}`)
  }
}
