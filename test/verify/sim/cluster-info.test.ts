/**
 * INFO on the standalone port describes the whole cluster, through any node and whatever happens to the nodes.
 *
 * @module-tag ci
 */
import {expect, onTestFinished, test, vi} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {DATABASES_DEFAULT} from '../../../src/constants.ts'
import {runScenario} from '../../../src/verify/sim/scenario.ts'
import {encode} from '../../../src/verify/sim/sim-client.ts'
import {OPTIONS} from './scenarios/batches.scenario.ts'
import {AWAY_MS, SERVED_MS} from './scenarios/words.ts'
import type {Script, Stage, Step} from '../../../src/verify/sim/stage.ts'
import type {SimulationOptions} from '../../../src/verify/sim/sim-cluster.ts'
import type {StandaloneNode} from '../../../src/verify/sim/standalone/standalone-node.ts'

const NODES = [0, 1, 2]

function play(script: (stage: Stage) => Script, options: Partial<SimulationOptions> = {}): void {
  const all = {...OPTIONS, nodes: NODES.length, hasSubscribers: true, fsync: 'everysec', ...options} as const
  expect(runScenario({name: 'INFO', options: all, script}).violations).toEqual([])
}

/** Sends the requests on a new connection to the node, and returns all replies as text. */
function* ask(stage: Stage, i: number, ...lines: string[]): Generator<Step, string, void> {
  const node = stage.node(i) as StandaloneNode
  let text = ''
  const send = (bytes: Buffer): void => void (text += bytes.toString())
  const connection = node.accept(0, {isDestroyed: false, send, end: vi.fn(), destroy: vi.fn()})
  const bytes = Buffer.concat([...lines, 'ECHO end'].map((line) => encode(line.split(' '))))
  node.turn(() => connection.receiveForwarded(bytes, 0, bytes.length))
  yield stage.must(`node ${i} answers ${lines[0]}`, () => text.endsWith('end\r\n'), SERVED_MS)
  node.turn(() => connection.onClose())
  return text
}

/** The keyspace hits, the calls of GET, and the errors of the kind WRONGTYPE. */
function* scrape(stage: Stage, i: number): Generator<Step, number[], void> {
  const text = yield* ask(stage, i, 'INFO all')
  expect(text).toContain('keyspace_hits')
  const patterns = [/keyspace_hits:(\d+)/, /cmdstat_get:calls=(\d+)/, /errorstat_WRONGTYPE:count=(\d+)/]
  return patterns.map((pattern) => Number(pattern.exec(text)?.[1] ?? 0))
}

function databasesOf({sim}: Stage): number[] {
  return [...Array(DATABASES_DEFAULT).keys()].filter((one) => sim.bucketsInPlay.includes(tagBucket(one)))
}

/** Reads a key of each database through the node, and fails to push to it. */
function* work(stage: Stage, i: number): Script {
  yield* ask(stage, i, ...databasesOf(stage).flatMap((one) => [`SELECT ${one}`, 'SET a 1', 'GET a', 'LPUSH a x']))
}

function* heal(stage: Stage): Script {
  stage.restore()
  yield stage.until('the cluster has healed', () => stage.sim.schedule.events % 50 === 0 && stage.unsettled() === null)
}

test.each(['kill', 'wipe', 'pause', 'cut'] as const)(
  'counters stay exact while each node fails in turn: %s',
  (loss) => {
    play(function* (stage) {
      let count = 0
      function* expectOn(nodes: readonly number[]): Script {
        for (const i of nodes) expect(yield* scrape(stage, i)).toEqual([count, count, count])
      }
      for (const lost of NODES) {
        const others = NODES.filter((i) => i !== lost)
        yield* work(stage, lost)
        count += databasesOf(stage).length
        yield* expectOn([others[0]!])
        stage.lose(lost, loss)
        yield* expectOn(others.toReversed())
        yield stage.wait(AWAY_MS)
        yield* work(stage, others[0]!)
        count += databasesOf(stage).length
        yield* expectOn(others)
        yield* heal(stage)
        yield* expectOn([lost, ...others])
      }
    })
  },
)

test('the counters outlive all nodes although no client asks meanwhile', () => {
  play(function* (stage) {
    yield* work(stage, 0)
    for (const i of NODES) {
      yield stage.wait(AWAY_MS)
      stage.lose(i, 'kill')
      yield* heal(stage)
    }
    stage.leave(0)
    yield stage.until('the node has left', () => stage.node(0).cluster.isGone)
    expect(yield* scrape(stage, 1)).toEqual(Array(3).fill(databasesOf(stage).length))
  })
})

test('a flood of INFO through all nodes causes few calls, and no counter goes down in it', () => {
  play(function* (stage) {
    const calls = vi.spyOn(stage.node(0).engine.clusterStats, 'report')
    onTestFinished(() => calls.mockRestore())
    const hits: number[] = []
    for (let i = 0; i < 300; i++) {
      if (i % 10 === 0) yield* work(stage, 1)
      hits.push((yield* scrape(stage, i % 3))[0]!)
      if (i % 7 === 0) yield stage.wait(20)
    }
    expect(hits).toEqual(hits.toSorted((a, b) => a - b))
    expect(calls.mock.calls.length).toBeLessThan(80)
  })
})

test('CONFIG RESETSTAT also resets the counts of a node that has died, and of one that misses the command', () => {
  play(function* (stage) {
    yield* work(stage, 0)
    yield* scrape(stage, 0)
    stage.lose(1, 'kill')
    yield* heal(stage)
    stage.lose(2, 'cut')
    yield stage.wait(AWAY_MS)
    yield* ask(stage, 0, 'CONFIG RESETSTAT')
    yield* heal(stage)
    for (const i of [2, 1, 0]) expect(yield* scrape(stage, i)).toEqual([0, 0, 0])
    yield* work(stage, 2)
    expect(yield* scrape(stage, 1)).toEqual(Array(3).fill(databasesOf(stage).length))
  })
})

test('a node that is cut off leaves the counters out, and names the databases that it cannot reach', () => {
  play(function* (stage) {
    stage.lose(0, 'cut')
    yield stage.wait(SERVED_MS)
    const text = yield* ask(stage, 0, 'INFO')
    expect([/keyspace_hits/.test(text), /used_memory:\d/.test(text), /kv_unreachable_databases/.test(text)]).toEqual([
      false,
      true,
      true,
    ])
  })
})

test("a poller's requests are not counted", () => {
  play(function* (stage) {
    yield* ask(stage, 0, 'KVBATCH STATUS', 'CLUSTER MYID', 'KVBATCH NODES', 'PING')
    yield* ask(stage, 1, 'HELLO 2 SETNAME kv-poller', 'PING')
    const text = yield* ask(stage, 2, 'INFO stats commandstats errorstats')
    expect(
      text.match(/(cmdstat|errorstat)_[^:]+|total_commands_processed:\d+/g)?.filter((one) => !/info|:1$/.test(one)),
    ).toEqual([])
  })
})
