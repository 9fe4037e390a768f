/**
 * The canonical snapshot of a bucket: the same contents give the same bytes, whatever their history or layout in
 * memory. Two copies of a bucket are equal if these snapshots are, so a hash of the snapshot is a hash of the state.
 *
 *   for each key, in byte order:  u32 length, key, type (TYPE_* of node.ts, plus 128 if blessed),
 *                                 expiry (float64, Unix ms, Infinity = none), then
 *     for a string                u32 length, value
 *     for a value with parts      u32 count, then for each part, in byte order:
 *                                 u32 length, part, expiry, u32 length, value
 *
 * It is built in one step, so use it for tests and checks, not for large buckets on a serving node.
 */
import {Change} from '../../../record/codec.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from './node.ts'
import type {Keyspace} from './keyspace.ts'

const BLESSED = 128

interface Part {
  readonly name: Buffer
  readonly value: Buffer
  readonly at: number
}

/** The bucket's contents in canonical form; empty for an empty bucket. */
export function canonicalSnapshot(keyspace: Keyspace, bucket: number): Buffer {
  const pieces: Buffer[] = []
  for (const {key, node} of sortedKeys(keyspace, bucket)) {
    const type = keyspace.types.of(node)
    const parts = keyspace.compressed.reading(bucket, node, (plain) => sortedParts(keyspace, plain))
    pieces.push(
      ...bytes(key),
      Buffer.from([type.code | (keyspace.blessed.has(bucket, node) ? BLESSED : 0)]),
      time(expireAt(keyspace.memory, node)),
    )
    if (type.parts === null) {
      pieces.push(...bytes(parts[0]!.value))
      continue
    }
    pieces.push(size(parts.length))
    for (const part of parts) pieces.push(...bytes(part.name), time(part.at), ...bytes(part.value))
  }
  return Buffer.concat(pieces)
}

function sortedKeys(keyspace: Keyspace, bucket: number): {key: Buffer; node: number}[] {
  const {memory, dict} = keyspace
  const table = keyspace.table(bucket)
  const keys: {key: Buffer; node: number}[] = []
  const slots = dict.slots(table)
  for (let slot = 0; slot < slots; slot++) {
    dict.visit(table, slot, (node) => {
      const from = keyOffset(memory, node)
      keys.push({key: pageBytes(memory, node).subarray(from, from + keyLength(memory, node)), node})
    })
  }
  return keys.sort((a, b) => Buffer.compare(a.key, b.key))
}

function sortedParts(keyspace: Keyspace, node: number): Part[] {
  const parts: Part[] = []
  keyspace.types.of(node).each(node, new Change(), ({part, partOff, partLen, value, valueOff, valueLen, at}) => {
    const name = Buffer.from(part.subarray(partOff, partOff + partLen))
    parts.push({name, value: Buffer.from(value.subarray(valueOff, valueOff + valueLen)), at})
  })
  return parts.sort((a, b) => Buffer.compare(a.name, b.name))
}

function size(count: number): Buffer {
  const buffer = Buffer.alloc(4)
  buffer.writeUInt32LE(count)
  return buffer
}

function time(at: number): Buffer {
  const buffer = Buffer.alloc(8)
  buffer.writeDoubleLE(at)
  return buffer
}

function bytes(content: Buffer): [Buffer, Buffer] {
  return [size(content.length), content]
}
