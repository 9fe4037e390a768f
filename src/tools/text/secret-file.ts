/** Reads a password or secret from a file: its first line, with surrounding whitespace removed. */
import {readFileSync} from 'node:fs'
import {decodeAnyBytes, decodeText, lacksMark, zeroByteError, type Refuse} from '../../disk/text-file.ts'
import {KvError} from '../../errors.ts'
import {shellQuote} from './shell-quote.ts'

const LATER_LINES = /\n.*/s

/** The line must be valid UTF-8: clients send passwords as UTF-8, so no client could give another. Errors: E_USAGE. */
export function readPasswordLine(file: string): string {
  return firstLine('password', file, (bytes, refuse) => {
    const text = decodeText(bytes, refuse, LATER_LINES)
    // In UTF-16, a Greek or Cyrillic password has its first zero byte only at the end of the line.
    if (/^[^\n]*\n?\0/.test(text)) throw zeroByteError(refuse)
    return text
  })
}

/** Any bytes are accepted, because no user types the secret and all nodes decode it alike. Errors: E_USAGE. */
export function readSecretLine(file: string): string {
  return firstLine('secret', file, (bytes, refuse) => {
    // One in 128 random secrets begins like UTF-16. kv 0.9 reads it as that, and all nodes must get the same secret.
    const mark = lacksMark(bytes) ? (bytes[0] === 0 ? 'feff' : 'fffe') : ''
    return decodeAnyBytes(Buffer.concat([Buffer.from(mark, 'hex'), bytes]), refuse)
  })
}

function firstLine(what: string, file: string, decode: (bytes: Buffer, refuse: Refuse) => string): string {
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
  const refuse: Refuse = (why, hint) => new KvError('E_USAGE', `The ${what} file ${file} ${why}.`, hint)
  const text = decode(saved, refuse).replace(LATER_LINES, '').trim()
  if (text === '') throw new KvError('E_USAGE', `The first line of the ${what} file ${file} is empty.`)
  return text
}
