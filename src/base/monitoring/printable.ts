/** Text from users, made safe for a terminal or a log line. */

/**
 * Control characters, line separators and changes of the writing direction become escapes such as `\x1b`. Longer text
 * is cut, and ends with `...`.
 */
export function printable(text: string, charsMax = Infinity): string {
  const safe = text.replace(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, (char) => {
    const code = char.charCodeAt(0)
    return code < 256 ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u${code.toString(16)}`
  })
  return safe.length > charsMax ? `${safe.slice(0, charsMax - 3).toWellFormed()}...` : safe
}
