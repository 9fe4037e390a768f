/**
 * Most voters' disks are gone: `kv cluster recover` lets the rest go on with all that it has, and nobody who was given
 * up comes back into it.
 *
 * @module-tag release
 */
import {cpSync, rmSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {parseBuckets} from '../../../src/base/bucket-ranges.ts'
import {keyBucket} from '../../../src/base/crc16.ts'
import {BucketTable, type ClusterState} from '../../../src/tools/cluster/cluster-state.ts'
import {makeFolder} from '../../node/folder.ts'
import {connectTo, fill, nodeChild, refusalOf, type NodeChild} from '../../node/live-node.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {kv} from '../kv-command.ts'
import {HOST, untilAtRest, isWholeWith} from '../../support/cluster.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const KEYS = 2_000
const BACK_MS = 40_000

interface Site {
  readonly options: readonly Partial<NodeOptions>[]
  readonly nodes: readonly NodeChild[]
}

/** So many nodes with data dirs, and all copies of `KEYS` keys. */
async function site(count: number, replicas: number): Promise<Site> {
  const folder = makeFolder()
  const ports: number[] = []
  for (let i = 0; i < count; i++) ports.push(await freePort())
  const options = ports.map((port, i) => ({
    ...{port, replicas, dataDir: join(folder, String(i))},
    ...(i > 0 && {join: [{host: HOST, port: ports[0]!}]}),
  }))
  const nodes = [await nodeChild(options[0])]
  // Before others have buckets of their own.
  await fill(await connectTo(ports[0]!), KEYS)
  for (const one of options.slice(1)) nodes.push(await nodeChild(one))
  await untilAll(ports[0]!, count)
  return {options, nodes}
}

function untilAll(port: number, count: number): Promise<void> {
  return untilAtRest(port, isWholeWith(count), BACK_MS)
}

async function killed(nodes: readonly NodeChild[]): Promise<void> {
  for (const {process} of nodes) process.kill('SIGKILL')
  await Promise.all(nodes.map(({exited}) => exited))
}

/**
 * The node with the most buckets that `node` lacks: when it dies, `node` is given fewer than these, however the planner
 * has laid them out.
 */
async function leastLike(node: NodeChild, nodes: readonly NodeChild[]): Promise<NodeChild> {
  const reply = await (await connectTo(node.port)).call('CLUSTER', 'STATE')
  const state = JSON.parse(reply.slice(reply.indexOf('{'))) as ClusterState
  const table = new BucketTable(state)
  const has = ({port}: NodeChild, bucket: number): boolean =>
    table.isInSync(bucket, state.members.find((member) => member.port === port)!.slot)
  const lacking = [...table.master.keys()].filter((bucket) => !has(node, bucket))
  const counts = nodes.map((other) => lacking.filter((bucket) => has(other, bucket)).length)
  return nodes[counts.indexOf(Math.max(...counts))]!
}

const recover = (port: number, ...args: string[]): ReturnType<typeof kv> =>
  kv(['cluster', 'recover', '--json', ...args], {env: {KV_NODE: `${HOST}:${port}`}})

const sizeOf = async (port: number): Promise<number> => Number((await (await connectTo(port)).call('DBSIZE')).slice(1))

test(
  'the last of three disks serves all that it had; those given up are turned away, new nodes join',
  {timeout: 180_000},
  async () => {
    const {options, nodes} = await site(3, 2)
    const kept = makeFolder()
    await killed(nodes)
    for (const i of [0, 1]) {
      cpSync(options[i]!.dataDir!, join(kept, String(i)), {recursive: true})
      rmSync(options[i]!.dataDir!, {recursive: true})
    }
    const last = await nodeChild({...options[2], join: []})
    expect(await (await connectTo(last.port)).call('GET', 'key:1')).toMatch(/^-(CLUSTERDOWN|LOADING)/)
    expect(await recover(last.port)).toMatchObject({exit: 6})
    const dry = JSON.parse((await recover(last.port, '--dry-run')).stdout) as {givenUp: string[]}
    expect(dry).toMatchObject({recovered: false, kept: '0-16383', lost: '', older: ''})
    expect(dry.givenUp).toHaveLength(2)
    const done = await recover(last.port, '--yes')
    expect(done).toMatchObject({exit: 0})
    expect(await sizeOf(last.port)).toBe(KEYS)
    expect(await recover(last.port, '--yes')).toMatchObject({exit: 1})

    // Both of them together have a majority of the cluster that was.
    const old = [0, 1].map((i) => refusalOf({...options[i], join: [], dataDir: join(kept, String(i))}))
    for (const error of await Promise.all(old))
      expect(error).toMatchObject({code: 'E_JOIN', message: expect.stringContaining('recovered without') as string})
    await nodeChild({port: options[0]!.port!, dataDir: options[0]!.dataDir!, join: [{host: HOST, port: last.port}]})
    await untilAll(last.port, 2)
    await killed([last])
    const again = await nodeChild({...options[2], join: []})
    await untilAll(again.port, 2)
  },
)

test('two of five are left, one of them with older copies, and two people recover them at once: it is one cluster', async () => {
  const {options, nodes} = await site(5, 2)
  const running = nodes[4]!
  const away = await leastLike(running, nodes)
  await killed([away])
  await untilAll(running.port, 4)
  await killed(nodes.filter((node) => node !== running && node !== away))
  const left = [running, await nodeChild({...options[nodes.indexOf(away)], join: []})]
  await waitFor('there is no leader', async () => (await recover(running.port, '--dry-run')).exit === 0)
  const results = await Promise.all(left.map(({port}) => recover(port, '--yes')))
  const [done] = results.filter(({exit}) => exit === 0)
  const {kept, older} = JSON.parse(done!.stdout) as {kept: string; older: string}
  expect(older).not.toBe('')
  const served = new Set([kept, older].flatMap((ranges) => parseBuckets(ranges) ?? []))
  const names = Array.from({length: KEYS}, (_, i) => Buffer.from(`key:${i}`))
  const count = names.filter((name) => served.has(keyBucket(name, 0, name.length))).length
  await waitFor('all that is left is served', async () => {
    const sizes = await Promise.all(left.map(({port}) => sizeOf(port)))
    return sizes[0]! + sizes[1]! === count
  })
  const states = await Promise.all(left.map(async ({port}) => (await connectTo(port)).call('CLUSTER', 'STATE')))
  const leaders = states.map((state) => /"leader":"(\w+)"/.exec(state)?.[1])
  expect(leaders[0]).toBeDefined()
  expect(leaders[1]).toBe(leaders[0])
}, 180_000)
