/** Encodes the values of a stream's parts. stream-store.ts describes them. */
import {viewOf} from '../../../../base/bytes.ts'
import {areFields} from './fields.ts'
import {readId, writeWideId} from './id.ts'
import {RECORDED_BYTES} from './head.ts'
import {
  ENTRY,
  GROUPS,
  GROUP_AT,
  HEAD,
  KIND_AT,
  OF_CONSUMER,
  OF_PENDING,
  PENDING_ID_AT,
  isPartName,
} from './part-name.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Id} from './id.ts'
import type {PartName} from './part-name.ts'
import type {Block} from './block.ts'

/** The type number of streams in part records (PART_TYPES). */
export const PART_OF_STREAM = 4
export const GROUP_BYTES = 24
export const CONSUMER_BYTES = 16
export const PENDING_BYTES = 10
const PENDING_BYTES_MAX = PENDING_BYTES + 8

/** The value of a group's `entriesRead` when the count is unknown. */
export const NOT_KNOWN = -1n

export interface Group {
  readonly number: number
  readonly name: Buffer
  lastId: Id
  /**
   * Redis' `entries-read`: how many entries were ever added up to and including the last delivered one, or NOT_KNOWN.
   */
  entriesRead: bigint
}

export interface Consumer {
  readonly number: number
  readonly name: Buffer
  /**
   * Unix ms. `seen` is the consumer's last attempt to read or claim. `active` is its last successful one, or -1 if
   * there was none.
   */
  seen: number
  active: number
}

export interface Pending {
  readonly id: Id
  readonly consumer: number
  /** The time of the last delivery, in Unix ms. */
  readonly time: number
  readonly deliveries: bigint
}

export function groupValue({lastId, entriesRead, name}: Pick<Group, 'lastId' | 'entriesRead' | 'name'>): Buffer {
  const value = Buffer.allocUnsafe(GROUP_BYTES + name.length)
  value.writeBigInt64BE(entriesRead)
  writeWideId(viewOf(value), 8, lastId)
  name.copy(value, GROUP_BYTES)
  return value
}

export function consumerValue({seen, active, name}: Pick<Consumer, 'seen' | 'active' | 'name'>): Buffer {
  const value = Buffer.allocUnsafe(CONSUMER_BYTES + name.length)
  value.writeBigInt64BE(BigInt(seen))
  value.writeBigInt64BE(BigInt(active), 8)
  name.copy(value, CONSUMER_BYTES)
  return value
}

export function pendingValue({consumer, time, deliveries}: Omit<Pending, 'id'>): Buffer {
  const count = Buffer.allocUnsafe(8)
  count.writeBigUInt64BE(BigInt.asUintN(64, deliveries))
  let from = 0
  while (from < 8 && count[from] === 0) from++
  const value = Buffer.allocUnsafe(PENDING_BYTES + 8 - from)
  value.writeUInt32BE(consumer)
  value.writeUIntBE(time, 4, 6)
  count.copy(value, PENDING_BYTES, from)
  return value
}

/** Decodes the cursor's current part as a pending entry of this group. Returns null if it is any other part. */
export function pendingAt({at}: {readonly at: Block}, name: PartName, group: number): Pending | null {
  at.readName(name)
  const {bytes} = name
  if (bytes[0] !== GROUPS || bytes.readUInt32BE(GROUP_AT) !== group || bytes[KIND_AT] !== OF_PENDING) return null
  let deliveries = 0n
  for (let i = at.valueOff + PENDING_BYTES; i < at.next; i++) deliveries = (deliveries << 8n) | BigInt(at.bytes[i]!)
  return {
    id: readId(bytes, PENDING_ID_AT),
    consumer: at.bytes.readUInt32BE(at.valueOff),
    time: at.bytes.readUIntBE(at.valueOff + 4, 6),
    deliveries,
  }
}

/**
 * True if the record is a well-formed stream part, as a master would write it. RESTORE can supply arbitrary records.
 */
export function isPart({part, partOff, partLen, value, valueOff, valueLen}: Change): boolean {
  if (!isPartName(part, partOff, partLen)) return false
  const kind = part[partOff]
  if (kind === HEAD) return valueLen === RECORDED_BYTES
  if (kind === ENTRY) return areFields(value, valueOff, valueLen)
  const of = part[partOff + KIND_AT]
  if (of === OF_PENDING) return valueLen >= PENDING_BYTES && valueLen <= PENDING_BYTES_MAX
  return valueLen >= (of === OF_CONSUMER ? CONSUMER_BYTES : GROUP_BYTES)
}
