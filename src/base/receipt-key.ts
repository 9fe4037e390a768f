/**
 * The name of a receipt key: `kv:receipt:{<tag>}<process>:<session>`. So it is in its database's bucket but not in the
 * database. Files of kv 0.7 and older may have such keys, and a migration keeps its marks in
 * them. Only this exact shape is reserved; a client's own `kv:receipt:{7}order` is an ordinary key.
 */
import {tagPrefix} from './database-tag.ts'

const PREFIX = 'kv:receipt:'
const SHAPE = /^kv:receipt:\{\d+\}[0-9a-f]{16}:\d+$/
/** The marks of a migration have zeros here. They are still there for a moment after the cutover. */
const NO_PROCESS = 'f'.repeat(16)
const BYTES_MIN = 32
const BYTES_MAX = 64
const K = 107
const OPEN = 123

export const ERR_RECEIPT_KEY = 'ERR kv reserves key names of the form kv:receipt:{n}<16 hex digits>:<n>'

/** `client`: the 16 hex digits of the entry node's process, a colon and the session's id. */
export function receiptKey(tag: number, client: string): Buffer {
  return Buffer.from(PREFIX + tagPrefix(tag) + client)
}

/** A key that exists only inside a transaction over several buckets. `tag` is a hash tag in braces. */
export function temporaryKey(tag: string, number: number): Buffer {
  return Buffer.from(`${PREFIX}${tag}${NO_PROCESS}:${number}`)
}

export function isTemporaryKey(bytes: Buffer, from: number, length: number): boolean {
  return isReceiptKey(bytes, from, length) && bytes.toString('latin1', from, from + length).includes(`}${NO_PROCESS}:`)
}

/** Hot path: nearly every key fails one of the first comparisons. */
export function isReceiptKey(bytes: Buffer, from = 0, length = bytes.length): boolean {
  if (length < BYTES_MIN || length > BYTES_MAX || bytes[from] !== K || bytes[from + PREFIX.length] !== OPEN)
    return false
  return SHAPE.test(bytes.toString('latin1', from, from + length))
}
