/**
 * How each cluster client finds the masters, by the rule in its source, on a map in which masters hold each other's
 * replicas.
 */
import {describe, expect, it} from 'vitest'
import {ClusterStage, idOf, nodeLines, SELF_ID} from './cluster-support.ts'

type SlotsEntry = [first: number, last: number, ...nodes: [host: string, port: number, id: string][]]

/**
 * 1 and 2 are masters, and have replicas of this node's first buckets, which come before their own. 3 only has a
 * replica.
 */
const stage = new ClusterStage()
stage.join(1, 2, 3)
stage.copy(1, '0-9,100-199')
stage.copy(2, '10-19,200-299')
stage.copy(3, '20-29')
stage.move(1, '100-199')
stage.move(2, '200-299')

const MASTERS = [idOf(1), idOf(2), SELF_ID]
const slots = stage.call('CLUSTER', 'SLOTS') as unknown as SlotsEntry[]
const mentions = slots.flatMap(([, , ...nodes]) => nodes.map(([, , id], i) => ({id, isMaster: i === 0})))
const lines = nodeLines(stage).map((line) => line.split(' '))
const isFlaggedMaster = (id: string): boolean => lines.find(([its]) => its === id)![2]!.includes('master')
const sorted = (ids: Iterable<string>): string[] => [...new Set(ids)].sort()

describe('CLUSTER SLOTS', () => {
  it("redis-py and node-redis keep the role of a node's first mention", () => {
    const firsts = [...Map.groupBy(mentions, ({id}) => id).values()].map(([first]) => first!)
    expect(sorted(firsts.filter(({isMaster}) => isMaster).map(({id}) => id))).toEqual(MASTERS)
  })

  it('go-redis keeps one list of masters and one of replicas, and ForEachShard visits both', () => {
    const lists = [true, false].map((role) => sorted(mentions.filter((one) => one.isMaster === role).map(({id}) => id)))
    expect(lists.flat()).toEqual(MASTERS)
  })

  it('Jedis wants every slot once, and broadcasts to every node that is mentioned', () => {
    expect(slots.map(([first]) => first)).toEqual([0, ...slots.slice(0, -1).map(([, last]) => last + 1)])
    expect(slots.at(-1)![1]).toBe(16_383)
    expect(sorted(mentions.map(({id}) => id))).toEqual(MASTERS)
  })

  it("phpredis attaches a replica to the master, and reads any of that master's slots from it", () => {
    for (const ranges of Map.groupBy(slots, ([, , master]) => master![2]).values())
      expect(new Set(ranges.map(([, , , ...replicas]) => replicas.join())).size).toBe(1)
  })

  it('redis-rb takes any listed node that NODES calls a master for the master of the range', () => {
    for (const {id, isMaster} of mentions) expect(isFlaggedMaster(id)).toBe(isMaster)
  })
})

it('Lettuce and StackExchange.Redis take masters and their slots from CLUSTER NODES', () => {
  const owners = lines.filter(([id, , , , , , , , ...ranges]) => isFlaggedMaster(id!) && ranges.length > 0)
  expect(sorted(owners.map(([id]) => id!))).toEqual(MASTERS)
  const ranges = owners.flatMap((line) => line.slice(8).map((range) => `${range} ${line[0]}`))
  expect(ranges.sort()).toEqual(slots.map(([first, last, master]) => `${first}-${last} ${master![2]}`).sort())
})

it('CLUSTER SHARDS has every node once, in the role that NODES gives it', () => {
  const shards = stage.call('CLUSTER', 'SHARDS') as unknown as [string, number[], string, string[][]][]
  const nodes = shards.flatMap((shard) => shard[3]).map((node) => [node[1]!, node[node.indexOf('role') + 1]!] as const)
  expect(nodes.map(([id]) => id).sort()).toEqual(sorted(lines.map(([id]) => id!)))
  for (const [id, role] of nodes) expect(role === 'master').toBe(isFlaggedMaster(id))
})
