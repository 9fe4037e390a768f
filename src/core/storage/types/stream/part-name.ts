/**
 * The names of a stream's parts. Parts are stored in the byte order of their names:
 *
 *   0                       the stream itself: its last id, highest deleted id, and count of entries ever added
 *   1 id                    an entry
 *   2 group 0               a group
 *   2 group 1 consumer      one of the group's consumers
 *   2 group 2 id            a pending entry of the group
 *   2 group 3 consumer id   that pending entry again, listed by consumer. It is derived, and so in no record
 *
 * Groups and consumers are identified by four-byte numbers. The upper half is a hash of the name, so a lookup by name
 * checks only a few candidates.
 */
import {crc16} from '../../../../base/crc16.ts'
import {idEnd, writeId} from './id.ts'
import type {Id} from './id.ts'

export const NAME_BYTES_MAX = 32

export const HEAD = 0
export const ENTRY = 1
export const GROUPS = 2
/** The values of the kind byte, which follows the group's number in a name. */
export const OF_GROUP = 0
export const OF_CONSUMER = 1
export const OF_PENDING = 2
export const OF_CONSUMER_PENDING = 3

/** The offsets within a name of the group's number, the kind byte, the consumer's number and the ids. */
export const GROUP_AT = 1
export const KIND_AT = 5
export const ENTRY_ID_AT = 1
export const PENDING_ID_AT = 6
export const CONSUMER_AT = 6
export const CONSUMER_PENDING_ID_AT = 10

/** The number of distinct group or consumer numbers that are available to names with the same hash. */
export const NUMBERS_OF_HASH = 0x10000
/** The consumer number of the pending entries that XNACK gave back. No consumer has it. */
export const NOBODY = NUMBERS_OF_HASH - 1

export class PartName {
  readonly bytes = Buffer.alloc(NAME_BYTES_MAX)
  length = 0

  /** Sets this name to a copy of `bytes[off, off + length)`. */
  read(bytes: Buffer, off: number, length: number): this {
    for (let i = 0; i < length; i++) this.bytes[i] = bytes[off + i]!
    this.length = length
    return this
  }

  head(): this {
    this.bytes[0] = HEAD
    this.length = 1
    return this
  }

  entry(id: Id): this {
    this.bytes[0] = ENTRY
    this.length = writeId(this.bytes, ENTRY_ID_AT, id)
    return this
  }

  /** Sets this name to a bound that sorts after all entries and before all groups. */
  groups(): this {
    this.bytes[0] = GROUPS
    this.length = 1
    return this
  }

  /** Sets this name to a bound that sorts before all parts of the group. For `group` 2^32 it sorts after all groups. */
  allOfGroup(group: number): this {
    this.bytes[0] = GROUPS + Math.floor(group / 2 ** 32)
    this.bytes.writeUInt32BE(group % 2 ** 32, GROUP_AT)
    this.length = KIND_AT
    return this
  }

  /** Sets this name to a bound that sorts before all of the group's parts of this kind. */
  kind(group: number, kind: number): this {
    this.allOfGroup(group)
    this.bytes[KIND_AT] = kind
    this.length = KIND_AT + 1
    return this
  }

  group(group: number): this {
    return this.kind(group, OF_GROUP)
  }

  consumer(group: number, consumer: number): this {
    this.kind(group, OF_CONSUMER)
    this.length = this.bytes.writeUInt32BE(consumer, CONSUMER_AT)
    return this
  }

  /** Sets this name to a bound that sorts before all pending entries of the consumer. */
  allOfConsumer(group: number, consumer: number): this {
    this.kind(group, OF_CONSUMER_PENDING + Math.floor(consumer / 2 ** 32))
    this.length = this.bytes.writeUInt32BE(consumer % 2 ** 32, CONSUMER_AT)
    return this
  }

  /** Sets this name to a bound that sorts after all pending entries of the group. */
  behindPending(group: number): this {
    return this.kind(group, OF_PENDING + 1)
  }

  pending(group: number, id: Id): this {
    this.kind(group, OF_PENDING)
    this.length = writeId(this.bytes, PENDING_ID_AT, id)
    return this
  }

  pendingOf(group: number, consumer: number, id: Id): this {
    this.kind(group, OF_CONSUMER_PENDING)
    this.bytes.writeUInt32BE(consumer, CONSUMER_AT)
    this.length = writeId(this.bytes, CONSUMER_PENDING_ID_AT, id)
    return this
  }
}

/** The lowest number that a group or consumer of this name may have. */
export function firstNumber(name: Buffer): number {
  return crc16(name, 0, name.length) * NUMBERS_OF_HASH
}

/** True if these bytes are a well-formed name of a part that may appear in a record. */
export function isPartName(bytes: Buffer, off: number, length: number): boolean {
  const end = off + length
  if (length === 0 || length > NAME_BYTES_MAX) return false
  if (bytes[off] === HEAD) return length === 1
  if (bytes[off] === ENTRY) return idEnd(bytes, off + ENTRY_ID_AT, end) === end
  if (bytes[off] !== GROUPS || length <= KIND_AT) return false
  const kind = bytes[off + KIND_AT]!
  if (kind === OF_PENDING) return idEnd(bytes, off + PENDING_ID_AT, end) === end
  return length === (kind === OF_GROUP ? KIND_AT + 1 : kind === OF_CONSUMER ? CONSUMER_AT + 4 : 0)
}
