/**
 * The records of a transaction over several buckets (docs/internals/transactions.md), from feature level 10 on. Each
 * is a RECEIPT record, because it changes no key either. Its key is one of four words, followed by the transaction's
 * id. No retry session has such an id. The value, little-endian:
 *
 *   kv:prepared:   home u16, the home's epoch u32, 6 zero bytes, then the records that the bucket gets at a commit
 *   kv:decision:   the time of the commit in Unix ms f64, 4 zero bytes, then a u16 for each bucket that is prepared
 *   kv:finished:   12 zero bytes. The bucket is no longer prepared for that transaction
 *   kv:released:   12 zero bytes. The bucket no longer keeps that decision
 */
import {RECORD_HEAD_BYTES} from './layout.ts'
import {OP_RECEIPT} from './op.ts'
import type {RecordCursor} from './cursor.ts'

export const INTENT_KINDS = ['kv:prepared:', 'kv:decision:', 'kv:finished:', 'kv:released:'] as const
export type IntentKind = (typeof INTENT_KINDS)[number]

const KIND_BYTES = 12
const HEAD_BYTES = 12
const [K, COLON] = [107, 58]

/** Where a transaction is decided: in its home bucket, by the master of this epoch. */
export interface Home {
  readonly id: string
  readonly bucket: number
  readonly epoch: number
}

/** A record's key and value in one buffer. */
export interface Intent {
  readonly kind: IntentKind
  readonly id: string
  readonly bytes: Buffer
}

/** The kind of the RECEIPT record whose key begins at `at`, or undefined for the receipt of a batch. */
export function intentKind(buf: Buffer, at: number): IntentKind | undefined {
  if (buf[at] !== K || buf[at + 2] !== COLON) return undefined
  const word = buf.toString('latin1', at, at + KIND_BYTES)
  return INTENT_KINDS.find((kind) => kind === word)
}

/** True if the record that begins at `off` is an intent. Its key follows the head and the value's length. */
export function isIntentAt(buf: Buffer, off: number): boolean {
  return buf[off] === OP_RECEIPT && intentKind(buf, off + RECORD_HEAD_BYTES + 4) !== undefined
}

/** True for the records with which a home keeps and releases a decision. */
export function isOfDecision({op, buf, keyOff}: RecordCursor): boolean {
  const kind = op === OP_RECEIPT ? intentKind(buf, keyOff) : undefined
  return kind === 'kv:decision:' || kind === 'kv:released:'
}

/** Copies the intent out of a RECEIPT record. Null for the receipt of a batch. */
export function readIntent({op, buf, keyOff, keyLen, valueLen}: RecordCursor): Intent | null {
  const kind = op === OP_RECEIPT ? intentKind(buf, keyOff) : undefined
  if (kind === undefined) return null
  const id = buf.toString('latin1', keyOff + KIND_BYTES, keyOff + keyLen)
  return {kind, id, bytes: Buffer.from(buf.subarray(keyOff, keyOff + keyLen + valueLen))}
}

export function keyBytesOf({id}: Pick<Intent, 'id'>): number {
  return KIND_BYTES + id.length
}

export function intentOf(kind: IntentKind, id: string, moreBytes = 0): Intent {
  const keyBytes = keyBytesOf({id})
  const bytes = Buffer.allocUnsafe(keyBytes + HEAD_BYTES + moreBytes)
  bytes.write(kind + id, 'latin1')
  for (let i = 0; i < HEAD_BYTES; i++) bytes[keyBytes + i] = 0
  return {kind, id, bytes}
}

/** The caller fills in the records, which `recordsOf` gives room for. */
export function prepared({id, bucket, epoch}: Home, recordBytes: number): Intent {
  const intent = intentOf('kv:prepared:', id, recordBytes)
  intent.bytes.writeUInt32LE(epoch, intent.bytes.writeUInt16LE(bucket, keyBytesOf(intent)))
  return intent
}

export function homeOf(intent: Intent): Home {
  const at = keyBytesOf(intent)
  return {id: intent.id, bucket: intent.bytes.readUInt16LE(at), epoch: intent.bytes.readUInt32LE(at + 2)}
}

/** The offset of a prepared bucket's records in the intent's bytes. They reach to the end. */
export function recordsOf(intent: Intent): number {
  return keyBytesOf(intent) + HEAD_BYTES
}

export function decision(id: string, time: number, buckets: readonly number[]): Intent {
  const intent = intentOf('kv:decision:', id, 2 * buckets.length)
  let at = intent.bytes.writeDoubleLE(time, keyBytesOf(intent)) + 4
  for (const bucket of buckets) at = intent.bytes.writeUInt16LE(bucket, at)
  return intent
}

export function timeOf(intent: Intent): number {
  return intent.bytes.readDoubleLE(keyBytesOf(intent))
}

export function bucketsOf(intent: Intent): number[] {
  const at = keyBytesOf(intent) + HEAD_BYTES
  return Array.from({length: (intent.bytes.length - at) / 2}, (_, i) => intent.bytes.readUInt16LE(at + 2 * i))
}
