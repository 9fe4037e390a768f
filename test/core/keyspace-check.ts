/** What must hold of every keyspace, checked node by node; and its contents as plain values. */
// For each node: `expect` takes a hundred times as long.
import {equal, ok} from 'node:assert/strict'
import {expect} from 'vitest'
import {BUCKET_COUNT} from '../../src/constants.ts'
import {
  FLAG_EXPIRES,
  expireAt,
  isLarge,
  keyLength,
  keyOffset,
  nodeFlags,
  ownerOf,
  pageBytes,
  tableOf,
  valueLength,
  valueOffset,
  word,
  isCompressed,
} from '../../src/core/storage/keyspace/node.ts'
import {DESCRIPTOR_BYTES} from '../../src/core/storage/keyspace/dict.ts'
import {Change} from '../../src/record/codec.ts'
import type {Engine} from '../../src/core/engine.ts'

/** Words of a descriptor, as dict.ts describes them. */
const D_LEVEL = 2
const D_SPLIT = 3

interface Sums {
  bytes: number
  nodes: number
  expiring: number
}

/** Counts, links, slots and bytes of the keyspace agree with what is in it. */
export function checkKeyspace(engine: Engine): void {
  const {keyspace} = engine
  checkIndexes(engine)
  const all: Sums = {bytes: 0, nodes: 0, expiring: 0}
  let keys = 0
  let expiringKeys = 0
  let savedBytes = 0
  const occupied: number[] = []
  const bytesOfBucket = new Map<number, number>()
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (keyspace.bucketCount(bucket) === 0) continue
    occupied.push(bucket)
    const bytesBefore = all.bytes
    const sums = checkTable(engine, keyspace.table(bucket), (node) => {
      savedBytes += keyspace.compressed.savedBytesOf(node)
      if (!isCompressed(keyspace.memory, node)) checkKey(engine, bucket, node, all)
    })
    keys += sums.nodes
    expiringKeys += sums.expiring
    add(all, sums)
    bytesOfBucket.set(bucket, all.bytes - bytesBefore)
  }
  expect(keyspace.keyCount).toBe(keys)
  expect(keyspace.expiringCount).toBe(expiringKeys)
  expect(bucketsWithKeys(engine)).toEqual(occupied)
  if (keyspace.hasGarbage) return
  expect(keyspace.wheel.size).toBe(all.expiring)
  expect(keyspace.memory.usedBytes).toBe(emptyBytes() + all.bytes)
  expect(keyspace.compressed.savedBytes).toBe(savedBytes)
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++)
    equal(keyspace.bucketBytes.of(bucket), bytesOfBucket.get(bucket) ?? 0)
}

