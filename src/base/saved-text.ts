/**
 * Decodes text files as editors save them. Windows adds a byte-order mark, and Notepad and PowerShell may write UTF-16.
 * The result is the same text as plain UTF-8. All code that reads a user's text file goes through this.
 *
 * A legacy code page has no mark, and the same byte is a different letter in each. So such lines are detected, and
 * never guessed at.
 */

const MARK_UTF8 = Buffer.from([0xef, 0xbb, 0xbf])
const REPLACEMENT = '\ufffd'
const LINE_FEED = 0x0a

/** A line that is not valid UTF-8. */
export interface StrangeLine {
  /** Counted from 1. */
  readonly line: number
  /** The first invalid byte. */
  readonly byte: number
}

/** Converts a file's bytes to plain UTF-8, chunk by chunk. Bytes that are not valid UTF-8 pass through unchanged. */
export class SavedBytes {
  #held: Buffer = Buffer.alloc(0)
  #decode: ((chunk: Buffer, isLast: boolean) => Buffer) | undefined

  /** `isLast`: nothing follows. */
  take(chunk: Buffer, isLast: boolean): Buffer {
    if (this.#decode) return this.#decode(chunk, isLast)
    const bytes = Buffer.concat([this.#held, chunk])
    const isMarkOpen = bytes.length < MARK_UTF8.length && MARK_UTF8.subarray(0, bytes.length).equals(bytes)
    if (!isLast && (bytes.length < 2 || isMarkOpen)) {
      this.#held = bytes
      return Buffer.alloc(0)
    }
    this.#decode = decoderOf(bytes)
    const isMarked = bytes.subarray(0, MARK_UTF8.length).equals(MARK_UTF8)
    return this.#decode(isMarked ? bytes.subarray(MARK_UTF8.length) : bytes, isLast)
  }
}

/** Detects UTF-16 by its byte-order mark, or by a zero byte in its first character (as in RFC 4627). */
function decoderOf([first, second]: Buffer): (chunk: Buffer, isLast: boolean) => Buffer {
  const isLittle = (first === 0xff && second === 0xfe) || (second === 0 && first !== 0 && first !== undefined)
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined)
  if (!isLittle && !isBig) return (chunk) => chunk
  const decoder = new TextDecoder(isLittle ? 'utf-16le' : 'utf-16be')
  return (chunk, isLast) => Buffer.from(decoder.decode(chunk, {stream: !isLast}))
}

/** The bytes as text, or null if they are not valid UTF-8. */
export function utf8Text(bytes: Buffer): string | null {
  const text = bytes.toString()
  return text.includes(REPLACEMENT) && !Buffer.from(text).equals(bytes) ? null : text
}

/** The text of a whole file, or the first line that is not valid UTF-8. */
export function savedText(saved: Buffer): string | StrangeLine {
  const bytes = new SavedBytes().take(saved, true)
  return utf8Text(bytes) ?? strangeLine(bytes)
}

/** The first byte that is not part of a valid UTF-8 character. There must be such a byte. */
export function strangeByte(bytes: Buffer): number {
  const text = bytes.toString()
  let at = 0
  for (const letter of text) {
    const encoded = Buffer.from(letter)
    if (!bytes.subarray(at, at + encoded.length).equals(encoded)) break
    at += encoded.length
  }
  return bytes[at]!
}

function strangeLine(bytes: Buffer): StrangeLine {
  let from = 0
  for (let line = 1; ; line++) {
    const end = bytes.indexOf(LINE_FEED, from)
    const part = bytes.subarray(from, end < 0 ? bytes.length : end)
    if (end < 0 || utf8Text(part) === null) return {line, byte: strangeByte(part)}
    from = end + 1
  }
}

/** Why a line is refused, and what helps. */
export function strangeWords({line, byte}: StrangeLine): {readonly message: string; readonly hint: string} {
  const shown = `0x${byte.toString(16).padStart(2, '0')}`
  return {message: `line ${line} is not UTF-8 (byte ${shown})`, hint: 'Save it as UTF-8 and try again.'}
}
