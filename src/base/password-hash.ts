/** How the passwords of users are kept: as Redis does, so that its files and its clients' `#hash` rules fit. */
import {hash} from 'node:crypto'

/** 64 hex digits. A string is taken as UTF-8. */
export function passwordHash(password: string | Uint8Array): string {
  return hash('sha256', password)
}
