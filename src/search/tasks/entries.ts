/** Writes the nested replies of FT.INFO and FT.PROFILE. */
import type {ReplyWriter} from '../../resp/reply-writer.ts'

/** A value of the reply. A number is written as an integer, and a function is called to write its own value. */
export type Entry = string | number | ((out: ReplyWriter) => void) | readonly Entry[] | {readonly [name: string]: Entry}

export const real =
  (value: number): Entry =>
  (out) =>
    out.double(value)

/** Redis sends names as simple strings, which cannot hold a line break. */
export function writeName(out: ReplyWriter, name: string): void {
  if (/[\r\n]/.test(name)) out.bulkLatin1(name)
  else out.simple(name)
}

export function writeEntry(out: ReplyWriter, entry: Entry): void {
  if (typeof entry === 'string') return writeName(out, entry)
  if (typeof entry === 'number') return out.integer(entry)
  if (typeof entry === 'function') return entry(out)
  const children = Object.entries(entry)
  if (Array.isArray(entry)) out.array(children.length)
  else out.map(children.length)
  for (const [name, child] of children) {
    if (!Array.isArray(entry)) out.simple(name)
    writeEntry(out, child)
  }
}
