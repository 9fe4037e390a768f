/**
 * Redis reads a regular expression with Rust's library, whose classes know the letters of all scripts. RE2's know only
 * ASCII, so they are spelled out. What RE2 cannot express is refused, because it would match something else.
 */
import {JsonLimitError} from '../tokens.ts'

const CLASSES: Readonly<Record<string, string>> = {
  w: String.raw`\pL\pM\p{Nd}\p{Nl}\p{Pc}\x{200c}\x{200d}`,
  d: String.raw`\p{Nd}`,
  s: String.raw`\t-\r\x{85}\pZ`,
}
/** An escape, a class such as `[:alpha:]`, the start or end of a bracket, an operation on classes, or flags. */
const TOKEN =
  /\\[pPuUb]\{[^}]*\}|\\u[\da-fA-F]{4}|\\U[\da-fA-F]{8}|\\[^]|\[:\^?[a-z]+:\]|\[\^?\]?|\]|&&|--|~~|\(\?[a-zA-Z-]+[:)]/g
const WORD_LETTER = /(?!\p{ASCII})[\p{L}\p{M}\p{Nd}\p{Nl}\p{Pc}]/u

export interface Translated {
  readonly source: string
  /** True if it has `\b` or `\B`, which RE2 knows only for ASCII. */
  readonly hasBoundary: boolean
  /** True if it names a Unicode property. Rust knows more of them. */
  readonly hasProperty: boolean
}

export function lacking(what: string): JsonLimitError {
  return new JsonLimitError(`ERR kv does not support ${what} in a regular expression`)
}

/** Throws a JsonLimitError. */
export function toRe2(pattern: string): Translated {
  const found = {hasBoundary: false, hasProperty: false}
  let isInBracket = false
  const escape = (token: string): string => {
    const letter = token[1]!
    const members = CLASSES[letter.toLowerCase()]
    const isNegated = letter !== letter.toLowerCase()
    if (letter === 'D') return String.raw`\P{Nd}`
    if (members !== undefined && isInBracket && isNegated) throw lacking(`${token} between [ and ]`)
    if (members !== undefined) return isInBracket ? members : `[${isNegated ? '^' : ''}${members}]`
    if (/^\\([<>]|b\{)/.test(token)) throw lacking(token)
    if (/^\\u./i.test(token)) return `\\x{${token.slice(2).replace(/[{}]/g, '')}}`
    found.hasBoundary ||= letter === 'b' || letter === 'B'
    found.hasProperty ||= letter === 'p' || letter === 'P'
    return token.replace(/\{(script|sc|general_category|gc)[=:]/i, '{')
  }
  const source = pattern.replace(TOKEN, (token) => {
    if (token.startsWith('\\')) return escape(token)
    if (isInBracket && /^(\[(?!:)|&&|--|~~)/.test(token)) throw lacking(`${token} between [ and ]`)
    if (!isInBracket && /^\(\?.*[xuR]/.test(token)) throw lacking(token)
    if (/^(\[(?!:)|\])/.test(token)) isInBracket = token.startsWith('[')
    return token
  })
  return {source, ...found}
}

/** True if `\b` of RE2 would see other word boundaries in this text than Redis does. */
export function hasOtherLetters(text: string): boolean {
  return WORD_LETTER.test(text)
}
