/** SHA-1, which names a script, a list or a message. */
import {hash} from 'node:crypto'

/** 40 hex digits. A string is taken as bytes, in Latin-1. */
export function sha1(bytes: string | Uint8Array): string {
  return hash('sha1', typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes)
}

/** The start of the hash in letters, digits, `-` and `_`, with six bits each. `length` is at most 26. */
export function shortHash(text: string, length: number): string {
  return hash('sha1', text, 'base64url').slice(0, length)
}
