/**
 * A cluster begins and ceases to write to its disks while clients write: each log begins exactly where memory is.
 *
 * @module-tag release
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {expect, onTestFinished, test} from 'vitest'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {ClusterLink} from '../../../src/tools/cluster/cluster-link.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, nodeChild, pipeline, type NodeChild} from '../live-node.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'
import type {FsyncMode} from '../../../src/base/fsync-mode.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

const ELEMENTS = 50_000
const PATIENCE = {timeoutMs: 40_000}

async function switchOnAndOff(nodes: readonly NodeChild[], rounds: number): Promise<void> {
  const admins = await Promise.all(nodes.map(({port}) => connectTo(port)))
  const link = new ClusterLink([{host: HOST, port: nodes[0]!.port}], {})
  onTestFinished(() => link.close())
  const change = async (mode: FsyncMode, sign: string): Promise<void> => {
    await link.change({type: 'fsync', mode})
    for (const admin of admins) {
      await waitFor(sign, async () => (await admin.call('INFO', 'persistence')).includes(sign), PATIENCE)
    }
  }
  for (let round = 0; round < rounds; round++) {
    await change('no', 'aof_enabled:0')
    await change(round % 2 === 0 ? 'everysec' : 'always', 'kv_aof_complete:1')
  }
}

/** Calls each of `writers` again and again while the mode changes; after an even number of rounds it is `always`. */
async function meanwhile(
  nodes: readonly NodeChild[],
  rounds: number,
  writers: readonly (() => Promise<unknown>)[],
): Promise<void> {
  const over = new AbortController()
  const repeat = async (write: () => Promise<unknown>): Promise<void> => {
    while (!over.signal.aborted) await write()
  }
  await Promise.all([switchOnAndOff(nodes, rounds).finally(() => over.abort()), ...writers.map(repeat)])
}

async function fillList(client: RawConnection, key: string): Promise<void> {
  const push = ['RPUSH', key, ...Array.from({length: 1_000}, (_, i) => `element ${i}`)]
  await pipeline(client, new Array<string[]>(ELEMENTS / 1_000).fill(push))
}

test('with changes that were made in the same turn, and are on their way to a replica', async () => {
  const first = await nodeChild({dataDir: makeFolder(), fsync: 'no'})
  const nodes = [first, await nodeChild({dataDir: makeFolder(), join: [{host: HOST, port: first.port}]})]
  const clients = await Promise.all([...nodes, ...nodes, ...nodes].map(({port}) => connectTo(port)))
  await untilAtRest(clients[0]!)
  const increments = Array.from({length: 50}, (_, i) => ['INCR', `counter:${i}`])
  const write = async (client: RawConnection): Promise<void> => {
    expect((await pipeline(client, increments)).filter((reply) => !/^(:|-MOVED)/.test(reply))).toEqual([])
  }
  await meanwhile(
    nodes,
    30,
    clients.map((client) => () => write(client)),
  )
}, 180_000)

test('in the middle of a long change whose records nobody wanted', async () => {
  const options = {port: await freePort(), dataDir: makeFolder(), fsync: 'no'} as const
  const node = await nodeChild(options)
  const client = await connectTo(node.port)
  await fillList(client, '{a}list')
  let copies = 0
  const copy = async (): Promise<void> => {
    expect(await client.call('COPY', '{a}list', '{a}copy', 'REPLACE')).toBe(':1\r\n')
    expect(await client.call('INCR', '{a}copies')).toBe(`:${++copies}\r\n`)
    // A snapshot goes on only between long changes.
    await sleep(5)
  }
  await meanwhile([node], 6, [copy])
  node.process.kill('SIGKILL')
  await node.exited
  const back = await connectTo((await nodeChild(options)).port)
  expect(await back.call('LLEN', '{a}copy')).toBe(`:${ELEMENTS}\r\n`)
  expect(await back.call('INCRBY', '{a}copies', '0')).toBe(`:${copies}\r\n`)
}, 180_000)
