/**
 * What people type and paste, before it is read as an address, an amount or a time. Word processors, chats and web pages
 * put letters in that look like those of the keyboard: blanks that do not break, full-width digits, curly quotes, long
 * dashes, marks of no width. Data (keys, values, paths) is never changed.
 */
const QUOTES = /^["'`\u00ab\u00bb\u2018-\u201f\u2039\u203a]+|["'`\u00ab\u00bb\u2018-\u201f\u2039\u203a]+$/g
const DASHES = /[\u2010-\u2015\u2212]/g

/** The same as the keyboard would have it, without blanks and quotes around it. */
export function cleanTyped(text: string): string {
  return text
    .replace(/\p{Cf}/gu, '')
    .normalize('NFKC')
    .replace(DASHES, '-')
    .trim()
    .replace(QUOTES, '')
    .trim()
}

/** The parts of a list, whatever stands between them: commas, semicolons, blanks, and more of them at its ends. */
export function typedList(text: string): string[] {
  return cleanTyped(text)
    .split(/[\s,;]+/)
    .map(cleanTyped)
    .filter((part) => part !== '')
}
