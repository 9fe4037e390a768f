/**
 * Real processes under load that is checked for linearizability: what kill -9 and SIGSTOP may cost; planned.test.ts has
 * what costs nothing. Stock clients work beside it; of them only wrong reads are judged, since a fault may cost an
 * error.
 *
 * @module-tag release
 */
import {afterEach, expect, it} from 'vitest'
import {LEASE_MS_MAX} from '../../src/constants.ts'
import {sleep} from '../support/wait.ts'
import {Load} from './support/load.ts'
import {ProcessCluster} from './support/processes.ts'
import {StockLoad} from './support/stock-load.ts'

const NODES = 3
const COPIES = 2
/** So many of the nodes have a fault, one after the other: as many as a bucket has copies. */
const VICTIMS = COPIES
/** Less is no test: of the checked load, and of each stock client. */
const OPERATIONS_MIN = 500
const STOCK_OPERATIONS_MIN = 200

let cluster: ProcessCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

async function start(): Promise<ProcessCluster> {
  cluster = await ProcessCluster.start(NODES)
  await cluster.settled(COPIES)
  return cluster
}

function checkedLoad(nodes: ProcessCluster): Load {
  return new Load({ports: () => nodes.ports, clients: 8, keys: 40, pauseMs: 5})
}

/** Both loads end: nothing was lost, and no client read what it must not read. */
async function judge(load: Load, stock: StockLoad): Promise<void> {
  expect(await load.end()).toEqual([])
  expect(load.ok).toBeGreaterThan(OPERATIONS_MIN)
  for (const {client, ok, wrongReads} of await stock.end()) {
    expect({client, wrongReads}).toEqual({client, wrongReads: []})
    expect(ok, client).toBeGreaterThan(STOCK_OPERATIONS_MIN)
  }
}

it('nodes that hang for three leases answer no stale read, and killed ones lose no acknowledged write', async () => {
  const nodes = await start()
  const load = checkedLoad(nodes)
  const stock = await StockLoad.start(nodes.ports)
  for (const node of nodes.nodes.slice(0, VICTIMS)) {
    await sleep(300)
    node.signal('SIGSTOP')
    await sleep(LEASE_MS_MAX * 3)
    node.signal('SIGCONT')
    await nodes.settled(COPIES)
  }
  for (const node of nodes.nodes.slice(0, VICTIMS)) {
    await sleep(300)
    await node.kill()
    await sleep(2_500)
    await node.start(nodes.ports)
    await nodes.settled(COPIES)
  }
  await judge(load, stock)
})
