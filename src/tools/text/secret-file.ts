/**
 * Reads a password or secret from a file: its first line, in any encoding that an editor saves, with surrounding
 * whitespace removed.
 */
import {readFileSync} from 'node:fs'
import {SavedBytes, strangeByte, strangeWords, utf8Text} from '../../base/saved-text.ts'
import {KvError} from '../../errors.ts'
import {shellQuote} from './shell-quote.ts'

const LINE_FEED = 0x0a

/** The line must be valid UTF-8: clients send passwords as UTF-8, so no client could give another. Errors: E_USAGE. */
export function readPasswordLine(file: string): string {
  const line = firstLine('password', file)
  const text = utf8Text(line)
  if (text !== null) return requireText('password', file, text)
  const {message, hint} = strangeWords({line: 1, byte: strangeByte(line)})
  throw new KvError('E_USAGE', `The password file ${file} cannot be used: ${message}.`, hint)
}

/** Any bytes are accepted, because no user types the secret and all nodes decode it alike. Errors: E_USAGE. */
export function readSecretLine(file: string): string {
  return requireText('secret', file, firstLine('secret', file).toString())
}

function firstLine(what: string, file: string): Buffer {
  let saved: Buffer
  try {
    saved = readFileSync(file)
  } catch (error) {
    const {code} = error as NodeJS.ErrnoException
    const hint =
      code === 'ENOENT'
        ? `Is the path right? A new ${what} is made with \`head -c 24 /dev/urandom | base64 > ${shellQuote(file)}\`.`
        : undefined
    throw new KvError('E_USAGE', `The ${what} file ${file} cannot be read (${code}).`, hint)
  }
  const bytes = new SavedBytes().take(saved, true)
  const end = bytes.indexOf(LINE_FEED)
  return end < 0 ? bytes : bytes.subarray(0, end)
}

function requireText(what: string, file: string, line: string): string {
  const text = line.trim()
  if (text === '') throw new KvError('E_USAGE', `The first line of the ${what} file ${file} is empty.`)
  return text
}
