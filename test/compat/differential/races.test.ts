/**
 * Several connections at once, each to the standalone port of another node, beside the same connections to one
 * redis-server. With VALKEY_SERVER the reference is that program instead. The nodes are processes: in the test's own
 * process they would take turns with the clients, and hide races.
 *
 * @module-tag release
 */
import {afterAll, describe, expect, it} from 'vitest'
import {tagBucket, tagPrefix} from '../../../src/base/database-tag.ts'
import {startChild, type Child} from '../../support/child.ts'
import {DATABASE_OPTIONS} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'
import {rawConnection, callOnce, type RawConnection} from '../../support/raw-connection.ts'
import {startRedis} from '../../support/redis.ts'
import {portOf, type TestServer} from '../../support/server.ts'
import {waitFor} from '../../support/wait.ts'
import {RACES} from './races.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'

interface Ports {
  readonly port: number
  readonly standalonePort: number
}

const SCRIPT = new URL('../../support/kv-child.ts', import.meta.url).pathname
const PATIENCE = {timeoutMs: 60_000}

const children: Child[] = []
let reference: TestServer
/** The standalone ports of the master of database 0, and of the two other nodes. */
let ports: number[]

function startNode(first?: Ports): Promise<Ports> {
  const options = {...DATABASE_OPTIONS, ...(first && {join: [{host: HOST, port: first.port}]})}
  const child = startChild(process.execPath, [SCRIPT, JSON.stringify(options)])
  children.push(child)
  return waitFor(
    'the node serves',
    () => child.stdout().includes('\n') && (JSON.parse(child.stdout()) as Ports),
    PATIENCE,
  )
}

/** Database 0 is pinned to its master, which comes first. */
async function startCluster(): Promise<Ports[]> {
  const first = await startNode()
  const nodes = [first, ...(await Promise.all([startNode(first), startNode(first)]))]
  await untilAtRest(nodes)
  const master = await waitFor('a master', async () => {
    const replies = await Promise.all(nodes.map(({port}) => callOnce(port, 'EXISTS', tagPrefix(0))))
    return nodes.find((_, i) => replies[i]!.startsWith(':'))
  })
  const node = (await callOnce(master.port, 'CLUSTER', 'MYID')).split('\r\n')[1]
  const pin = JSON.stringify({type: 'target', node, buckets: String(tagBucket(0))})
  expect(await callOnce(master.port, 'CLUSTER', 'CHANGE', pin)).toBe('+OK\r\n')
  return [master, ...nodes.filter((other) => other !== master)]
}

async function run(race: (typeof RACES)[string], server: Pick<TestServer, 'port' | 'otherPorts'>): Promise<unknown> {
  const opened: RawConnection[] = []
  const open = async (number: number): Promise<RawConnection> => {
    const connection = await rawConnection(portOf(server, number))
    opened.push(connection)
    return connection
  }
  try {
    await (await open(1)).call('FLUSHALL')
    return await race(open)
  } finally {
    for (const connection of opened) connection.close()
  }
}

beforeAllWith(['redis-server'], async () => {
  reference = await startRedis({config: {'cluster-enabled': 'no'}, program: process.env['VALKEY_SERVER']})
  ports = (await startCluster()).map(({standalonePort}) => standalonePort)
})

afterAll(async () => {
  for (const child of children) child.process.kill('SIGKILL')
  await Promise.all([reference?.stop(), ...children.map((child) => child.stop())])
})

for (const master of [2, 1, 3]) {
  describe(`connection ${master} goes to the master`, () => {
    it.each(Object.entries(RACES))('%s', async (_, race) => {
      const [port, ...otherPorts] = ports.slice(1).toSpliced(master - 1, 0, ports[0]!)
      expect(await run(race, {port: port!, otherPorts})).toEqual(await run(race, reference))
    })
  })
}
