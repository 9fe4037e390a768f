/** The ways in which editors save one text. */

export type Save = (text: string) => Buffer

export const SAVED_FORMS: readonly (readonly [string, Save])[] = [
  ['plain UTF-8', (text) => Buffer.from(text)],
  ['UTF-8 with a byte-order mark', (text) => Buffer.from(`\ufeff${text}`)],
  ['UTF-16 LE with its mark', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16 BE with its mark', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
]

/** Forms that kv refuses. */
export const UNMARKED_FORMS: readonly (readonly [string, Save])[] = [
  ['UTF-16 LE without a mark', (text) => Buffer.from(text, 'utf16le')],
  ['UTF-16 BE without a mark', (text) => Buffer.from(text, 'utf16le').swap16()],
]
