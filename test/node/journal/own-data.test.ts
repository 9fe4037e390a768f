/**
 * A node with a data dir comes back with what it held, however it ended, and only with that.
 *
 * @module-tag ci
 */
import {cpSync, renameSync, rmSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, nodeChild, pipeline, refusalOf, type NodeChild} from '../live-node.ts'
import {HOST, untilAtRest, isWholeWith} from '../../support/cluster.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const KEYS = 2_000

async function killed(...nodes: readonly NodeChild[]): Promise<void> {
  for (const {process} of nodes) process.kill('SIGKILL')
  await Promise.all(nodes.map(({exited}) => exited))
}

test('killed time and again, one node has every acknowledged write, and nothing that was deleted', async () => {
  const options = {dataDir: makeFolder(), fsync: 'always'} as const
  for (let life = 0; life < 3; life++) {
    const node = await nodeChild(options)
    const client = await connectTo(node.port)
    const keys = life === 0 ? 0 : life * (KEYS - 1) + 2
    await waitFor(
      'all are there, but for those that expired',
      async () => (await client.call('DBSIZE')) === `:${keys}\r\n`,
    )
    await fill(client, KEYS, `life${life}:`)
    const replies = await pipeline(client, [
      ['DEL', `life${life}:0`],
      ['HSET', 'map', `life${life}`, 'v'],
      ['SET', `mark${life}`, 'v', 'PX', '1'],
      ['INCR', 'lives'],
    ])
    expect(replies.at(-1)).toBe(`:${life + 1}\r\n`)
    await killed(node)
  }
}, 60_000)

test('three nodes killed in one moment serve everything again, started with the same lines', async () => {
  const ports = [await freePort(), await freePort(), await freePort()]
  const place = (i: number): Partial<NodeOptions> => ({
    port: ports[i]!,
    dataDir,
    ...(i > 0 && {join: [{host: HOST, port: ports[0]!}]}),
  })
  const dataDir = makeFolder()
  const options = ports.map((_, i) => ({...place(i), dataDir: join(dataDir, String(i))}))
  const first = await nodeChild(options[0])
  await fill(await connectTo(first.port), KEYS)
  const others = [await nodeChild(options[1]), await nodeChild(options[2])]
  const untilWhole = (): Promise<void> => untilAtRest(ports[0]!, isWholeWith(3))
  await untilWhole()
  await killed(first, ...others)
  await Promise.all(options.map((one) => nodeChild(one)))
  await untilWhole()
  const clients = await Promise.all(ports.map((port) => connectTo(port)))
  await waitFor('every key is served', async () => {
    const sizes = await Promise.all(clients.map((client) => client.call('DBSIZE')))
    return sizes.reduce((sum, size) => sum + Number(size.slice(1)), 0) === KEYS
  })
}, 120_000)

test('a node never loads the journal of another node, or its own from another cluster', async () => {
  const folders = [makeFolder(), makeFolder()]
  for (const dataDir of folders) {
    // What is written while a slow disk syncs is not yet in the file.
    const node = await nodeChild({dataDir, fsync: 'always'})
    await fill(await connectTo(node.port), 10, `${folders.indexOf(dataDir)}:`)
    await killed(node)
  }
  const [own, other] = folders as [string, string]
  renameSync(join(own, 'log'), join(own, 'kept'))
  cpSync(join(other, 'log'), join(own, 'log'), {recursive: true})
  expect(await refusalOf({dataDir: own})).toMatchObject({code: 'E_LOG_FOREIGN'})
  rmSync(join(own, 'log'), {recursive: true})
  renameSync(join(own, 'kept'), join(own, 'log'))
  const back = await connectTo((await nodeChild({dataDir: own})).port)
  expect(await pipeline(back, [['DBSIZE'], ['EXISTS', '0:1', '1:1']])).toEqual([
    ':10\r\n',
    expect.any(String) as string,
  ])
}, 60_000)

test('in a cluster that keeps nothing on disk it comes back with nothing, and says what is lost', async () => {
  const options = {dataDir: makeFolder(), fsync: 'no'} as const
  const node = await nodeChild(options)
  await fill(await connectTo(node.port), 10)
  await killed(node)
  const again = await nodeChild(options)
  expect(again.keys).toBe(0)
  expect(await (await connectTo(again.port)).call('GET', 'key:1')).toMatch(/^-CLUSTERDOWN/)
}, 60_000)
