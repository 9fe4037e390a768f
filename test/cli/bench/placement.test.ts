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

const clients = [...Array(12).keys()]
const homes = (placement: Placement): number[] => clients.map((client) => placement.homeOf(client).port)
const perPort = (placement: Placement): Record<number, number> => {
  const counts: Record<number, number> = {}
  for (const port of homes(placement)) counts[port] = (counts[port] ?? 0) + 1
  return counts
}

/** All elements of an operation, each at the master that the map names. */
function expectChoices(placement: Placement, map: SlotMap): void {
  const chosen = new Map(clients.map((client) => [placement.homeOf(client).port, placement.choiceOf(client)]))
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

describe('clients and masters', () => {
  test('are spread evenly, each over what its master holds', () => {
    const map = mapOf(1, 2, 3)
    const placement = new Placement(map, space, ['get', 'hset'], clients.length)
    expect(perPort(placement)).toEqual({1: 4, 2: 4, 3: 4})
    expectChoices(placement, map)
  })

  test('a node that joins takes its share of the clients, and the others stay where they are', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get', 'hset'], clients.length)
    const before = clients.map((client) => placement.homeOf(client))
    const map = mapOf(3, 4, 1, 2)
    expect(placement.update(map)).toBe(true)
    expect(perPort(placement)).toEqual({1: 3, 2: 3, 3: 3, 4: 3})
    expect(clients.filter((client) => placement.homeOf(client) !== before[client])).toHaveLength(3)
    expectChoices(placement, map)
  })

  test('the clients of a node that left go to the others', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get', 'hset'], clients.length)
    const map = mapOf(1, 3)
    placement.update(map)
    expect(perPort(placement)).toEqual({1: 6, 3: 6})
    expectChoices(placement, map)
  })

  test('one master needs no lists, until there is a second', () => {
    const placement = new Placement(mapOf(1), space, ['get', 'hset'], clients.length)
    expect(placement.choiceOf(0)).toEqual([undefined, undefined])
    const map = mapOf(1, 2)
    placement.update(map)
    expectChoices(placement, map)
  })

  test('a map without a master changes nothing, nor does the same map again', () => {
    const map = mapOf(1, 2)
    const placement = new Placement(map, space, ['get'], clients.length)
    const before = homes(placement)
    expect(placement.update(map)).toBe(false)
    expect(placement.update(new SlotMap([], new Int16Array(BUCKET_COUNT).fill(-1)))).toBe(false)
    expect(homes(placement)).toEqual(before)
  })

  test('the clients of one master share its elements', () => {
    const placement = new Placement(mapOf(1, 2, 3), space, ['get'], 7)
    expect([...Array(7).keys()].map((client) => placement.partOf(client))).toEqual([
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
