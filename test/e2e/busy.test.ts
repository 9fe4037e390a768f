/**
 * Busy is not dead, with real processes of the built server. The tester's preload keeps a node's main thread computing.
 *
 * @module-tag release
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {ERR_SPENT, ERR_OUTCOME_UNKNOWN} from '../../src/protocol/kvbatch.ts'
import {PreloadControl} from '../../src/verify/chaos/drivers/kv/preload-control.ts'
import {connectTo, nodeChild, pipeline, type NodeChild} from '../node/live-node.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {callOnce} from '../support/raw-connection.ts'
import {HOST, untilAtRest} from '../support/cluster.ts'
import type {NodeOptions} from '../../src/node/options.ts'

const TRANSACTION = [['MULTI'], ['INCR', 'n'], ['EXEC']]
/** A failover takes about a second. This leaves room for a slow machine, and is far from the 10 s of a busy node. */
const FAILOVER_MS_MAX = 4_000

interface BusyNode extends NodeChild {
  readonly standalonePort: number
  readonly preload: PreloadControl
}

/** Three nodes: the master of database 0, and another through which clients reach it. */
async function startThree(options: Partial<NodeOptions> = {}): Promise<{master: BusyNode; entry: BusyNode}> {
  const nodes: BusyNode[] = []
  while (nodes.length < 3) {
    const preload = new PreloadControl(tempDir('preload').path)
    const standalonePort = await freePort()
    const join = nodes[0] && {join: [{host: HOST, port: nodes[0].port}]}
    const child = await nodeChild({...options, ...join, standalonePort, secret: 'a secret'}, preload.forProcess())
    nodes.push({...child, standalonePort, preload})
  }
  await untilAtRest(nodes)
  const replies = await Promise.all(nodes.map(({port}) => callOnce(port, 'EXISTS', '{0}')))
  const [master] = nodes.splice(replies.indexOf(':0\r\n'), 1)
  return {master: master!, entry: nodes[0]!}
}

/** Resolves when the node has stopped answering. */
async function occupy({port, preload}: BusyNode): Promise<void> {
  const probe = await connectTo(port)
  preload.isBusy = true
  await waitFor('it is busy', () =>
    Promise.race([
      probe.call('PING').then(
        () => false,
        () => true,
      ),
      sleep(300, true),
    ]),
  )
}

async function isAnyDown({port}: BusyNode): Promise<boolean> {
  return (await callOnce(port, 'CLUSTER', 'NODES')).includes('fail')
}

async function failoverMs(observer: BusyNode): Promise<number> {
  const began = performance.now()
  await waitFor('a node is down', () => isAnyDown(observer), {timeoutMs: 20_000})
  return performance.now() - began
}

test('a master that is busy for 7 s stays master, and its clients get their replies', async () => {
  const {master, entry} = await startThree()
  const [far, near] = [await connectTo(entry.standalonePort), await connectTo(master.standalonePort)]
  await far.call('SET', 'n', '0')
  await occupy(master)
  const replies = Promise.all([pipeline(far, TRANSACTION), pipeline(near, [['INCR', 'm']])])
  for (const until = performance.now() + 7_000; performance.now() < until; await sleep(100))
    expect(await isAnyDown(entry)).toBe(false)
  master.preload.isBusy = false
  expect((await replies).map((list) => list.at(-1))).toEqual(['*1\r\n:1\r\n', ':1\r\n'])
  expect(await isAnyDown(entry)).toBe(false)
})

test.each(['SIGKILL', 'SIGSTOP'] as const)('a busy master that gets %s fails over at once', async (signal) => {
  const {master, entry} = await startThree()
  await occupy(master)
  await sleep(1_500)
  expect(await isAnyDown(entry)).toBe(false)
  master.process.kill(signal)
  expect(await failoverMs(entry)).toBeLessThan(FAILOVER_MS_MAX)
})

test('a master that stays busy is replaced after 10 s, and its requests do not run on the next one', async () => {
  const {master, entry} = await startThree()
  const [writer, reader] = [await connectTo(entry.standalonePort), await connectTo(entry.standalonePort)]
  await writer.call('SET', 'n', '0')
  await occupy(master)
  const replies = Promise.all([pipeline(writer, TRANSACTION), pipeline(reader, [['GET', 'n']])])
  expect(await failoverMs(entry)).toBeGreaterThan(9_000)
  expect((await replies).map((list) => list.at(-1))).toEqual([`-${ERR_SPENT}\r\n`, `-${ERR_OUTCOME_UNKNOWN}\r\n`])
  expect(await reader.call('GET', 'n')).toBe('$1\r\n0\r\n')
})

test('without the watchdog a busy master fails over like a dead one', async () => {
  const {master, entry} = await startThree({hasWatchdog: false})
  await occupy(master)
  expect(await failoverMs(entry)).toBeLessThan(FAILOVER_MS_MAX)
})
