/**
 * Decodes the text files that users write, with the Encoding standard's "decode": a byte-order mark selects UTF-8 or
 * UTF-16, and a file without a mark is UTF-8. So the files of Notepad and PowerShell work. No other encoding is guessed
 * at, because a wrong guess would silently change a password or a key.
 */
import {isAscii, isUtf8} from 'node:buffer'
import {createRequire} from 'node:module'
import type * as Encoding from '@exodus/bytes/encoding-lite.js'

/** Makes the caller's error. `why` continues a sentence whose subject is the file. */
export type Refuse = (why: string, hint: string) => Error

const HINT = 'Save it as UTF-8 and try again.'

const require = createRequire(import.meta.url)
/** Loaded only for bytes that are not ASCII, because loading it would slow down the start of every command. */
const library = (): typeof Encoding => require('@exodus/bytes/encoding-lite.js') as typeof Encoding

/** The text of a file. `ignored` matches the parts of a UTF-8 file that may be in any encoding. Errors: `refuse`. */
export function decodeText(bytes: Buffer, refuse: Refuse, ignored?: RegExp): string {
  const utf16 = utf16Decoder(bytes, refuse)
  if (utf16) utf16(bytes)
  else if (!isUtf8(bytes)) {
    const raw = bytes.toString('latin1')
    const lines = (ignored ? raw.replace(ignored, ' ') : raw).split(/\r\n?|\n/)
    const index = lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1')))
    if (index >= 0) throw refuse(`is not UTF-8 in line ${index + 1}`, HINT)
  }
  return decodeAnyBytes(bytes, refuse)
}

/** Like `decodeText`, but invalid bytes become U+FFFD. Errors: `refuse`, only for UTF-16 without its mark. */
export function decodeAnyBytes(bytes: Buffer, refuse: Refuse): string {
  if (lacksMark(bytes)) throw zeroByteError(refuse)
  return isAscii(bytes) ? bytes.toString() : library().legacyHookDecode(bytes)
}

/** Yields a stream of text as UTF-8, as it arrives. UTF-8 passes unchecked, with its mark. Errors: `refuse`. */
export async function* utf8Chunks(input: AsyncIterable<Buffer>, refuse: Refuse): AsyncGenerator<Buffer, void, void> {
  let head = Buffer.alloc(0)
  let utf16: Decoder | null | undefined
  for await (let chunk of input) {
    if (utf16 === undefined) {
      chunk = head = Buffer.concat([head, chunk])
      if (head.length < 2) continue
      utf16 = utf16Decoder(head, refuse)
    }
    yield utf16 ? Buffer.from(utf16(chunk, {stream: true})) : chunk
  }
  if (utf16 === undefined) yield head
  else utf16?.()
}

type Decoder = InstanceType<typeof TextDecoder>['decode']

/** A decoder that refuses invalid UTF-16, or null if the bytes do not begin with a mark of UTF-16. */
function utf16Decoder(head: Buffer, refuse: Refuse): Decoder | null {
  if (lacksMark(head)) throw zeroByteError(refuse)
  const encoding = isAscii(head) ? null : library().getBOMEncoding(head)
  if (encoding === null || encoding === 'utf-8') return null
  const decoder = new TextDecoder(encoding, {fatal: true})
  return (bytes, options) => {
    try {
      return decoder.decode(bytes, options)
    } catch {
      throw refuse('begins as UTF-16, but is not valid UTF-16', HINT)
    }
  }
}

/** ASCII letters in UTF-16 are also valid UTF-8, so `isUtf8` does not notice that the mark is missing. */
export function lacksMark([first, second]: Buffer): boolean {
  return second !== undefined && (first === 0) !== (second === 0)
}

export function zeroByteError(refuse: Refuse): Error {
  return refuse('has a zero byte, as UTF-16 without a byte-order mark does', HINT)
}
