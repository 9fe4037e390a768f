/** A user's bytes as text that is safe to print, and that redis-cli and the console read back. */

export const NAMED: Readonly<Record<string, string>> = {n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07'}

const ESCAPES: ReadonlyMap<string, string> = new Map([
  ...Object.entries(NAMED).map(([name, character]) => [character, `\\${name}`] as const),
  ['"', '\\"'],
  ['\\', '\\\\'],
])
/** Quotes, backslashes and invisible characters. The joiner between two emoji is part of one picture, so it stays. */
const UNSAFE_IN_TEXT = /["\\]|(?!(?<=\p{Emoji}|\ufe0f)\u200d\p{Extended_Pictographic})[\p{C}\p{Zl}\p{Zp}]/gu
const UNSAFE_IN_BYTES = /["\\]|[^ -~]/g

/** Puts the bytes in double quotes. Printable UTF-8 text in any language is not escaped. */
export function quoteBytes(bytes: Buffer): string {
  const text = bytes.toString()
  const isText = Buffer.from(text).equals(bytes)
  const escape = (character: string): string =>
    ESCAPES.get(character) ?? [...Buffer.from(character, isText ? 'utf8' : 'latin1')].map(hex).join('')
  return `"${isText ? text.replace(UNSAFE_IN_TEXT, escape) : bytes.toString('latin1').replace(UNSAFE_IN_BYTES, escape)}"`
}

/** The word as it has to be typed, in the console or in redis-cli, to come out as these bytes. */
export function quoteWord(bytes: Buffer): string {
  const text = bytes.toString()
  const isText = Buffer.from(text).equals(bytes)
  return isText && /^[^\s"'\\|>#\p{C}][^\s"'\\\p{C}]*$/u.test(text) ? text : quoteBytes(bytes)
}

function hex(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, '0')}`
}
