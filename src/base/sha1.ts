/** SHA-1, which names a script or a list. */
import {hash} from 'node:crypto'

/** 40 hex digits. A string is taken as bytes, in Latin-1. */
export function sha1(bytes: string | Uint8Array): string {
  return hash('sha1', typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes)
}
