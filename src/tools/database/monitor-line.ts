/** Reads one line of MONITOR: the request, its keys, and the databases that it uses. */
import {keyPlaces, keysAt} from '../../client/commands/key-positions.ts'
import {WITHOUT_KEYS} from '../../client/commands/key-table.ts'

export interface Seen {
  /** A node gives all requests of one socket read the same time, and a script's commands the time of the script. */
  readonly time: string
  readonly database: number
  /** The client's address, or `lua` for a command that a script has called. */
  readonly client: string
  /** The command, in lower case. */
  readonly name: string
  /** In Latin-1. They include the destination of STORE, and the patterns of SORT. */
  readonly keys: readonly string[]
  /** A pattern of SORT whose keys need not share a hash tag. */
  readonly loosePattern: string | undefined
  /** Where MOVE or COPY ... DB puts a key. */
  readonly target: {readonly database: number; readonly key: string} | null
  /** The two databases of SWAPDB. */
  readonly swapped: readonly number[]
}

const LINE = /^([\d.]+) \[(\d+) (.+?)\] (".*)$/s
const WORD = /"((?:[^"\\]|\\.)*)"/gs
const ESCAPES: Readonly<Record<string, string>> = {n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b'}
/** `keyPlaces` would take the first argument of most of these, such as SELECT, for a key. */
const KEYLESS = new Set(WITHOUT_KEYS.flatMap((names) => names.split(' ')))
/** A pattern whose hash tag is complete before its first wildcard. */
const TAGGED_PATTERN = /^[^{*?[\\]*\{[^}*?[\\]+\}/

/** Returns null for a line that shows no request. */
export function parseMonitorLine(line: string): Seen | null {
  const [, time, database, client, rest] = LINE.exec(line) ?? []
  if (time === undefined || client === undefined || rest === undefined) return null
  const words = Array.from(rest.matchAll(WORD), ([, text]) => unescaped(text!))
  const name = words[0]!.toLowerCase()
  const patterns = name.startsWith('sort') ? optionValues(words, /^(by|get)$/i).filter((one) => one.includes('*')) : []
  const stored = /^(sort|georadius)/.test(name) ? optionValues(words, /^store/i) : []
  return {
    time,
    database: Number(database),
    client,
    name,
    keys: [...namedKeys(name, words), ...stored, ...patterns],
    loosePattern: patterns.find((pattern) => !TAGGED_PATTERN.test(pattern)),
    target: targetOf(name, words),
    swapped: name === 'swapdb' ? words.slice(1).map(Number) : [],
  }
}

function namedKeys(name: string, words: readonly string[]): string[] {
  // On the standalone port a sharded channel belongs to no bucket.
  if (KEYLESS.has(name) || /^s(publish|(un)?subscribe)$/.test(name)) return []
  return keysAt(keyPlaces(name), words.length, (i) => words[i]!).flatMap((i) => words[i] ?? [])
}

function targetOf(name: string, words: readonly string[]): Seen['target'] {
  const [, first = '', second = ''] = words
  if (name === 'move') return {database: Number(second), key: first}
  const [database] = name === 'copy' ? optionValues(words, /^db$/i, 3) : []
  return database === undefined ? null : {database: Number(database), key: second}
}

/** The words that follow this option. Options begin at the index `from`. */
function optionValues(words: readonly string[], option: RegExp, from = 2): string[] {
  return words.filter((_, i) => i > from && option.test(words[i - 1]!))
}

function unescaped(text: string): string {
  return text.replace(/\\(?:x(..)|(.))/gs, (_, hex: string | undefined, one: string) =>
    hex === undefined ? (ESCAPES[one] ?? one) : String.fromCharCode(Number.parseInt(hex, 16)),
  )
}
