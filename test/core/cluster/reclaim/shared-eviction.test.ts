/**
 * Eviction on a node that holds replicas: the coldest keys go, wherever their master is.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {FullCluster} from './full-cluster.ts'

const ROOM_BYTES = 600_000
const PAGE = 'p'.repeat(500)
const SESSION = 's'.repeat(200)
const SESSIONS = 200
const OOM = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

function fillCache(cluster: FullCluster, count: number, turn = 0): void {
  cluster.many(0, count, (i) => ['SET', `${cluster.cache}${turn}:${i}`, PAGE, 'EX', 3600])
}

/** The sessions are read every second, while new pages go through the cache. */
function useBoth(cluster: FullCluster, turns: number): void {
  cluster.many(1, SESSIONS, (i) => ['SET', `${cluster.small}${i}`, SESSION, 'EX', 7200])
  for (let turn = 0; turn < turns; turn++) {
    cluster.many(1, SESSIONS * 2, (i) => ['GET', `${cluster.small}${i % SESSIONS}`])
    fillCache(cluster, 300, turn)
    cluster.sim.advance(1000)
  }
}

test.each(['allkeys-lru', 'allkeys-lfu', 'volatile-lru', 'volatile-lfu', 'volatile-ttl'] as const)(
  '%s: a cold cache on another master is evicted, and the hot keys of the full node stay',
  (policy) => {
    const cluster = new FullCluster(policy, ROOM_BYTES)
    useBoth(cluster, 7)
    expect(cluster.keyCount(1, cluster.small)).toBeGreaterThanOrEqual(SESSIONS - 2)
    expect(cluster.keyCount(1, cluster.cache)).toBe(cluster.keyCount(0, cluster.cache))
    // No client writes to node 1: what grows there is the replica.
    expect(cluster.excessBytes(1)).toBeLessThan(0)
    expect(cluster.excessBytes(1)).toBeGreaterThan(-ROOM_BYTES / 10)
  },
)

test('the full node evicts its own keys where those are the colder ones', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  cluster.many(1, 1500, (i) => ['SET', `${cluster.small}${i}`, SESSION])
  cluster.sim.advance(3000)
  fillCache(cluster, 600)
  cluster.sim.advance(200)
  expect(cluster.keyCount(0, cluster.cache)).toBeGreaterThan(595)
  expect(cluster.keyCount(1, cluster.small)).toBeLessThan(1300)
})

test('of two masters the one with the colder keys evicts, and only from buckets that the full node replicates', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  const [hot, elsewhere] = [cluster.tagOn(2, 1), cluster.tagOn(0, 2)]
  cluster.many(0, 100, (i) => ['SET', `${elsewhere}${i}`, SESSION])
  cluster.sim.advance(2000)
  fillCache(cluster, 800)
  cluster.sim.advance(2000)
  cluster.many(2, 500, (i) => ['SET', `${hot}${i}`, PAGE])
  cluster.sim.advance(200)
  expect([cluster.keyCount(0, elsewhere), cluster.keyCount(2, hot)]).toEqual([100, 500])
  expect(cluster.keyCount(0, cluster.cache)).toBeLessThan(650)
})

test('allkeys-random: each side loses keys in proportion to what it has', () => {
  const cluster = new FullCluster('allkeys-random', ROOM_BYTES)
  cluster.many(1, 250, (i) => ['SET', `${cluster.small}${i}`, PAGE])
  fillCache(cluster, 750)
  cluster.stage.node(1).engine.eviction.maxBytes -= ROOM_BYTES / 2
  cluster.sim.advance(500)
  const share = cluster.keyCount(1, cluster.small) / cluster.keyCount(1, cluster.cache)
  expect(cluster.excessBytes(1)).toBeLessThan(0)
  expect(share).toBeGreaterThan(0.2)
  expect(share).toBeLessThan(0.5)
})

test('volatile-lru: a full cache makes room for a queue, whether commands, scripts or transactions fill that', () => {
  const cluster = new FullCluster('volatile-lru', ROOM_BYTES)
  const jobs = `${cluster.small}jobs`
  const script = "return redis.call('lpush', KEYS[1], ARGV[1])"
  fillCache(cluster, 1500)
  cluster.many(1, 200, () => ['LPUSH', jobs, PAGE])
  cluster.many(1, 200, () => ['EVAL', script, 1, jobs, PAGE])
  const transaction = [['MULTI'], ['LPUSH', jobs, PAGE], ['EVAL', script, 1, jobs, PAGE], ['EXEC']]
  expect(cluster.send(1, Array.from({length: 100}, () => transaction).flat())).not.toContain('-')
  expect(cluster.send(1, [['LLEN', jobs]])).toBe(':600\r\n')
  expect(cluster.excessBytes(1)).toBeLessThan(ROOM_BYTES / 20)
})

