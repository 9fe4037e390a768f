/** The watchdog thread, from the source. The test's own thread plays the busy node, and between its stalls the peer. */
import {setTimeout as sleep} from 'node:timers/promises'
import {expect, onTestFinished, test} from 'vitest'
import {FEATURE_LEVEL, makeIncarnation} from '../../../src/base/feature-level.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {PeerNet} from '../../../src/node/peer/peer-net.ts'
import {Certificates} from '../../../src/node/tls/certificates.ts'
import {activityOf} from '../../../src/node/watchdog/thread-activity.ts'
import {Watchdog} from '../../../src/node/watchdog/watchdog.ts'
import {Authority} from '../../support/certificates.ts'
import {waitFor} from '../../support/wait.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const HOST = '127.0.0.1'
const STALL_MS = 400
const PEER = 'b'.repeat(40)

function compute(ms: number): void {
  for (const until = performance.now() + ms; performance.now() < until;);
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}

interface Pair {
  /** What the peer was told. */
  readonly heard: string[]
  /** What the watchdog logged. */
  readonly logged: string[]
}

async function startPair(level: number, security: Pick<NodeOptions, 'secret' | 'tls'> = {}): Promise<Pair> {
  const pair: Pair = {heard: [], logged: []}
  const certificates = Certificates.of({host: HOST, ...security} as NodeOptions, SILENT_LOG)
  const makeNet = (letter: string, say: (what: string) => void): PeerNet => {
    const self = {nodeId: letter.repeat(40), incarnation: makeIncarnation(letter.repeat(16)), host: HOST}
    const net = new PeerNet(
      {
        ...self,
        clusterId: () => 'c',
        level: () => level,
        secret: security.secret ?? null,
        certificates,
        log: SILENT_LOG,
      },
      {
        packet: (from, _, bytes) => say(`${bytes.length} bytes from ${from[0]}`),
        connected: () => say('connected'),
        disconnected: () => say('disconnected'),
        portClosed: () => undefined,
        refused: (_, reason) => say(reason),
      },
    )
    onTestFinished(() => net.close())
    return net
  }
  const node = makeNet('a', () => undefined)
  const port = await makeNet('b', (what) => pair.heard.push(what)).listen()
  node.setPeers([{id: PEER, host: HOST, port}])
  await waitFor('they are connected', () => pair.heard.length > 0)
  const note = (_: object, message: string): void => void pair.logged.push(message)
  const watchdog = new Watchdog(() => node.briefing(), {...SILENT_LOG, debug: note, error: note})
  const timer = setInterval(() => watchdog.tick(), 25)
  onTestFinished(() => {
    clearInterval(timer)
    return watchdog.stop()
  })
  return pair
}

async function untilNoticed({heard, logged}: Pair): Promise<void> {
  await waitFor('the watchdog runs', () => logged.length > 0)
  expect(logged).toEqual(['the watchdog is running'])
  await waitFor('the peer has a notice', async () => {
    compute(STALL_MS)
    await sleep(100)
    return heard.length > 1
  })
}

test('notices arrive with TLS and a secret, beside the connection of the node', async () => {
  const pair = await startPair(FEATURE_LEVEL, {secret: 'a secret of the cluster', tls: new Authority().node()})
  await untilNoticed(pair)
  expect(new Set(pair.heard.slice(1))).toEqual(new Set(['0 bytes from a']))
})

test('a thread that ticks, or that waits, is not reported as busy', {tags: ['release']}, async () => {
  const pair = await startPair(FEATURE_LEVEL)
  await untilNoticed(pair)
  await sleep(STALL_MS)
  const {length} = pair.heard
  await sleep(STALL_MS)
  block(3 * STALL_MS)
  await sleep(STALL_MS)
  // One may be sent in the moment in which the thread wakes.
  expect(pair.heard.length - length).toBeLessThanOrEqual(1)
  compute(3 * STALL_MS)
  await waitFor('computing is reported again', () => pair.heard.length - length > 4)
})

test('the thread is not started without a peer', async () => {
  const routes = [{id: PEER, name: HOST, via: {host: HOST, port: 0}, isPlain: true}]
  const hello = {nodeId: 'a'.repeat(40), incarnation: 'a1', clusterId: 'c'}
  const common = {hello, past: {marks: [], givenUp: []}, secret: null, credentials: null}
  let workers = 0
  const count = (): void => void workers++
  process.on('worker', count)
  onTestFinished(() => void process.off('worker', count))
  const startsThread = async (peers: number): Promise<boolean> => {
    const before = workers
    const watchdog = new Watchdog(() => ({...common, level: FEATURE_LEVEL, routes: routes.slice(0, peers)}), SILENT_LOG)
    watchdog.tick()
    await watchdog.stop()
    await sleep(0)
    return workers > before
  }
  expect(await startsThread(0)).toBe(false)
  expect(await startsThread(1)).toBe(true)
})

test('without /proc the processor time of the process decides', () => {
  const hasWorked = activityOf(null)
  let isSeen = false
  for (let i = 0; i < 100 && !isSeen; i++) {
    compute(20)
    isSeen = hasWorked()
  }
  expect(isSeen).toBe(true)
  for (let i = 0; i < 100 && isSeen; i++) {
    block(50)
    isSeen = hasWorked()
  }
  expect(isSeen).toBe(false)
})
