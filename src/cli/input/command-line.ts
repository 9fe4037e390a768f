/**
 * Splits one console line into words and an output redirection. Quoting follows redis-cli: in "..." backslashes escape
 * (`\n`, `\xff`, `\"`), and in '...' only `\'` does. Only ASCII blanks separate words.
 *
 * A lone unquoted `|`, `>` or `>>` ends the words. After `|`, the rest of the line goes to the shell unchanged. Such a
 * mark is a value if nothing follows it, if it is an id of XREADGROUP, or if the command defines a search index.
 *
 *   set note "two\nlines"          hgetall user:1 | jq .          buckets list > buckets.txt
 *
 * It is pure. A line that ends inside quotes or with a backslash is not an error, and continues on the next line.
 */
import {NAMED} from '../../resp/quote.ts'

export interface Word {
  readonly bytes: Buffer
  /** The bytes as text, for commands and their like. */
  readonly text: string
  readonly isQuoted: boolean
}

export type Destination =
  | {readonly kind: 'screen'}
  | {readonly kind: 'file'; readonly path: string; readonly isAppended: boolean}
  | {readonly kind: 'program'; readonly command: string}

export interface Statement {
  readonly words: readonly Word[]
  readonly to: Destination
}

export type Parsed =
  | {readonly kind: 'statement'; readonly statement: Statement}
  /** Nothing is typed, or a comment. */
  | {readonly kind: 'nothing'}
  | {readonly kind: 'unfinished'}
  | {readonly kind: 'wrong'; readonly problem: string}

/** A word, where it begins and ends in the text, and whether its quote is still open. */
export interface Piece {
  readonly word: Word
  readonly from: number
  readonly to: number
  readonly quote: '' | '"' | "'"
  readonly isOpen: boolean
  readonly problem: string
}

const BLANK = /[ \t\n\v\f\r]/
/** `SEPARATOR |` is common in these, and their only reply is OK. */
const DEFINES_INDEX = /^ft\.(create|alter|aliasadd)$/i
const SCREEN: Destination = {kind: 'screen'}

