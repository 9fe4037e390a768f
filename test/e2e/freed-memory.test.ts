/**
 * A process returns the memory of freed buffers to the system, even if some buffers between them stay in use.
 *
 * @module-tag release
 */
import {afterEach, beforeEach, expect, test} from 'vitest'
import {ProxyProcess} from '../proxy/proxy-process.ts'
import {rssBytes} from '../support/process-memory.ts'
import {needsPrograms} from '../support/programs.ts'
import {encodeCommand, rawConnection, type RawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster} from './support/processes.ts'

const MB = 1024 * 1024
const VALUE = Buffer.alloc(MB, 'x')
const BURST_COUNT = 400
const BURST_BYTES = BURST_COUNT * VALUE.length

let cluster: ProcessCluster | undefined
let proxy: ProxyProcess | undefined

beforeEach(() => needsPrograms('Linux'))
afterEach(async () => {
  await proxy?.stop()
  await cluster?.stop()
  proxy = cluster = undefined
})

async function startNode(): Promise<{port: number; pid: number}> {
  cluster = await ProcessCluster.start(1, {standalonePort: 0})
  const {standalonePort, child} = cluster.nodes[0]!
  return {port: standalonePort, pid: child!.pid}
}

/** Connects a client that asks for the value `count` times and reads nothing. */
async function slowReader(port: number, count: number): Promise<RawConnection> {
  const reader = await rawConnection(port)
  reader.socket.pause()
  for (let i = 0; i < count; i++) reader.write(encodeCommand(['GET', 'large']))
  return reader
}

function untilGrown(pid: number, bytes: number): Promise<unknown> {
  return waitFor('the process has grown', () => rssBytes(pid) > bytes)
}

function untilReturned(pid: number, before: number): Promise<unknown> {
  return waitFor('the memory is returned', () => rssBytes(pid) - before < BURST_BYTES / 2)
}

test('a node returns the memory of deleted values', async () => {
  const {port, pid} = await startNode()
  const client = await rawConnection(port)
  const before = rssBytes(pid)
  for (let i = 0; i < BURST_COUNT; i++) await client.call('SET', `large${i}`, VALUE)
  expect(rssBytes(pid) - before).toBeGreaterThan(BURST_BYTES)
  for (let i = 0; i < BURST_COUNT; i++) if (i % 20 !== 19) await client.call('DEL', `large${i}`)
  await untilReturned(pid, before)
  client.close()
})

test.each(['node', 'proxy'])('a %s returns the memory of a slow reader while another stays', async (kind) => {
  let {port, pid} = await startNode()
  if (kind === 'proxy') {
    proxy = await ProxyProcess.start([port])
    port = proxy.port
    pid = proxy.child.pid
  }
  const client = await rawConnection(port)
  await client.call('SET', 'large', VALUE)
  const before = rssBytes(pid)
  const leaving = await slowReader(port, BURST_COUNT)
  await untilGrown(pid, before + 0.9 * BURST_BYTES)
  const staying = await slowReader(port, BURST_COUNT / 8)
  await untilGrown(pid, before + BURST_BYTES)
  leaving.close()
  await untilReturned(pid, before)
  staying.close()
  client.close()
})
