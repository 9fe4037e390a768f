/** Three nodes with data dirs and default settings, behind one `kv proxy`. */
import {join} from 'node:path'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {NodeProcess, ProcessCluster} from '../../e2e/support/processes.ts'
import {startChild, type Child} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {ask} from '../server.ts'
import {HOST, SERVER_COUNT, type Deployment} from './deployment.ts'
import type {NodeAddress} from '../../../src/node/options.ts'

const KV = join(REPO_ROOT, 'bin/kv')
const COPIES = 2

class BuiltNode extends NodeProcess {
  readonly #flags: readonly string[]

  constructor(port: number, standalonePort: number, dataDir: string) {
    super(port, {})
    this.#flags = ['--port', `${port}`, '--standalone-port', `${standalonePort}`, '--data-dir', dataDir]
  }

  protected override launch(others: readonly NodeAddress[]): Child {
    const joining = others.length > 0 ? ['--join', others.map(({host, port}) => `${host}:${port}`).join()] : []
    return startChild(KV, ['node', 'start', '--json', ...this.#flags, ...joining])
  }
}

export async function deployKv(): Promise<Deployment> {
  const folder = tempDir('applications')
  const cluster = new ProcessCluster()
  const port = await freePort()
  let proxy: Child | undefined
  const stop = async (): Promise<void> => {
    await Promise.all([proxy?.stop(), cluster.stop()])
    folder.remove()
  }
  try {
    for (let i = 0; i < SERVER_COUNT; i++)
      await cluster.adopt(new BuiltNode(await freePort(), await freePort(), join(folder.path, `n${i}`)))
    await cluster.settled(COPIES)
    const nodes = cluster.nodes.map(({standalonePort}) => `${HOST}:${standalonePort}`).join()
    const child = (proxy = startChild(KV, ['proxy', '--node', nodes, '--port', `${port}`]))
    await waitFor('the proxy serves', async () => {
      if (child.process.exitCode !== null) throw new Error(`kv proxy exited: ${child.stderr()}`)
      return (await ask(port, 'DBSIZE').catch(() => '')).startsWith(':')
    })
  } catch (error) {
    await stop()
    throw error
  }
  return {
    entrance: {port},
    masterOf: (database) => masterOf(cluster, database),
    kill: (server) => kill(cluster, cluster.nodes[server]!),
    async restart(server) {
      await cluster.nodes[server]!.start(cluster.ports)
      await cluster.settled(COPIES)
    },
    stop,
  }
}

async function masterOf(cluster: ProcessCluster, database: number): Promise<number> {
  const {members, ranges} = await cluster.linked((link) => link.state())
  const bucket = tagBucket(database)
  const [, , master] = ranges.find(([first, last]) => bucket >= first && bucket <= last)!
  const member = members.find(({slot}) => slot === master)
  return cluster.nodes.findIndex(({port}) => port === member?.port)
}

async function kill(cluster: ProcessCluster, node: NodeProcess): Promise<void> {
  await node.kill()
  const isNoticed = async (): Promise<boolean> => {
    const {members} = await cluster.linked((link) => link.state())
    return members.some(({port, isDown}) => port === node.port && isDown)
  }
  await waitFor('the node counts as down', isNoticed, {intervalMs: 200})
}
