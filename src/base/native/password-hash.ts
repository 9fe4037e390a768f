/** Hashes users' passwords as Redis does, so that its ACL files and `#hash` rules work. */
import {hash} from 'node:crypto'

/** 64 hex digits. A string is taken as UTF-8. */
export function passwordHash(password: string | Uint8Array): string {
  return hash('sha256', password)
}
