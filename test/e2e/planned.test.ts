/**
 * Planned work under load, which must not notice: stock clients see no error and no wrong read, and what kv's own
 * client was told is linearizable. A node joins, an operator moves buckets and has them spread again, and two nodes in
 * turn are stopped with SIGTERM and started again.
 *
 * @module-tag release
 */
import {afterEach, expect, it} from 'vitest'
import {run} from '../support/child.ts'
import {Load} from './support/load.ts'
import {moveSome, spreadAgain} from './support/moves.ts'
import {StockLoad} from './support/stock-load.ts'
import {ProcessCluster} from './support/processes.ts'

const NODES = 3
const COPIES = 2
/**
 * What each client must have done between one piece of work and the next, and in all: a client that stands still sees
 * no error.
 */
const STEP_OPERATIONS = 20
const OPERATIONS_MIN = 500
const CHECK_TIMEOUT_MS = 60_000

let cluster: ProcessCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

it('no client sees an error or a wrong read while nodes join, buckets move and nodes are stopped in turn', async () => {
  const nodes = await ProcessCluster.start(NODES)
  cluster = nodes
  await nodes.settled(COPIES)
  const load = await StockLoad.start(nodes.ports)
  const checked = new Load({ports: () => nodes.ports, clients: 8, keys: 40, pauseMs: 5})
  await load.progress(STEP_OPERATIONS)
  await nodes.add()
  await nodes.settled(COPIES)
  await load.progress(STEP_OPERATIONS)
  await moveSome(nodes, nodes.ports[0]!, 0)
  await moveSome(nodes, nodes.ports[NODES]!, 8_000)
  await load.progress(STEP_OPERATIONS)
  await spreadAgain(nodes)
  // The node that has created the cluster, and the one that came last.
  for (const node of [nodes.nodes[0]!, nodes.nodes[NODES]!]) {
    await load.progress(STEP_OPERATIONS)
    expect(await node.stop()).toBe(0)
    await load.progress(STEP_OPERATIONS)
    await node.start(nodes.ports)
  }
  await nodes.settled(COPIES)
  expect(await checked.end()).toEqual([])
  expect(Object.fromEntries(checked.errors)).toEqual({})
  expect(checked.ok).toBeGreaterThan(OPERATIONS_MIN)
  const reports = await load.end()
  for (const {client, ok, errors, wrongReads} of reports) {
    expect({client, errors, wrongReads}).toEqual({client, errors: {}, wrongReads: []})
    expect(ok, client).toBeGreaterThan(OPERATIONS_MIN)
  }
  const check = await run('redis-cli', ['--cluster', 'check', `127.0.0.1:${nodes.ports[0]!}`], {
    timeoutMs: CHECK_TIMEOUT_MS,
  })
  expect(check.stdout).toContain('[OK] All 16384 slots covered.')
  expect(check.exit).toBe(0)
}, 300_000)