export function parseLine(text: string): Parsed {
  if (/^[ \t\n\v\f\r]*(#|$)/.test(text)) return {kind: 'nothing'}
  const words: Word[] = []
  for (let at = skipBlanks(text, 0); at < text.length;) {
    const piece = readPiece(text, at)
    if (piece.isOpen) return {kind: 'unfinished'}
    if (piece.problem !== '') return {kind: 'wrong', problem: piece.problem}
    at = skipBlanks(text, piece.to)
    if (at < text.length && isRedirection(piece, () => words)) return redirected(words, piece.word.text, text.slice(at))
    words.push(piece.word)
  }
  return words.length === 0 ? {kind: 'nothing'} : {kind: 'statement', statement: {words, to: SCREEN}}
}

/** Splits several lines into statements, each with its continuation lines. `isOpen`: the last one is unfinished. */
export function statementsOf(text: string): {readonly statements: readonly string[]; readonly isOpen: boolean} {
  const statements: string[] = []
  let begun: string | undefined
  for (const line of text.split('\n')) {
    begun = begun === undefined ? line : `${begun}\n${line}`
    if (parseLine(begun).kind === 'unfinished') continue
    statements.push(begun)
    begun = undefined
  }
  return {statements: begun === undefined ? statements : [...statements, begun], isOpen: begun !== undefined}
}

/** The pieces of an unfinished line up to its end, for hints and completion; null behind a `|` or `>`. */
export function piecesOf(text: string): readonly Piece[] | null {
  const pieces: Piece[] = []
  for (let at = skipBlanks(text, 0); at < text.length;) {
    const piece = readPiece(text, at)
    if (isRedirection(piece, () => pieces.map(({word}) => word))) return null
    pieces.push(piece)
    at = skipBlanks(text, piece.to)
  }
  return pieces
}

function isRedirection({word, isOpen}: Piece, wordsBefore: () => readonly Word[]): boolean {
  if (isOpen || word.isQuoted) return false
  if (!['|', '>', '>>'].includes(word.text)) return false
  const before = wordsBefore()
  return !DEFINES_INDEX.test(before[0]?.text ?? '') && !(word.text === '>' && expectsStreamId(before))
}

/**
 * XREADGROUP ends with keys and as many ids, and `>` is the id of new entries. The command may follow `watch 1` or `on
 * all`.
 */
function expectsStreamId(words: readonly Word[]): boolean {
  const texts = words.map(({text}) => text.toLowerCase())
  const command = texts.indexOf('xreadgroup')
  const streams = command < 0 ? -1 : texts.indexOf('streams', texts.indexOf('group', command) + 3)
  if (streams < 0) return false
  const rest = texts.slice(streams + 1)
  return rest.length % 2 === 1 || !rest.slice(rest.length / 2).every((text) => /^(>|\d+(-\d+)?)$/.test(text))
}

function redirected(words: readonly Word[], mark: string, rest: string): Parsed {
  if (words.length === 0) return {kind: 'wrong', problem: `There is no command before ${mark}.`}
  if (mark === '|') return {kind: 'statement', statement: {words, to: {kind: 'program', command: rest.trimEnd()}}}
  const piece = readPiece(rest, 0)
  if (piece.isOpen) return {kind: 'unfinished'}
  if (piece.word.text === '' || skipBlanks(rest, piece.to) !== rest.length)
    return {kind: 'wrong', problem: `Put one file name after ${mark}; quote a ${mark} that is a value.`}
  return {
    kind: 'statement',
    statement: {words, to: {kind: 'file', path: piece.word.text, isAppended: mark === '>>'}},
  }
}

function skipBlanks(text: string, from: number): number {
  let at = from
  // A backslash before the end of a line joins it with the next one.
  while (at < text.length && (BLANK.test(text[at]!) || isJoin(text, at))) at++
  return at
}

function isJoin(text: string, at: number): boolean {
  return text[at] === '\\' && text[at + 1] === '\n'
}

function readPiece(text: string, from: number): Piece {
  const first = text[from]!
  return first === '"' || first === "'" ? readQuoted(text, from, first) : readPlain(text, from)
}

function readPlain(text: string, from: number): Piece {
  let at = from
  while (at < text.length && !BLANK.test(text[at]!) && !isJoin(text, at)) at++
  const raw = text.slice(from, at)
  const isOpen = at === text.length && raw.endsWith('\\')
  return {word: wordOf(Buffer.from(raw), false), from, to: at, quote: '', isOpen, problem: ''}
}

function readQuoted(text: string, from: number, quote: '"' | "'"): Piece {
  const bytes: Buffer[] = []
  let at = from + 1
  while (at < text.length && text[at] !== quote) {
    const [part, next] = quote === '"' ? escapedAt(text, at) : singleAt(text, at)
    bytes.push(part)
    at = next
  }
  const isOpen = at >= text.length
  const to = isOpen ? text.length : at + 1
  const isGlued = !isOpen && to < text.length && !BLANK.test(text[to]!)
  const problem = isGlued ? `Put a space after the closing ${quote}.` : ''
  return {word: wordOf(Buffer.concat(bytes), true), from, to, quote, isOpen, problem}
}

/** Decodes the character or escape at `at` within double quotes. Returns its bytes and the next position. */
function escapedAt(text: string, at: number): readonly [Buffer, number] {
  if (text[at] !== '\\' || at + 1 >= text.length) return characterAt(text, at)
  const hex = /^x([0-9a-f]{2})/i.exec(text.slice(at + 1, at + 4))
  if (hex) return [Buffer.from([Number.parseInt(hex[1]!, 16)]), at + 4]
  const next = text[at + 1]!
  const named = NAMED[next]
  return named === undefined ? characterAt(text, at + 1) : [Buffer.from(named), at + 2]
}

function singleAt(text: string, at: number): readonly [Buffer, number] {
  return characterAt(text, text[at] === '\\' && text[at + 1] === "'" ? at + 1 : at)
}

function characterAt(text: string, at: number): readonly [Buffer, number] {
  const character = String.fromCodePoint(text.codePointAt(at)!)
  return [Buffer.from(character), at + character.length]
}

function wordOf(bytes: Buffer, isQuoted: boolean): Word {
  return {bytes, text: bytes.toString(), isQuoted}
}
