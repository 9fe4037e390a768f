/** Turns text into the words that an index holds. Documents and queries use the same rules. */

export const STOP_WORDS: ReadonlySet<string> = new Set(
  [
    'a an and are as at be but by for if in into is it no not of on or such',
    'that the their then there these they this to was will with',
  ].flatMap((line) => line.split(' ')),
)

/** A word is indexed a second time as this mark and its stem, if they differ. */
export const STEM_MARK = '+'
export const STEMMED_BYTES_MIN = 4
/** A character of UTF-8, or any other byte. */
export const CHARACTER = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g
const [CAPITAL_A, CAPITAL_Z, BACKSLASH] = [65, 90, 92]
const IS_LETTER = Uint8Array.from({length: 256}, (_, byte) => Number(/[\w\x80-\xff]/.test(String.fromCharCode(byte))))

/** Where the word that begins at `from` ends; `from` if none begins there. A backslash makes any byte a letter. */
export function endOfWord(text: string, from: number): number {
  let at = from
  while (at < text.length) {
    const byte = text.charCodeAt(at)
    if (IS_LETTER[byte] === 1) at++
    else if (byte === BACKSLASH && at + 1 < text.length) at += 2
    else break
  }
  return at
}

export function withoutEscapes(text: string): string {
  return text.includes('\\') ? text.replace(/\\([^a-zA-Z0-9\x80-\xff])/g, '$1') : text
}

/** Decodes UTF-8. */
export function charactersOf(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? Buffer.from(bytes, 'latin1').toString() : bytes
}

/** Changes the case of UTF-8 text. Bytes that are not UTF-8 stay as they are. */
export function changeCase(bytes: string, change: (text: string) => string): string {
  const text = charactersOf(bytes)
  if (text === bytes) return change(text)
  if (!text.includes('\ufffd')) return Buffer.from(change(text)).toString('latin1')
  return bytes.replace(CHARACTER, (one) => (charactersOf(one).includes('\ufffd') ? one : changeCase(one, change)))
}

/**
 * Σ has another lower case at the end of a word, so a prefix would not find the longer word. İ becomes an i with a
 * second dot, which nobody types.
 */
function lower(text: string): string {
  const lowered = (text.includes('İ') ? text.replaceAll('İ', 'i') : text).toLowerCase()
  return lowered.includes('ς') ? lowered.replaceAll('ς', 'σ') : lowered
}

export function foldCase(bytes: string): string {
  return changeCase(bytes, lower)
}

/** The word between these offsets, as an index holds it. Hot path: `npm run bench -- search`. */
export function wordAt(text: string, from: number, to: number): string {
  const raw = text.slice(from, to)
  let hasCapital = false
  for (let at = from; at < to; at++) {
    const byte = text.charCodeAt(at)
    if (byte >= 0x80 || byte === BACKSLASH) return foldCase(withoutEscapes(raw))
    hasCapital ||= byte >= CAPITAL_A && byte <= CAPITAL_Z
  }
  return hasCapital ? raw.toLowerCase() : raw
}

/** `String.trim` would also take the byte 0xa0, with which many UTF-8 characters end. */
export function trimBlanks(text: string, blanks = ' \t\n\v\f\r'): string {
  let [from, to] = [0, text.length]
  while (from < to && blanks.includes(text[from]!)) from++
  while (from < to && blanks.includes(text[to - 1]!)) to--
  return text.slice(from, to)
}
