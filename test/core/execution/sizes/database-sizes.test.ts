/**
 * INFO on the standalone port of a simulated cluster: its key counts, and how many requests between nodes they cost.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test, vi} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {REPORT_SIZES} from '../../../../src/core/execution/sizes/size-reports.ts'
import {Simulation} from '../../../../src/verify/sim/simulation.ts'
import {Stage} from '../../../../src/verify/sim/stage.ts'
import {bucketOf} from '../../../../src/verify/workload/databases.ts'
import {encode} from '../../support.ts'
import type {StandaloneNode} from '../../../../src/verify/sim/standalone/standalone-node.ts'

/** Three nodes with a spread database. */
function start(replicas = 1): Stage {
  const shape = {nodes: 3, replicas, buckets: BUCKET_COUNT, isStandalone: true, isSpread: true}
  const sim = new Simulation({seed: 1, seconds: 0, clocks: 'exact', ...shape})
  const stage = new Stage(sim)
  sim.begin(0, true)
  sim.begin(1, false)
  sim.begin(2, false)
  sim.heal(() => stage.unsettled())
  onTestFinished(() => expect(sim.violations).toEqual([]))
  return stage
}

/** A connection to the first node. The function sends a command and returns the reply. */
function connect(stage: Stage, database = 0): (line: string) => string {
  const node = stage.node(0) as StandaloneNode
  let reply = ''
  const send = (bytes: Buffer): void => void (reply += bytes.toString())
  const connection = node.accept(database, {isDestroyed: false, send, end: vi.fn(), destroy: vi.fn()})
  return (line) => {
    const bytes = encode(line.split(' '))
    reply = ''
    node.turn(() => connection.receiveForwarded(bytes, 0, bytes.length))
    if (reply === '') stage.sim.advance(1000, () => reply !== '')
    return reply
  }
}

function bucketWalks({sim}: Stage): number {
  return sim.running().reduce((sum, {engine}) => sum + engine.table.byName.get('dbcount')!.calls, 0)
}

function expectOwnWrites(stage: Stage, count: number): void {
  const call = connect(stage)
  for (const database of [1, 2, 3]) connect(stage, database)('SET other 1 EX 1000')
  call('SET beside{1} 1')
  for (let i = 1; i <= count; i++) {
    call(`SET key:${i} 1 EX 1000`)
    expect(call('INFO keyspace')).toMatch(new RegExp(`db0:keys=${i + 1},expires=${i},.*(\r\ndb\\d:keys=1,.*){3}`))
  }
}

test('a client sees its own writes, and a flood of INFO on new connections hardly reaches the masters', () => {
  const stage = start()
  expectOwnWrites(stage, 30)
  const reports = vi.spyOn(REPORT_SIZES, 'run')
  onTestFinished(() => reports.mockRestore())
  for (let i = 0; i < 100; i++) expect(connect(stage)('INFO keyspace')).toContain('db0:keys=31,')
  expect(reports.mock.calls.length).toBeLessThanOrEqual(2)
  connect(stage)('DEL key:1')
  stage.sim.advance(300)
  expect(connect(stage)('INFO keyspace')).toContain('db0:keys=30,')
  expect(bucketWalks(stage)).toBe(0)
})

test('a bucket that moves is counted once, and a master that hangs delays INFO only briefly', () => {
  const stage = start()
  const [call, bucket] = [connect(stage), bucketOf('moved')]
  const replica = stage.nodeOf(stage.map.copies(bucket)[1]!)
  call('SET moved 1')
  stage.move(bucket, replica)
  let keys = 1
  while (!stage.isServedBy(bucket, replica)) {
    call(`SET key:${++keys} 1`)
    expect(call('INFO keyspace')).toContain(`db0:keys=${keys},`)
  }
  expect(bucketWalks(stage)).toBeGreaterThan(0)
  stage.sim.advance(300)
  stage.node(2).pause()
  const since = stage.now
  expect(connect(stage)('INFO keyspace')).toContain(`db0:keys=${keys},`)
  expect(stage.now - since).toBeLessThan(500)
})

test.each([
  ['its replicas answer for it', 1, 500],
  ['INFO waits for it if it has no replicas', 0, 700],
])('a slow master makes no database look empty or outdated: %s', (_, replicas, withinMs) => {
  const stage = start(replicas)
  const slow = stage.node(stage.leader === 1 ? 2 : 1)
  expect(connect(stage)('INFO keyspace')).not.toContain('db')
  for (let database = 1; database < 16; database++) connect(stage, database)('SET a 1')
  for (let i = 0; i < 50; i++) connect(stage)(`SET key:${i} 1`)
  const since = stage.now
  slow.pause()
  stage.sim.schedule.after(600, () => slow.resume())
  const text = connect(stage)('INFO')
  expect([text.match(/db\d+:keys=1,/g)?.length, text.includes('db0:keys=50,')]).toEqual([15, true])
  expect(stage.now - since).toBeLessThan(withinMs)
})
