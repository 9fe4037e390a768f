/** A master finds its heavy buckets, and the map hears of them seldom. */
import {beforeEach, expect, test} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {Weigher, WEIGHT_FALL_MS} from '../../../../src/core/cluster/planner/weigher.ts'
import {TestEngine} from '../../support.ts'
import {makeMap, mustApply, nodeId} from '../make.ts'
import type {ClusterMap} from '../../../../src/core/cluster/map/cluster-map.ts'

const MB = 1_000_000
const TAGS = ['a', 'b', 'c', 'd', 'e']
const bucketOf = (tag: string): number => keyBucket(Buffer.from(tag), 0, tag.length)

let subject: TestEngine
let map: ClusterMap
let weigher: Weigher
let now: number

beforeEach(() => {
  subject = new TestEngine()
  map = makeMap()
  map.level = 5
  now = 0
  const masterEpoch = new Uint32Array(BUCKET_COUNT)
  for (const tag of TAGS) masterEpoch[bucketOf(tag)] = 1
  const {effects} = subject.engine
  weigher = new Weigher({
    effects,
    masterEpoch,
    selfId: nodeId(0),
    map: () => map,
    propose: (entry) => mustApply(map, entry),
  })
  weigher.heavyBytesMin = MB
})

function push(key: string, bytes: number): void {
  for (let left = bytes; left > 0; left -= 10_000) subject.run('RPUSH', key, 'v'.repeat(10_000))
}

/** The weights in whole MB, so much later. */
function after(ms = 5_000): number[] {
  for (const until = now + ms; now < until; now += 25) weigher.tick(now)
  return [...map.weights.values()].map(({bytes}) => Math.round(bytes / MB))
}

test('one queue among many small keys of its bucket is found, and counts once', () => {
  for (let i = 0; i < 20_000; i++) subject.run('SET', `{a}${i}`, 'v'.repeat(80))
  push('a', 4 * MB)
  expect(after()).toEqual([6])
})

test('buckets that are all large are not heavy', () => {
  for (const tag of TAGS) push(tag, 2 * MB)
  expect(after()).toEqual([])
})

test('a queue that fills and drains keeps its weight until it has stayed small', () => {
  const {revision} = map
  for (let i = 0; i < 4; i++) {
    push('a', 2 * MB)
    expect(after()).toEqual([2])
    subject.run('DEL', 'a')
    expect(after(WEIGHT_FALL_MS / 2)).toEqual([2])
  }
  expect(map.revision).toBe(revision + 1)
  expect(after(WEIGHT_FALL_MS)).toEqual([])
})

test('a weight stands still while the leader balances', () => {
  map.isBalancing = true
  push('a', 2 * MB)
  expect(after()).toEqual([2])
  push('a', 2 * MB)
  expect(after()).toEqual([2])
  map.isBalancing = false
  expect(after()).toEqual([4])
})

test('the size that a restore announces for an empty bucket stands as it was given', () => {
  const announced = {bucket: bucketOf('a'), bytes: 2 * MB, usualBytes: 10}
  mustApply(map, {type: 'weights', node: nodeId(0), weights: [announced]})
  after(WEIGHT_FALL_MS / 2)
  expect([...map.weights.values()]).toEqual([announced])
})
