/** A short name for a text, from which the text cannot be worked out. */
import {hash} from 'node:crypto'

/** Letters, digits, `-` and `_`, with six bits each. `length` is at most 42. */
export function shortHash(text: string, length: number): string {
  return hash('sha256', text, 'base64url').slice(0, length)
}
