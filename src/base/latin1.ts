/**
 * Bytes as a string of one character each, and back. Hot path of scripts: a call into the runtime costs as much as a
 * loop over a dozen bytes.
 */

/** V8 joins longer strings by reference, and has to copy them later. */
const READ_LOOP_MAX = 12
const WRITE_LOOP_MAX = 16

/** The internal methods that `toString` and `write` call after checking their arguments. */
interface Latin1Buffer extends Buffer {
  latin1Slice(from: number, to: number): string
  latin1Write(text: string, at: number, length: number): number
}

export function latin1(bytes: Buffer, from: number, length: number): string {
  const end = from + length
  if (length > READ_LOOP_MAX) return (bytes as Latin1Buffer).latin1Slice(from, end)
  let text = ''
  let at = from
  for (; at + 4 <= end; at += 4) text += String.fromCharCode(bytes[at]!, bytes[at + 1]!, bytes[at + 2]!, bytes[at + 3]!)
  for (; at < end; at++) text += String.fromCharCode(bytes[at]!)
  return text
}

/** The caller must make sure that `bytes` has room for the text. */
export function writeLatin1(bytes: Buffer, at: number, text: string): void {
  const {length} = text
  if (length > WRITE_LOOP_MAX) (bytes as Latin1Buffer).latin1Write(text, at, length)
  else for (let i = 0; i < length; i++) bytes[at + i] = text.charCodeAt(i)
}
