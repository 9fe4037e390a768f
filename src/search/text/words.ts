/** Turns text into the words that an index holds. Documents and queries use the same rules. */
import {stem} from 'porter2'

export const STOP_WORDS: ReadonlySet<string> = new Set(
  [
    'a an and are as at be but by for if in into is it no not of on or such',
    'that the their then there these they this to was will with',
  ].flatMap((line) => line.split(' ')),
)

/** A word is indexed a second time as this mark and its stem, if they differ. */
export const STEM_MARK = '+'
export const STEMMED_BYTES_MIN = 4
const STEMMED_BYTES_MAX = 64
const BACKSLASH = 92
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

/** Changes the case of UTF-8 text. In other bytes only ASCII letters change. */
export function changeCase(bytes: string, change: (text: string) => string): string {
  const text = charactersOf(bytes)
  if (text === bytes) return change(text)
  return text.includes('\ufffd') ? bytes.replace(/[a-z]+/gi, change) : Buffer.from(change(text)).toString('latin1')
}

const lower = (text: string): string => text.toLowerCase()

export function foldCase(bytes: string): string {
  return changeCase(bytes, lower)
}

export function stemOf(word: string): string {
  return word.length > STEMMED_BYTES_MAX ? word : stem(word)
}

/** `String.trim` would also take the byte 0xa0, with which many UTF-8 characters end. */
export function trimBlanks(text: string, blanks = ' \t\n\v\f\r'): string {
  let [from, to] = [0, text.length]
  while (from < to && blanks.includes(text[from]!)) from++
  while (from < to && blanks.includes(text[to - 1]!)) to--
  return text.slice(from, to)
}