/** No table has a name twice, and each hint of the look-ahead leads to a node that is still in its table. */
export function checkIndexes(engine: Engine): void {
  const {keyspace} = engine
  const {dict, memory} = keyspace
  const tables = bucketsWithKeys(engine).map((bucket) => keyspace.table(bucket))
  // The loop also visits the tables that it appends.
  for (const table of tables) {
    const names = new Set<string>()
    for (const node of nodesOf(engine, table)) {
      const name = latin1(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
      ok(!names.has(name), `the name ${name} is in a table twice`)
      names.add(name)
      if (dict.owner(table) === 0 && isLarge(memory, node)) tables.push(tableOf(memory, node))
    }
  }
  for (const [table, hints] of Map.groupBy(dict.hints(), (hint) => hint.table)) {
    const nodes = new Set(nodesOf(engine, table))
    for (const {node} of hints) ok(nodes.has(node), 'a hint leads to a freed node')
  }
}

function nodesOf({keyspace: {dict}}: Engine, table: number): number[] {
  const nodes: number[] = []
  for (let slot = 0; slot < dict.slots(table); slot++) dict.visit(table, slot, (node) => nodes.push(node))
  return nodes
}

/** Bytes in use by a keyspace without keys. */
export function emptyBytes(): number {
  return 16 + BUCKET_COUNT * DESCRIPTOR_BYTES
}

function bucketsWithKeys(engine: Engine): number[] {
  const buckets: number[] = []
  for (let bucket = engine.keyspace.nextBucket(0); bucket >= 0; bucket = engine.keyspace.nextBucket(bucket + 1))
    buckets.push(bucket)
  return buckets
}

function checkKey(engine: Engine, bucket: number, node: number, all: Sums): void {
  const {keyspace} = engine
  const {memory, types} = keyspace
  const type = types.of(node)
  equal(keyspace.bucketOf(node), bucket)
  if (type.parts === null) return
  expect(type.parts.count(node)).toBeGreaterThan(0)
  if (!isLarge(memory, node)) {
    let count = 0
    type.each(node, new Change(), () => count++)
    expect(count).toBe(type.parts.count(node))
    return
  }
  const table = tableOf(memory, node)
  expect(keyspace.dict.owner(table)).toBe(node)
  all.bytes += memory.capacity(table)
  const sums = checkTable(engine, table, (field) => equal(ownerOf(memory, field), table))
  add(all, sums)
}

function checkTable(engine: Engine, table: number, visit: (node: number) => void): Sums {
  const {dict, memory} = engine.keyspace
  const sums: Sums = {bytes: engine.keyspace.dict.tableBytes(table), nodes: 0, expiring: 0}
  const slots = dict.slots(table)
  for (let slot = 0; slot < slots; slot++) {
    dict.visit(table, slot, (node) => {
      sums.nodes++
      sums.bytes += memory.capacity(node)
      if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0) sums.expiring++
      const bytes = pageBytes(memory, node)
      const hash = engine.keyspace.hash(bytes, keyOffset(memory, node), keyLength(memory, node))
      equal(hash, engine.keyspace.hashOf(node))
      equal(slotOf(engine, table, hash), slot)
      equal(dict.find(table, hash, bytes, keyOffset(memory, node), keyLength(memory, node)), node)
      visit(node)
    })
  }
  expect(dict.count(table)).toBe(sums.nodes)
  expect(dict.expiring(table)).toBe(sums.expiring)
  expect(slots).toBeLessThanOrEqual(Math.max(4, sums.nodes * 4))
  return sums
}

function slotOf(engine: Engine, table: number, hash: number): number {
  const {memory} = engine.keyspace
  const level = word(memory, table, D_LEVEL)
  const low = hash & ((1 << level) - 1)
  return low < word(memory, table, D_SPLIT) ? hash & ((1 << (level + 1)) - 1) : low
}

function add(all: Sums, sums: Sums): void {
  all.bytes += sums.bytes
  all.expiring += sums.expiring
}

export interface PlainField {
  readonly value: string
  readonly at: number
}

export interface PlainKey {
  readonly at: number
  readonly value: string | Record<string, PlainField>
}

/** Everything in the keyspace, expired or not. */
export function contents(engine: Engine): Record<string, PlainKey> {
  const {keyspace} = engine
  const {memory, dict, types} = keyspace
  const keys: Record<string, PlainKey> = {}
  for (const bucket of bucketsWithKeys(engine)) {
    const table = keyspace.table(bucket)
    for (let slot = 0; slot < dict.slots(table); slot++) {
      dict.visit(table, slot, (node) => {
        const key = latin1(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
        keys[key] = {
          at: expireAt(memory, node),
          value: keyspace.compressed.reading(bucket, node, (plain) =>
            (types.of(plain).parts === null ? text : fields)(engine, plain),
          ),
        }
      })
    }
  }
  return keys
}

function text(engine: Engine, node: number): string {
  const {memory} = engine.keyspace
  return latin1(pageBytes(memory, node), valueOffset(memory, node), valueLength(memory, node))
}

function fields({keyspace}: Engine, node: number): Record<string, PlainField> {
  const found: Record<string, PlainField> = {}
  keyspace.types.of(node).each(node, new Change(), ({part, partOff, partLen, value, valueOff, valueLen, at}) => {
    found[latin1(part, partOff, partLen)] = {value: latin1(value, valueOff, valueLen), at}
  })
  return found
}

function latin1(bytes: Buffer, from: number, length: number): string {
  return bytes.toString('latin1', from, from + length)
}
