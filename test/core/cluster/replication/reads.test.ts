/** Which changes a reply waits for: those of the keys that it speaks of, not of all that lie in their bucket. */
import {beforeEach, describe, expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {Stage, type Client} from '../../server-support.ts'
import {Gate} from '../../../../src/core/cluster/replication/gate.ts'
import type {ReplicaSets} from '../../../../src/core/cluster/replication/replica-sets.ts'

const TAG = Buffer.from('{room}')
const BUCKET = keyBucket(TAG, 0, TAG.length)
const WRITES: readonly (readonly string[])[] = [
  ['SET', '{room}a', '2'],
  ['APPEND', '{room}a', '2'],
  ['DEL', '{room}a'],
  ['PEXPIRE', '{room}a', '5000'],
  ['GETDEL', '{room}a'],
  ['HSET', '{room}map', 'f', '2'],
  ['HDEL', '{room}map', 'f'],
  ['HPEXPIRE', '{room}map', '5000', 'FIELDS', '1', 'f'],
]

let stage: Stage
let client: Client
let gate: Gate
/** Copies have all changes up to this turn. */
let clean: number

beforeEach(() => {
  stage = new Stage()
  client = stage.connect()
  const {effects} = stage.engine
  clean = Infinity
  const sets = {
    isClean: (_: number, ticket: number) => ticket <= clean,
    isWritten: () => true,
  } as unknown as ReplicaSets
  const host = {release: () => undefined, abort: () => undefined}
  gate = stage.engine.gate = new Gate(stage.engine.effects, sets, host, () => undefined)
  gate.leaseUntil = Infinity
  effects.listen(BUCKET, new RecordWriter())
  for (const setUp of ['SET {room}a 1', 'SET {room}b 1', 'HSET {room}map f 1 g 1']) client.call(...setUp.split(' '))
  gate.seal(client.session, 0)
  clean = effects.ticket++
})

/** True if the reply may leave at once. */
function isTold(...args: readonly string[]): boolean {
  client.call(...args)
  return gate.seal(client.session, 0) === null
}

describe.each(WRITES)('after %s %s', (...write) => {
  test('a read of that key waits until the copies have it, and a read of another does not', () => {
    expect(isTold(...write)).toBe(false)
    const isMap = write[1] === '{room}map'
    expect(isTold(isMap ? 'HGET' : 'GET', write[1]!, ...(isMap ? ['f'] : []))).toBe(false)
    expect(isTold('MGET', '{room}b', write[1]!)).toBe(false)
    expect(isTold('GET', '{room}b')).toBe(true)
    expect(isTold('GET', '{room}never')).toBe(true)
    clean = Infinity
    expect(isTold('EXISTS', write[1]!)).toBe(true)
  })
})

test('all reads of a bucket wait for a change of more than one key', () => {
  expect(isTold('RENAME', '{room}a', '{room}c')).toBe(false)
  expect(isTold('GET', '{room}b')).toBe(false)
})

test('a write that changed nothing waits for nobody else', () => {
  expect(isTold('SET', '{room}a', '2')).toBe(false)
  expect(isTold('SET', '{room}b', '2', 'NX')).toBe(true)
  expect(isTold('SET', '{room}a', '2', 'NX')).toBe(false)
})

test('SORT waits for the keys that its patterns form', () => {
  isTold('RPUSH', '{room}list', 'a')
  clean = stage.engine.effects.ticket++
  expect(isTold('SET', '{room}a', '2')).toBe(false)
  expect(isTold('SORT_RO', '{room}list', 'ALPHA')).toBe(true)
  expect(isTold('SORT_RO', '{room}list', 'ALPHA', 'GET', '{room}*')).toBe(false)
})

test('a count of all keys waits for all changes', () => {
  expect(isTold('SET', '{room}a', '2')).toBe(false)
  expect(isTold('DBSIZE')).toBe(false)
})

test('a key that went to make room, or whose time came, is waited for', () => {
  const {engine} = stage
  const find = (key: string): number => {
    const bytes = Buffer.from(key)
    return engine.keyspace.find(BUCKET, engine.keyspace.hash(bytes, 0, bytes.length), bytes, 0, bytes.length)
  }
  engine.effects.evict(BUCKET, find('{room}a'))
  expect(isTold('GET', '{room}a')).toBe(false)
  expect(isTold('GET', '{room}b')).toBe(true)
})
