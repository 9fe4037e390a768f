/** A user's bytes as text that is safe to print, and that redis-cli and the console read back. */

export const NAMED: Readonly<Record<string, string>> = {n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07'}

/** Puts the bytes in double quotes. Printable UTF-8 text in any language is not escaped. */
export function quoteBytes(bytes: Buffer): string {
  const text = bytes.toString()
  const isText = Buffer.from(text).equals(bytes)
  let quoted = ''
  for (const character of isText ? text : bytes.toString('latin1')) quoted += escapeCharacter(character, isText)
  return `"${quoted}"`
}

function escapeCharacter(character: string, isText: boolean): string {
  const code = character.codePointAt(0)!
  if (character === '"' || character === '\\') return `\\${character}`
  const name = Object.entries(NAMED).find(([, named]) => named === character)
  if (name) return `\\${name[0]}`
  const isShown = isText ? !/\p{C}/u.test(character) : code >= 32 && code < 127
  return isShown ? character : [...Buffer.from(character, isText ? 'utf8' : 'latin1')].map(hex).join('')
}

function hex(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, '0')}`
}
