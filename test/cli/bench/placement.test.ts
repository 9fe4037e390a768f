import {describe, expect, test} from 'vitest'
import {keyBucket} from '../../../src/base/crc16.ts'
import {prefixForAllMasters, temporaryPrefix} from '../../../src/cli/bench/own-keys.ts'
import {Placement} from '../../../src/cli/bench/placement.ts'
import {keyName} from '../../../src/cli/bench/requests.ts'
import {SlotMap} from '../../../src/client/routing/slot-map.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'

const space = {prefix: 'p:', size: 2_000}

/** A map in which these ports take turns with the buckets. */
const mapOf = (...ports: number[]): SlotMap =>
  new SlotMap(
    ports.map((port) => ({host: 'h', port})),
    Int16Array.from({length: BUCKET_COUNT}, (_, bucket) => bucket % ports.length),
  )

const lanes = [...Array(12).keys()]
const homes = (placement: Placement): number[] => lanes.map((lane) => placement.homeOf(lane).port)
const perPort = (placement: Placement): Record<number, number> => {
  const counts: Record<number, number> = {}
  for (const port of homes(placement)) counts[port] = (counts[port] ?? 0) + 1
  return counts
}

/** All elements of an operation, each at the master that the map names. */
function expectChoices(placement: Placement, map: SlotMap): void {
  const chosen = new Map(lanes.map((lane) => [placement.homeOf(lane).port, placement.choiceOf(lane)]))
  for (const [index, name] of (['get', 'hset'] as const).entries()) {
    const seen = [...chosen].flatMap(([port, choice]) => {
      const elements = [...choice[index]!]
      for (const element of elements) {
        const key = Buffer.from(keyName(space, name, element))
        expect(map.ownerOf(keyBucket(key, 0, key.length))?.port).toBe(port)
      }
      return elements
    })
    expect(seen.sort((a, b) => a - b)).toEqual([...Array(space.size).keys()])
  }
}

describe('lanes and masters', () => {
  test('are spread evenly, each over what its master holds', () => {
    const map = mapOf(1, 2, 3)
    const placement = new Placement(map, space, ['get', 'hset'], lanes.length)
    expect(perPort(placement)).toEqual({1: 4, 2: 4, 3: 4})
    expectChoices(placement, map)
  })

  test('a node that joins takes its share of the lanes, and the others stay where they are', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get', 'hset'], lanes.length)
    const before = lanes.map((lane) => placement.homeOf(lane))
    const map = mapOf(3, 4, 1, 2)
    expect(placement.update(map)).toBe(true)
    expect(perPort(placement)).toEqual({1: 3, 2: 3, 3: 3, 4: 3})
    expect(lanes.filter((lane) => placement.homeOf(lane) !== before[lane])).toHaveLength(3)
    expectChoices(placement, map)
  })

  test('the lanes of a node that left go to the others', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get', 'hset'], lanes.length)
    const map = mapOf(1, 3)
    placement.update(map)
    expect(perPort(placement)).toEqual({1: 6, 3: 6})
    expectChoices(placement, map)
  })

  test('one master needs no lists, until there is a second', () => {
    const placement = new Placement(mapOf(1), space, ['get', 'hset'], lanes.length)
    expect(placement.choiceOf(0)).toEqual([undefined, undefined])
    const map = mapOf(1, 2)
    placement.update(map)
    expectChoices(placement, map)
  })

  test('a map without a master changes nothing, nor does the same map again', () => {
    const map = mapOf(1, 2)
    const placement = new Placement(map, space, ['get'], lanes.length)
    const before = homes(placement)
    expect(placement.update(map)).toBe(false)
    expect(placement.update(new SlotMap([], new Int16Array(BUCKET_COUNT).fill(-1)))).toBe(false)
    expect(homes(placement)).toEqual(before)
  })

  test('the lanes of one master share its elements', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get'], 7)
    expect([...Array(7).keys()].map((lane) => placement.partOf(lane))).toEqual([
      {first: 0, step: 3},
      {first: 0, step: 2},
      {first: 0, step: 2},
      {first: 1, step: 3},
      {first: 1, step: 2},
      {first: 1, step: 2},
      {first: 2, step: 3},
    ])
  })

  test('too few keys for all masters is said', () => {
    expect(() => new Placement(mapOf(1, 2, 3), {prefix: 'p:', size: 1}, ['get'], 3)).toThrow('too few keys')
  })
})

test('temporary keys reach every master, also if there are only a few', () => {
  const map = mapOf(1, 2, 3)
  for (let i = 0; i < 50; i++) {
    const few = {prefix: temporaryPrefix(), size: 6}
    const run = {mix: [{name: 'get', weight: 1}], space: few, valueBytes: 1, requests: 1, isLoading: true} as const
    expect(() => new Placement(map, {...few, prefix: prefixForAllMasters(map, run)}, ['get'], 3)).not.toThrow()
  }
})
