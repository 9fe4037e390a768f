/**
 * A node that reads its log for long is alive: it says so to clients, and those that need what it has wait for it.
 *
 * @module-tag release
 */
import {RETURN_EVERYSEC_MS} from '../../../src/constants.ts'
import {readFileSync, readdirSync, statSync, truncateSync} from 'node:fs'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {expect, test, vi} from 'vitest'
import {FolderReader} from '../../../src/datalog/reader/log-reader.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import type {LoggedEntry} from '../../../src/datalog/types.ts'
import {connectTo, fill, liveNode, nodeChild, type NodeChild} from '../live-node.ts'
import {HOST, untilAtRest, isWholeWith} from '../../support/cluster.ts'

/** Longer than others wait for one that says nothing. */
const READ_MS = RETURN_EVERYSEC_MS + 4_000

/** In this process reading a log takes so long, a little for each entry. */
const {runs} = FolderReader.prototype
vi.spyOn(FolderReader.prototype, 'runs').mockImplementation(async function* (this: FolderReader, options) {
  const all: LoggedEntry[] = []
  for await (const run of runs.call(this, options))
    for (const entry of run) all.push({...entry, body: Buffer.from(entry.body)})
  for (const entry of all) {
    await sleep(READ_MS / all.length)
    yield [entry]
  }
})

async function killed(nodes: readonly NodeChild[]): Promise<void> {
  for (const {process} of nodes) process.kill('SIGKILL')
  await Promise.all(nodes.map(({exited}) => exited))
}

/** The bytes of each file of a node's log. */
function sizes(dataDir: string): readonly (readonly [string, number])[] {
  const dir = join(dataDir, 'log')
  const files = readdirSync(dir).filter((name) => name.endsWith('.kvlog'))
  return files.map((name) => [join(dir, name), statSync(join(dir, name)).size] as const)
}

test('the only disk with the last second is waited for while it is read', async () => {
  const ports = [await freePort(), await freePort(), await freePort()]
  const folder = makeFolder()
  const options = ports.map((port, i) => ({
    ...{port, replicas: 2, dataDir: join(folder, String(i))},
    ...(i > 0 && {join: [{host: HOST, port: ports[0]!}]}),
  }))
  const nodes = [await nodeChild(options[0])]
  const client = await connectTo(ports[0]!)
  await fill(client, 2_000)
  for (const one of options.slice(1)) nodes.push(await nodeChild(one))
  await untilAtRest(client, isWholeWith(3))
  const set = async (value: string): Promise<boolean> => {
    const replies = await Promise.all(ports.map(async (port) => (await connectTo(port)).call('SET', 'last', value)))
    return replies.includes('+OK\r\n')
  }
  await waitFor('it is written', () => set('old'))
  await sleep(2_000)
  const synced = options.slice(0, 2).map(({dataDir}) => sizes(dataDir))
  expect(await set('new')).toBe(true)
  // A replica acknowledges a change just before it writes it to its journal.
  const hasIt = ([file]: readonly [string, number]): boolean => readFileSync(file).includes('lastnew')
  await waitFor('the third disk has the write', () => sizes(options[2]!.dataDir).some(hasIt))
  await killed(nodes)
  // A power cut took what two of the disks had not synced.
  for (const [file, bytes] of synced.flat()) truncateSync(file, bytes)

  const others = Promise.all(options.slice(0, 2).map((one) => nodeChild(one)))
  const slow = liveNode({...options[2], join: []})
  const early = await waitFor('it tells how far it is', async () => {
    const connection = await connectTo(ports[2]!).catch(() => null)
    const info = await connection?.call('INFO', 'persistence')
    return info?.includes('loading_loaded_bytes') && info
  })
  expect(early).toMatch(/loading:1\r\n[^]*loading_total_bytes:\d+\r\n[^]*loading_loaded_perc:\d+\.\d\d\r\n/)
  const asked = await connectTo(ports[2]!)
  for (const request of [
    ['GET', 'last'],
    ['CLUSTER', 'PEERS'],
    ['CLUSTER', 'SLOTS'],
  ] as const)
    expect(await asked.call(...request)).toBe('-LOADING Redis is loading the dataset in memory\r\n')
  await Promise.all([others, slow])
  const value = await waitFor(
    'it is served again',
    async () => {
      const replies = await Promise.all(ports.map(async (port) => (await connectTo(port)).call('GET', 'last')))
      return replies.find((reply) => reply.startsWith('$'))
    },
    {timeoutMs: 40_000},
  )
  expect(value).toBe('$3\r\nnew\r\n')
}, 150_000)