test('a limit below what cannot be evicted: writes get OOM at once, reads and deletes work', () => {
  const cluster = new FullCluster('volatile-lru', ROOM_BYTES)
  const key = `${cluster.small}k`
  cluster.many(0, 800, (i) => ['SET', `${cluster.cache}kept${i}`, PAGE])
  fillCache(cluster, 100)
  cluster.send(1, [['SET', key, 'v']])
  cluster.stage.node(1).engine.eviction.maxBytes -= ROOM_BYTES / 2
  cluster.sim.advance(200)
  const began = cluster.stage.now
  const replies = cluster.send(1, [['SET', key, 'w'], ['GET', key], ['MULTI'], ['SET', key, 'w'], ['EXEC']])
  const aborted = '-EXECABORT Transaction discarded because of previous errors.\r\n'
  expect(replies).toBe(`${OOM}$1\r\nv\r\n+OK\r\n${OOM}${aborted}`)
  expect(cluster.stage.now - began).toBeLessThan(5)
  expect(cluster.keyCount(0, cluster.cache)).toBe(800)
  expect(cluster.send(1, [['DEL', key]])).toBe(':1\r\n')
})

test('writes go on while a lowered limit is being reached', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  cluster.many(0, 10_000, (i) => ['SET', `${cluster.cache}${i}`, 'v'.repeat(20)])
  cluster.sim.advance(2000)
  const {eviction, keyspace} = cluster.stage.node(1).engine
  eviction.maxBytes = keyspace.memory.usedBytes - 250_000
  cluster.many(1, 1, (i) => ['SET', `${cluster.small}${i}`, 'v'])
  expect(cluster.excessBytes(1)).toBeGreaterThan(0)
  cluster.sim.advance(200)
  expect([cluster.excessBytes(1) < 0, cluster.keyCount(1, cluster.small)]).toEqual([true, 1])
})

test('a master under noeviction evicts nothing for another node', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  cluster.stage.node(0).engine.eviction.policy = 'noeviction'
  fillCache(cluster, 900)
  cluster.many(1, 1000, (i) => ['SET', `${cluster.small}${i}`, SESSION])
  expect(cluster.keyCount(0, cluster.cache)).toBe(900)
  expect(cluster.keyCount(1, cluster.small)).toBeLessThan(700)
})

test('a master that does not answer delays one write by half a second, and is used again when it answers', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  const {engine} = cluster.stage.node(0)
  fillCache(cluster, 900)
  cluster.sim.advance(2000)
  engine.pause.forStop()
  const began = cluster.stage.now
  cluster.many(1, 1000, (i) => ['SET', `${cluster.small}${i}`, SESSION])
  expect(cluster.stage.now - began).toBeLessThan(700)
  expect(cluster.keyCount(0, cluster.cache)).toBe(900)
  engine.release(false)
  cluster.sim.advance(200)
  cluster.many(1, 500, (i) => ['SET', `${cluster.small}new${i}`, SESSION])
  expect(cluster.keyCount(0, cluster.cache)).toBeLessThan(750)
})

test('a master whose bucket is in use for a moment answers when it is free', () => {
  const cluster = new FullCluster('volatile-lru', ROOM_BYTES)
  const {parking, keyspace} = cluster.stage.node(0).engine
  fillCache(cluster, 1500)
  const bucket = keyspace.nextBucket(0)
  parking.park(bucket)
  cluster.sim.schedule.after(100, () => parking.unpark(bucket))
  cluster.many(1, 300, () => ['LPUSH', `${cluster.small}jobs`, PAGE])
  expect(cluster.send(1, [['LLEN', `${cluster.small}jobs`]])).toBe(':300\r\n')
})

test('lost packets cost no hot keys, and do not make a master evict the same bytes again', () => {
  const cluster = new FullCluster('allkeys-lru', ROOM_BYTES)
  const {network} = cluster.sim
  network.faults = {...network.faults, loss: 0.03, duplicate: 0.1}
  useBoth(cluster, 6)
  expect(cluster.excessBytes(1)).toBeGreaterThan(-ROOM_BYTES / 5)
  expect(cluster.keyCount(1, cluster.small)).toBeGreaterThan(SESSIONS * 0.9)
})
