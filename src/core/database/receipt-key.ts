/** Where a receipt (receipts.ts) lies: in the database's bucket but not in the database, one for each connection. */
import {tagPrefix} from '../../base/database-tag.ts'
import {RECEIPT_MS} from '../../constants.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import type {Memory} from '../keyspace/memory.ts'

const PREFIX = 'kv:receipt:'
const NEEDED_MS = 60_000

export function receiptKey(tag: number, client: string): Buffer {
  return Buffer.from(PREFIX + tagPrefix(tag) + client)
}

/** True for a receipt that may still be asked for: without it a write would be done twice. */
export function isNeededReceipt(memory: Memory, node: number, now: number): boolean {
  if (Math.abs(expireAt(memory, node) - RECEIPT_MS - now) > NEEDED_MS) return false
  const from = keyOffset(memory, node)
  return (
    keyLength(memory, node) > PREFIX.length &&
    pageBytes(memory, node).toString('latin1', from, from + PREFIX.length) === PREFIX
  )
}
