/**
 * Normalizes typed or pasted text before it is parsed as an address, amount or time. Word processors, chats and web
 * pages insert look-alike characters: non-breaking spaces, full-width digits, curly quotes, long dashes and zero-width
 * marks. Data (keys, values, paths) is never changed.
 */
const QUOTES = /^["'`\u00ab\u00bb\u2018-\u201f\u2039\u203a]+|["'`\u00ab\u00bb\u2018-\u201f\u2039\u203a]+$/g
const DASHES = /[\u2010-\u2015\u2212]/g

/** Replaces look-alike characters with plain ones, and strips surrounding whitespace and quotes. */
export function cleanTyped(text: string): string {
  return text
    .replace(/\p{Cf}/gu, '')
    .normalize('NFKC')
    .replace(DASHES, '-')
    .trim()
    .replace(QUOTES, '')
    .trim()
}

/** Splits a list at commas, semicolons and whitespace, and drops empty items. */
export function typedList(text: string): string[] {
  return cleanTyped(text)
    .split(/[\s,;]+/)
    .map(cleanTyped)
    .filter((part) => part !== '')
}
