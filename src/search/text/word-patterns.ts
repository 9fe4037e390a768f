/** The patterns that match words or tags: `pre*`, `*suffix`, `*infix*`, `w'wild?card*'` and `%fuzzy%`. */
import {matchesGlob} from '../../base/glob.ts'
import {SearchError} from '../arguments.ts'
import {CHARACTER} from './words.ts'

export interface WordPattern {
  /** As FT.EXPLAIN shows it. */
  readonly text: string
  /** Every match begins with these bytes. */
  readonly prefix: string
  /** The cost of `matches` for each byte of a word. */
  readonly byteCost: number
  matches(word: string): boolean
}

const BYTE_COST = 0.005
/** Wildcard and fuzzy patterns cost the pattern's length times the word's, so both lengths have a limit. */
const PATTERN_BYTES_MAX = 256
const WILDCARD_WORD_BYTES_MAX = 16 * 1024
const OWN_CHARACTERS_MAX = 127

export function affixPattern(part: string, isOpenBefore: boolean, isOpenAfter: boolean): WordPattern {
  if (!isOpenBefore) return {text: `PREFIX{${part}*}`, prefix: part, byteCost: 0, matches: () => true}
  return {
    text: isOpenAfter ? `INFIX{*${part}*}` : `SUFFIX{*${part}}`,
    prefix: '',
    byteCost: BYTE_COST,
    matches: (word) => (isOpenAfter ? word.includes(part) : word.endsWith(part)),
  }
}

export function wildcardPattern(pattern: string): WordPattern {
  checkLength(pattern)
  const narrow = oneByteEach(pattern)
  const glob = Buffer.from(
    narrow(pattern).replace(/\\[^]|\[/g, (found) => (found === '[' ? '\\[' : found)),
    'latin1',
  )
  return {
    text: `WILDCARD{${pattern}}`,
    prefix: /^[^*?\\]*/.exec(pattern)![0],
    byteCost: BYTE_COST * pattern.length,
    matches: (word) => word.length <= WILDCARD_WORD_BYTES_MAX && matchesGlob(glob, Buffer.from(narrow(word), 'latin1')),
  }
}

export function fuzzyPattern(word: string, editsMax: number): WordPattern {
  checkLength(word)
  const narrow = oneByteEach(word)
  const wanted = narrow(word)
  const edits = new Int32Array(wanted.length + 1)
  const matches = (other: string): boolean => isWithinEdits(wanted, narrow(other), editsMax, edits)
  return {text: `FUZZY{${word}}`, prefix: '', byteCost: (BYTE_COST * word.length) / 2, matches}
}

/**
 * Returns a function that shortens each character outside ASCII to one byte. Those of the pattern get their own, and
 * all others share one.
 */
function oneByteEach(pattern: string): (word: string) => string {
  const own = [...new Set(pattern.match(CHARACTER)?.filter((one) => one >= '\x80'))]
  if (own.length > OWN_CHARACTERS_MAX)
    throw new SearchError(`A wildcard or fuzzy term may have at most ${OWN_CHARACTERS_MAX} different letters`)
  const bytes = new Map(own.map((one, i) => [one, String.fromCharCode(0x80 + i)]))
  const shorten = (one: string): string => (one < '\x80' ? one : (bytes.get(one) ?? '\xff'))
  return (word) => (/[\x80-\xff]/.test(word) ? word.replace(CHARACTER, shorten) : word)
}

function checkLength({length}: string): void {
  if (length > PATTERN_BYTES_MAX)
    throw new SearchError(`A wildcard or fuzzy term may have at most ${PATTERN_BYTES_MAX} bytes`)
}

/** Levenshtein's distance, one line of its table at a time. Most words are ruled out after a few letters. */
function isWithinEdits(a: string, b: string, editsMax: number, line: Int32Array): boolean {
  if (Math.abs(a.length - b.length) > editsMax) return false
  for (let i = 0; i <= a.length; i++) line[i] = i
  for (let j = 0; j < b.length; j++) {
    let diagonal = j
    let lowest = (line[0] = j + 1)
    for (let i = 1; i <= a.length; i++) {
      const edits = Math.min(line[i]! + 1, line[i - 1]! + 1, diagonal + Number(a.charCodeAt(i - 1) !== b.charCodeAt(j)))
      diagonal = line[i]!
      lowest = Math.min(lowest, (line[i] = edits))
    }
    if (lowest > editsMax) return false
  }
  return line[a.length]! <= editsMax
}
