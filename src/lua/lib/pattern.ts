/**
 * Matches Lua's patterns (reference manual, 5.4.1) by backtracking. Each character that it examines costs budget, so no
 * pattern runs forever.
 */
import {spend} from '../runtime/budget.ts'
import {fail} from '../runtime/stack.ts'
import {untilZero} from './arguments.ts'
import type {Value} from '../runtime/value.ts'

const CAPTURES_MAX = 32
export const NO_MATCH = -1
/** Special values in `#ends`: a capture that is still open, and a position capture. */
const OPEN = -1
const POSITION = -2

const CLASS_MEMBERS = {
  a: /[a-z]/i,
  c: /[^ -~\x80-\xff]/,
  d: /\d/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[ \t-\r]/,
  u: /[A-Z]/,
  w: /[\da-z]/i,
  x: /[\da-f]/i,
  z: /\0/,
}

/** The bytes that belong to each class, indexed by the code of the letter after `%`. */
const CLASSES = new Array<boolean[] | null>(256).fill(null)
for (const [letter, members] of Object.entries(CLASS_MEMBERS)) {
  const bytes = Array.from({length: 256}, (_, code) => members.test(String.fromCharCode(code)))
  CLASSES[letter.charCodeAt(0)] = bytes
  CLASSES[letter.toUpperCase().charCodeAt(0)] = bytes.map((isMember) => !isMember)
}

function isInClass(code: number, letter: number): boolean {
  return CLASSES[letter]?.[code] ?? code === letter
}

export class Matcher {
  readonly isAnchored: boolean
  readonly #text: string
  readonly #pattern: string
  readonly #starts: number[] = []
  readonly #ends: number[] = []
  #count = 0

  constructor(text: string, pattern: string, mayAnchor = true) {
    spend(20)
    this.#text = text
    this.#pattern = untilZero(pattern)
    this.isAnchored = mayAnchor && pattern.startsWith('^')
  }

  /** Returns the end of the match that begins exactly at `from`, or NO_MATCH. */
  matchAt(from: number): number {
    this.#count = 0
    return this.#match(from, this.isAnchored ? 1 : 0)
  }

  get hasCaptures(): boolean {
    return this.#count > 0
  }

