/**
 * kv under test, in two shapes:
 *
 *   startKv()          in this process: quick, and a debugger sees both sides
 *   startKvChild()     the same node in a process of its own: crashes, memory and CPU are its own
 */
import {fileURLToPath} from 'node:url'
import type {NodeOptions} from '../../src/node/options.ts'
import {startChild, type Child} from './child.ts'
import {startNode} from '../../src/node/node.ts'
import type {TestServer} from './server.ts'
import {waitFor} from './wait.ts'

export {REPO_ROOT} from './paths.ts'

const HOST = '127.0.0.1'

const DEFAULTS: NodeOptions = {
  host: HOST,
  port: 0,
  maxMemoryBytes: 0,
  maxMemoryPolicy: 'noeviction',
  maxClients: 10_000,
  clientIdleTimeoutS: 0,
}

export async function startKv(options: Partial<NodeOptions> = {}): Promise<TestServer> {
  const node = await startNode({...DEFAULTS, ...options})
  let stopping: Promise<void> | undefined
  return {
    kind: 'kv',
    host: HOST,
    port: node.address.port,
    pid: process.pid,
    stop: () => (stopping ??= node.stop('end of test').then(() => undefined)),
  }
}

function served(child: Child, port: number): TestServer {
  let stopping: Promise<void> | undefined
  const stop = (): Promise<void> => (stopping ??= child.stop().then(() => undefined))
  return {kind: 'kv', host: HOST, port, pid: child.pid, stop}
}

function refuseDead(child: Child): void {
  if (child.process.exitCode !== null)
    throw new Error(`kv exited ${child.process.exitCode}:\n${child.stdout()}${child.stderr()}`)
}

export async function startKvChild(options: Partial<NodeOptions> = {}): Promise<TestServer> {
  const script = fileURLToPath(new URL('./kv-child.ts', import.meta.url))
  const child = startChild(process.execPath, [script, JSON.stringify({...DEFAULTS, ...options})])
  try {
    const port = await waitFor('kv child says its port', () => {
      refuseDead(child)
      const match = /"port":(\d+)/.exec(child.stdout())
      return match === null ? undefined : Number(match[1])
    })
    return served(child, port)
  } catch (error) {
    await child.stop()
    throw error
  }
}
