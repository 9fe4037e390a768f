/** The head of a node: what is written is read again, in the short form and in the long one. */
import {expect, test} from 'vitest'
import {viewOf} from '../../../../src/base/bytes.ts'
import {KIND_NODES, Memory} from '../../../../src/core/storage/keyspace/memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_PLAIN,
  IDLE_SECONDS_MAX,
  NO_EXPIRY,
  TYPE_PART,
  blockBytes,
  expireAt,
  flagsOfType,
  idleSeconds,
  keyEquals,
  keyLength,
  keyOffset,
  nodeFlags,
  ownerOf,
  pageBytes,
  reuseNode,
  setExpireAt,
  setUsed,
  setValueLength,
  valueLength,
  valueOffset,
  valueRoom,
  writeBytes,
  writeHead,
} from '../../../../src/core/storage/keyspace/node.ts'

const CLOCK = 1_800_000_000
const AT = 8_640_000_000_000_000

function make(memory: Memory, flags: number, key: Buffer, value: Buffer, used: number): number {
  const node = memory.alloc(blockBytes(flags, key.length, value.length), KIND_NODES)
  writeHead(memory, node, flags, key.length, value.length, used)
  if ((flags & FLAG_EXPIRES) !== 0) setExpireAt(memory, node, AT)
  writeBytes(memory, node, keyOffset(memory, node), key, 0, key.length)
  writeBytes(memory, node, valueOffset(memory, node), value, 0, value.length)
  return node
}

function valueOf(memory: Memory, node: number): Buffer {
  const from = valueOffset(memory, node)
  return pageBytes(memory, node).subarray(from, from + valueLength(memory, node))
}

const LENGTHS = [0, 1, 13, 254, 255, 256, 70_000]
const PART = flagsOfType(TYPE_PART)
const KINDS = [FLAG_PLAIN, FLAG_PLAIN | FLAG_EXPIRES, FLAG_PLAIN | PART, FLAG_PLAIN | PART | FLAG_EXPIRES]

test.each(KINDS)('node: with flags %i it holds keys and values of every length', (flags) => {
  const memory = new Memory()
  const owner = -123_456_789
  for (const keyBytes of LENGTHS) {
    for (const valueBytes of LENGTHS) {
      const key = Buffer.alloc(keyBytes, 'k')
      const value = Buffer.alloc(valueBytes, 'v')
      const node = make(memory, flags, key, value, owner)
      expect(nodeFlags(memory, node)).toBe(flags)
      expect(keyLength(memory, node)).toBe(keyBytes)
      expect(keyEquals(memory, node, viewOf(key), 0, keyBytes)).toBe(true)
      const other = Buffer.alloc(keyBytes + 1, 'k')
      expect(keyEquals(memory, node, viewOf(other), 0, keyBytes + 1)).toBe(false)
      for (const length of LENGTHS.filter((less) => less < keyBytes)) {
        expect(keyEquals(memory, node, viewOf(other), 0, length)).toBe(false)
      }
      expect(valueOf(memory, node).equals(value)).toBe(true)
      expect(expireAt(memory, node)).toBe((flags & FLAG_EXPIRES) !== 0 ? AT : NO_EXPIRY)
      if ((flags & PART) !== 0) expect(ownerOf(memory, node)).toBe(owner)
    }
  }
})

test('node: a value grows and shrinks within its room, and the key stays', () => {
  const memory = new Memory()
  const key = Buffer.from('a key')
  for (const valueBytes of LENGTHS) {
    const node = make(memory, FLAG_PLAIN, key, Buffer.alloc(valueBytes, 'v'), CLOCK)
    const room = valueRoom(memory, node)
    expect(room).toBeGreaterThanOrEqual(valueBytes)
    for (const length of [0, room]) {
      setValueLength(memory, node, length)
      expect(valueLength(memory, node)).toBe(length)
      expect(keyEquals(memory, node, viewOf(key), 0, key.length)).toBe(true)
    }
  }
})

test('node: a block is used again only for a value that takes just such a one', () => {
  const memory = new Memory()
  const key = Buffer.from('a key')
  for (const before of LENGTHS) {
    for (const after of [...LENGTHS, before, before + 1]) {
      const node = make(memory, FLAG_PLAIN, key, Buffer.alloc(before, 'v'), CLOCK)
      const fresh = make(memory, FLAG_PLAIN, key, Buffer.alloc(after, 'v'), CLOCK)
      const at = reuseNode(memory, node, FLAG_PLAIN, after, CLOCK)
      const isSame =
        memory.capacity(node) === memory.capacity(fresh) && keyOffset(memory, node) % 8 === keyOffset(memory, fresh) % 8
      expect(at >= 0, `${before} -> ${after}`).toBe(isSame)
      expect(valueLength(memory, node)).toBe(isSame ? after : before)
      expect(keyEquals(memory, node, viewOf(key), 0, key.length)).toBe(true)
    }
  }
})

test('node: idle time is told to the second for half a year, and a clock that was set back makes no key old', () => {
  const memory = new Memory()
  const node = make(memory, FLAG_PLAIN, Buffer.from('k'), Buffer.from('v'), CLOCK)
  for (const idle of [0, 1, 3600, 86_400 * 180, IDLE_SECONDS_MAX])
    expect(idleSeconds(memory, node, CLOCK + idle)).toBe(idle)
  expect(idleSeconds(memory, node, CLOCK - 3600)).toBe(0)
  setUsed(memory, node, CLOCK + 10)
  expect(idleSeconds(memory, node, CLOCK + 30)).toBe(20)
  expect(nodeFlags(memory, node)).toBe(FLAG_PLAIN)
})
