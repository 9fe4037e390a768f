/**
 * A cluster of the latest release is upgraded node by node while stock clients and the tester's work, and in the end
 * the feature level rises. No stock client sees an error, no answer is wrong, and an older node is then refused with a
 * message.
 *
 * @module-tag ci
 */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {isDeepStrictEqual} from 'node:util'
import {afterEach, expect, test} from 'vitest'
import {run, startChild} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {send} from '../released/content.ts'
import {TYPE_READS, TYPE_WRITES} from '../released/types.ts'
import {askMasters} from '../released/stored-cluster.ts'
import {unpackProgram, VersionedNode} from '../released/program.ts'
import {ProcessCluster} from './support/processes.ts'
import {StockLoad} from './support/stock-load.ts'
import {LATEST} from '../released/releases.ts'
import {FEATURE_LEVEL} from '../../src/base/feature-level.ts'
import type {RunRecord} from '../../src/verify/chaos/run-record.ts'

const NOW = join(REPO_ROOT, 'bin/kv')
const COPIES = 2
const LOAD_SECONDS = 60
/** Of each stock client, between two changes. */
const STEP_OPERATIONS = 20

let cluster: ProcessCluster | null = null
afterEach(async () => {
  await cluster?.stop()
  cluster = null
})

test(`a cluster of ${LATEST} is upgraded under load`, {timeout: 400_000}, () => upgrade())

/**
 * Stores every type in the old version. In the end the new one writes snapshots of it in its own format, and restarts
 * from them.
 */
async function writeTypes(nodes: readonly VersionedNode[]): Promise<{checkAfterRestart(): Promise<void>}> {
  const ports = nodes.map(({port}) => port)
  const reads = [
    ...TYPE_READS.filter(([name]) => !/^(DBSIZE|FCALL|FUNCTION)$/.test(name!)),
    ['HMGET', 'hash', 'a', 'b'],
  ]
  await askMasters(ports, [...TYPE_WRITES, ['HSET', 'hash', 'a', '1', 'b', '2']])
  const wanted = await askMasters(ports, reads)
  expect(wanted.filter((reply) => /^(-|\*0|\$-1|nobody)/.test(reply))).toEqual([])
  const checkAfterRestart = async (): Promise<void> => {
    expect(await askMasters(ports, reads)).toEqual(wanted)
    for (const {port} of nodes) await send(port, [['BGREWRITEAOF']])
    const isRewritten = async ({port}: VersionedNode): Promise<boolean> =>
      (await send(port, [['INFO', 'persistence']]))[0]!.includes('aof_rewrite_in_progress:0')
    for (const node of nodes) await waitFor('the log is rewritten', () => isRewritten(node))
    await Promise.all(nodes.map((node) => node.kill()))
    await Promise.all(nodes.map((node) => node.start(ports)))
    await waitFor('all is back', async () => isDeepStrictEqual(await askMasters(ports, reads), wanted), {
      timeoutMs: 60_000,
    })
  }
  return {checkAfterRestart}
}

async function upgrade(): Promise<void> {
  const then = unpackProgram(LATEST)
  const folder = tempDir('upgrade').path
  const nodes = new ProcessCluster()
  cluster = nodes
  const data: VersionedNode[] = []
  for (const name of ['a', 'b', 'c']) {
    const node = new VersionedNode(await freePort(), then, ['node', 'start', '--data-dir', join(folder, name)])
    data.push(node)
    await nodes.adopt(node)
  }
  const log = new VersionedNode(await freePort(), then, ['log', 'start', '--dir', join(folder, 'log')])
  await nodes.adopt(log)
  await nodes.settled(COPIES)

  const types = await writeTypes(data)
  const report = join(folder, 'report')
  const flags = ['--faults', 'none', '--seconds', `${LOAD_SECONDS}`, '--rate', '1k', '--clients', '30', '--seed', '1']
  const attached = ['--attach', `127.0.0.1:${nodes.ports[0]}`, '--on-fault', 'true', '--report', report]
  const dataPorts = data.map(({port}) => port)
  const load = await StockLoad.start(dataPorts)
  const tester = startChild(NOW, ['chaos', ...attached, ...flags])
  const change = async (node: VersionedNode, kv: string): Promise<void> => {
    await load.progress(STEP_OPERATIONS)
    expect(await node.restartAs(kv, nodes.ports)).toBe(0)
    await nodes.settled(COPIES)
  }
  const [a, b, c] = data
  // The latest release may be at the newest level; then there is nothing to raise.
  const rises = (await nodes.linked((link) => link.state())).level !== FEATURE_LEVEL
  if (rises) {
    const tooEarly = await run(NOW, ['cluster', 'upgrade', '--yes', '--node', `127.0.0.1:${a!.port}`])
    expect(tooEarly.stdout).toContain(`This kv supports feature level ${FEATURE_LEVEL}, but no node runs it yet`)
  }
  await change(a!, NOW)
  await change(b!, NOW)
  if (rises) {
    const early = await run(NOW, ['cluster', 'upgrade', '--yes', '--node', `127.0.0.1:${a!.port}`])
    expect(early).toMatchObject({
      exit: 1,
      stdout: '',
      stderr: expect.stringContaining(`127.0.0.1:${c!.port}`) as string,
    })
  }
  await change(c!, NOW)
  await change(log, NOW)
  const risen = await run(NOW, ['cluster', 'upgrade', '--yes', '--node', `127.0.0.1:${a!.port}`])
  expect(risen, risen.stderr).toMatchObject({exit: 0})

  await load.progress(STEP_OPERATIONS)
  for (const {client, errors, wrongReads} of await load.end()) {
    expect({client, errors, wrongReads}).toEqual({client, errors: {}, wrongReads: []})
  }
  expect(await tester.exited, tester.stdout() + tester.stderr()).toBe(0)
  const record = JSON.parse(readFileSync(join(report, 'report.json'), 'utf8')) as RunRecord
  expect(record).toMatchObject({verdict: 'pass', reasons: []})
  await types.checkAfterRestart()

  if (rises) {
    const late = new VersionedNode(await freePort(), then, ['node', 'start', '--data-dir', join(folder, 'late')])
    await expect(late.start(nodes.ports)).rejects.toThrow(
      /the cluster is at feature level \d+, this kv reaches only \d+/,
    )
    expect(await b!.stop()).toBe(0)
    b!.kv = then
    await expect(b!.start(nodes.ports)).rejects.toThrow(/feature level/)
  }
  expect((await run(NOW, ['log', 'verify', join(folder, 'log')])).exit).toBe(0)
}
