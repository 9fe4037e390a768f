/**
 * Groups of a stream and their consumers, read from their parts (stream-store.ts). They are found by a number that
 * begins with a hash of their name.
 */
import {readWideId} from './id.ts'
import {PartCursor} from './part-cursor.ts'
import {
  CONSUMER_AT,
  GROUPS,
  GROUP_AT,
  KIND_AT,
  NOBODY,
  NUMBERS_OF_HASH,
  OF_CONSUMER,
  OF_CONSUMER_PENDING,
  OF_GROUP,
  PartName,
  firstNumber,
} from './part-name.ts'
import {CONSUMER_BYTES, GROUP_BYTES} from './part-value.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {Consumer, Group} from './part-value.ts'
import type {PartStore} from './part-store.ts'

export class GroupReader {
  readonly #cursor: PartCursor
  readonly #name = new PartName()

  constructor(memory: Memory, parts: PartStore) {
    this.#cursor = new PartCursor(memory, parts)
  }

  /** The group of this name, or null. */
  group(node: number, name: Buffer): Group | null {
    const first = firstNumber(name)
    for (let number = first; ;) {
      const group = this.groupFrom(node, number)
      if (group === null || group.number >= first + NUMBERS_OF_HASH) return null
      if (group.name.equals(name)) return group
      number = group.number + 1
    }
  }

  has(node: number, number: number): boolean {
    return this.groupFrom(node, number)?.number === number
  }

  /** Returns all groups, sorted by name. */
  groups(node: number): Group[] {
    const groups: Group[] = []
    for (let group = this.groupFrom(node, 0); group !== null; group = this.groupFrom(node, group.number + 1)) {
      groups.push(group)
    }
    return groups.sort((a, b) => a.name.compare(b.name))
  }

  /** The first group with this number or a higher one. */
  groupFrom(node: number, number: number): Group | null {
    const {at} = this.#cursor
    let next = number
    for (;;) {
      if (!this.#cursor.seek(node, this.#name.group(next))) return null
      at.readName(this.#name)
      const {bytes} = this.#name
      if (bytes[0] !== GROUPS) return null
      next = bytes.readUInt32BE(GROUP_AT)
      if (bytes[KIND_AT] === OF_GROUP) break
      next++
    }
    const from = at.valueOff
    return {
      number: next,
      name: Buffer.from(at.bytes.subarray(from + GROUP_BYTES, at.next)),
      lastId: readWideId(at.view, from + 8),
      entriesRead: at.bytes.readBigInt64BE(from),
    }
  }

  /** The consumer of this name in the group, or null. */
  consumer(node: number, group: number, name: Buffer): Consumer | null {
    const first = firstNumber(name)
    for (const consumer of this.#consumersFrom(node, group, first)) {
      if (consumer.number >= first + NUMBERS_OF_HASH) break
      if (consumer.name.equals(name)) return consumer
    }
    return null
  }

  /** Returns all consumers of a group, sorted by name. */
  consumers(node: number, group: number): Consumer[] {
    return [...this.#consumersFrom(node, group, 0)].sort((a, b) => a.name.compare(b.name))
  }

  /** The first consumer of the group with this number or a higher one. */
  consumerFrom(node: number, group: number, number: number): Consumer | null {
    if (number >= 2 ** 32) return null
    const [consumer] = this.#consumersFrom(node, group, number)
    return consumer ?? null
  }

  /** Returns the group's consumers that have pending entries, sorted by name, each with its number of them. */
  pendingByConsumer(node: number, group: number): {readonly name: Buffer; readonly count: number}[] {
    const found: {name: Buffer; count: number}[] = []
    const {bytes} = this.#name
    for (let number = 0; this.#cursor.seek(node, this.#name.allOfConsumer(group, number)); number++) {
      this.#cursor.at.readName(this.#name)
      if (bytes.readUInt32BE(GROUP_AT) !== group || bytes[KIND_AT] !== OF_CONSUMER_PENDING) break
      number = bytes.readUInt32BE(CONSUMER_AT)
      const consumer = this.consumerFrom(node, group, number)
      if (consumer?.number === number) found.push({name: consumer.name, count: this.countPending(node, group, number)})
    }
    return found.sort((a, b) => a.name.compare(b.name))
  }

  countConsumers(node: number, group: number): number {
    if (!this.#cursor.seek(node, this.#name.kind(group, OF_CONSUMER))) return 0
    return this.#cursor.countUntil(this.#name.kind(group, OF_CONSUMER + 1), Infinity)
  }

  /**
   * The name of the consumer with this number. Empty for NOBODY, and for a consumer that is missing after a gap in a
   * log.
   */
  nameOf(node: number, group: number, number: number): Buffer {
    const consumer = this.consumerFrom(node, group, number)
    return consumer?.number === number ? consumer.name : Buffer.alloc(0)
  }

  /**
   * A consumer for the group's entries that XNACK gave back, for formats and servers in which every entry needs one.
   * Null if there are no such entries.
   */
  standIn(node: number, group: number): Consumer | null {
    if (this.countPending(node, group, NOBODY) === 0) return null
    let name = Buffer.alloc(0)
    while (this.consumer(node, group, name) !== null) name = Buffer.alloc(name.length + 1, ' ')
    return {number: NOBODY, name, seen: 0, active: -1}
  }

  *#consumersFrom(node: number, group: number, number: number): Generator<Consumer> {
    const {at} = this.#cursor
    const name = this.#name
    let isThere = this.#cursor.seek(node, name.consumer(group, number))
    for (; isThere; isThere = this.#cursor.forward()) {
      at.readName(name)
      if (name.bytes.readUInt32BE(GROUP_AT) !== group || name.bytes[KIND_AT] !== OF_CONSUMER) return
      const from = at.valueOff
      yield {
        number: name.bytes.readUInt32BE(CONSUMER_AT),
        name: Buffer.from(at.bytes.subarray(from + CONSUMER_BYTES, at.next)),
        seen: Number(at.bytes.readBigInt64BE(from)),
        active: Number(at.bytes.readBigInt64BE(from + 8)),
      }
    }
  }

  /** The number of pending entries of a group, or of one of its consumers if `consumer` is given. */
  countPending(node: number, group: number, consumer = -1): number {
    const name = this.#name
    if (consumer < 0) name.kind(group, OF_CONSUMER_PENDING)
    else name.allOfConsumer(group, consumer)
    if (!this.#cursor.seek(node, name)) return 0
    if (consumer < 0) name.kind(group, OF_CONSUMER_PENDING + 1)
    else name.allOfConsumer(group, consumer + 1)
    return this.#cursor.countUntil(name, Infinity)
  }

  /** Returns an unused number for a new group of this name, or -1 if all numbers for the name's hash are taken. */
  freeGroup(node: number, name: Buffer): number {
    const first = firstNumber(name)
    let free = first
    if (node === 0) return free
    while (this.has(node, free)) free++
    return free < first + NUMBERS_OF_HASH ? free : -1
  }

  /**
   * Returns an unused number for a new consumer of this name in the group, or -1 if all numbers for the name's hash are
   * taken.
   */
  freeConsumer(node: number, group: number, name: Buffer): number {
    const first = firstNumber(name)
    let free = first
    for (const {number} of this.#consumersFrom(node, group, first)) {
      if (number !== free) break
      free++
    }
    return free < first + NOBODY ? free : -1
  }
}
