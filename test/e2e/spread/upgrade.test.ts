/**
 * A spread cluster of 0.8 is upgraded node by node. Its proxy and client library keep running beside a new proxy, and
 * every write counts once.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {CountingLoad, ProxyProcess} from '../../proxy/proxy-process.ts'
import {VersionedNode, unpackProgram} from '../../released/program.ts'
import {run} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {ProcessCluster} from '../support/processes.ts'
import type * as Library from '../../../src/client/index.ts'

const NOW = join(REPO_ROOT, 'bin/kv')
const COPIES = 2

/** Raises twenty counters until the signal. Returns the number of rounds. */
async function countWithLibrary(kv: string, port: number, signal: AbortSignal): Promise<number> {
  const {connect} = (await import(join(kv, '../../dist/src/client/index.js'))) as typeof Library
  await using client = await connect(`redis://127.0.0.1:${port}/0`)
  const keys = Array.from({length: 20}, (_, i) => `library:${i}`)
  let rounds = 0
  while (!signal.aborted)
    expect(await Promise.all(keys.map((key) => client.increment(key)))).toEqual(Array(keys.length).fill(++rounds))
  return rounds
}

test('old and new senders work through the upgrade, and lanes begin at level 9', {timeout: 500_000}, async () => {
  const old = unpackProgram('0.8.0')
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.stop())
  const ports = [await freePort(), await freePort(), await freePort()]
  const nodes: VersionedNode[] = []
  for (const port of ports) {
    const flags = ['--data-dir', tempDir('upgrade').path, '--standalone-port', `${port}`, '--spread', '0']
    nodes.push(new VersionedNode(await freePort(), old, ['node', 'start', ...flags]))
    await cluster.adopt(nodes.at(-1)!)
  }
  await cluster.settled(COPIES)
  const proxies = [await ProxyProcess.startWith(old, ports, []), await ProxyProcess.start(ports)]
  for (const proxy of proxies) onTestFinished(() => proxy.stop())
  const loads = await Promise.all(proxies.map((proxy, i) => CountingLoad.start(proxy, `load${i}`, [])))
  const onLanes = (): Promise<number> => proxies[1]!.metric('kv_proxy_lane_requests_total')
  const restart = async (node: VersionedNode): Promise<void> => {
    expect(await node.restartAs(NOW, cluster.ports)).toBe(0)
    await cluster.settled(COPIES)
    for (const load of loads) await load.progress()
  }
  const upgrade = async (): Promise<void> => {
    for (const node of nodes) await restart(node)
    expect(await onLanes()).toBe(0)
    expect((await run(NOW, ['cluster', 'upgrade', '--yes', '--node', `127.0.0.1:${nodes[0]!.port}`])).exit).toBe(0)
    await waitFor('the new proxy uses lanes', async () => (await onLanes()) > 100)
    await restart(nodes[0]!)
    for (const load of loads) await load.stop()
  }
  const done = new AbortController()
  const [rounds] = await Promise.all([
    countWithLibrary(old, ports[0]!, done.signal),
    upgrade().finally(() => done.abort()),
  ])
  expect(rounds).toBeGreaterThan(10)
})