  /** Capture `i` of the last match, which spans `from` to `to`. Without captures, the whole match is capture 0. */
  capture(i: number, from: number, to: number): string | number {
    if (i >= this.#count) return i === 0 ? this.#text.slice(from, to) : fail('invalid capture index')
    const end = this.#ends[i]!
    if (end === OPEN) fail('unfinished capture')
    return end === POSITION ? this.#starts[i]! + 1 : this.#text.slice(this.#starts[i], end)
  }

  captures(from: number, to: number): Value[] {
    const values: Value[] = [this.capture(0, from, to)]
    for (let i = 1; i < this.#count; i++) values.push(this.capture(i, from, to))
    return values
  }

  #match(from: number, firstItem: number): number {
    const pattern = this.#pattern
    let [at, item] = [from, firstItem]
    while (at !== NO_MATCH && item < pattern.length) {
      spend(2)
      const symbol = pattern[item]
      if (symbol === '(') return this.#open(at, item + 1)
      if (symbol === ')') return this.#close(at, item + 1)
      if (symbol === '$' && item + 1 === pattern.length) return at === this.#text.length ? at : NO_MATCH
      const escaped = symbol === '%' ? pattern.charAt(item + 1) : ''
      if (escaped === 'b') [at, item] = [this.#balanced(at, item + 2), item + 4]
      else if (escaped === 'f') [at, item] = [this.#frontier(at, item + 2), this.#classEnd(item + 2)]
      else if (escaped >= '0' && escaped <= '9') [at, item] = [this.#repeated(at, Number(escaped) - 1), item + 2]
      else {
        const end = this.#classEnd(item)
        const suffix = pattern.charAt(end)
        if (suffix === '-') return this.#fewest(at, item, end)
        if (suffix === '*' || suffix === '+' || suffix === '?') return this.#most(at, item, end)
        at = this.#fits(at, item, end) ? at + 1 : NO_MATCH
        item = end
      }
    }
    return at
  }

  /** Returns the end of the character, class or set that begins at `item` in the pattern. */
  #classEnd(item: number): number {
    const pattern = this.#pattern
    if (pattern[item] === '%') return item + 1 < pattern.length ? item + 2 : fail("malformed pattern (ends with '%')")
    if (pattern[item] !== '[') return item + 1
    let at = pattern[item + 1] === '^' ? item + 2 : item + 1
    do {
      if (at >= pattern.length) fail("malformed pattern (missing ']')")
      at += pattern[at] === '%' ? 2 : 1
      spend(1)
    } while (pattern[at] !== ']')
    return at + 1
  }

  #fits(at: number, item: number, end: number): boolean {
    if (at >= this.#text.length) return false
    spend(end - item)
    const pattern = this.#pattern
    const code = this.#text.charCodeAt(at)
    if (end === item + 1) return pattern[item] === '.' || pattern.charCodeAt(item) === code
    return end === item + 2 ? isInClass(code, pattern.charCodeAt(item + 1)) : this.#isInSet(code, item, end)
  }

  #isInSet(code: number, item: number, end: number): boolean {
    const pattern = this.#pattern
    const isComplement = pattern[item + 1] === '^'
    for (let at = item + (isComplement ? 2 : 1); at < end - 1; at++) {
      if (pattern[at] === '%') {
        if (isInClass(code, pattern.charCodeAt(++at))) return !isComplement
        continue
      }
      const low = pattern.charCodeAt(at)
      if (pattern[at + 1] === '-' && at + 2 < end - 1) at += 2
      if (code >= low && code <= pattern.charCodeAt(at)) return !isComplement
    }
    return isComplement
  }

  #most(from: number, item: number, end: number): number {
    const suffix = this.#pattern[end]
    const limit = suffix === '?' ? from + 1 : this.#text.length
    let at = from
    while (at < limit && this.#fits(at, item, end)) at++
    for (; at >= (suffix === '+' ? from + 1 : from); at--) {
      const matched = this.#match(at, end + 1)
      if (matched !== NO_MATCH) return matched
    }
    return NO_MATCH
  }

  #fewest(from: number, item: number, end: number): number {
    for (let at = from; ; at++) {
      const matched = this.#match(at, end + 1)
      if (matched !== NO_MATCH || !this.#fits(at, item, end)) return matched
    }
  }

  #open(at: number, item: number): number {
    if (this.#count === CAPTURES_MAX) fail('too many captures')
    const isPosition = this.#pattern[item] === ')'
    this.#starts[this.#count] = at
    this.#ends[this.#count++] = isPosition ? POSITION : OPEN
    const matched = this.#match(at, isPosition ? item + 1 : item)
    if (matched === NO_MATCH) this.#count--
    return matched
  }

  #close(at: number, item: number): number {
    const i = this.#count === 0 ? -1 : this.#ends.lastIndexOf(OPEN, this.#count - 1)
    if (i < 0) fail('invalid pattern capture')
    this.#ends[i] = at
    const matched = this.#match(at, item)
    if (matched === NO_MATCH) this.#ends[i] = OPEN
    return matched
  }

  #balanced(from: number, item: number): number {
    const text = this.#text
    const [opener, closer] = [this.#pattern[item], this.#pattern[item + 1] ?? fail('unbalanced pattern')]
    if (text[from] !== opener) return NO_MATCH
    for (let at = from + 1, open = 1; at < text.length; at++) {
      spend(1)
      open += text[at] === closer ? -1 : text[at] === opener ? 1 : 0
      if (open === 0) return at + 1
    }
    return NO_MATCH
  }

  #frontier(at: number, item: number): number {
    if (this.#pattern[item] !== '[') fail("missing '[' after '%f' in pattern")
    const end = this.#classEnd(item)
    const isIn = (i: number): boolean => this.#isInSet(this.#text.charCodeAt(i) || 0, item, end)
    return !isIn(at - 1) && isIn(at) ? at : NO_MATCH
  }

  #repeated(at: number, i: number): number {
    if (i < 0 || i >= this.#count || this.#ends[i] === OPEN) fail('invalid capture index')
    const captured = this.capture(i, 0, 0)
    if (typeof captured !== 'string') return NO_MATCH
    spend(captured.length)
    return this.#text.startsWith(captured, at) ? at + captured.length : NO_MATCH
  }
}
