/**
 * Somebody sets the wall clock of a machine on which a node runs: keys expire by it, and nothing else depends on it.
 *
 * @module-tag ci
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {afterEach, expect, test, vi} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode} from '../live-node.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

const HOUR_MS = 3_600_000
const real = Date.now

afterEach(() => void vi.restoreAllMocks())

function setClock(ms: number): void {
  vi.spyOn(Date, 'now').mockImplementation(() => real() + ms)
}

async function fact(client: RawConnection, name: string): Promise<number> {
  return Number(new RegExp(`${name}:(-?\\d+)`).exec(await client.call('INFO'))![1])
}

test.each([
  ['forward', HOUR_MS],
  ['back', -HOUR_MS],
])('%s by an hour: who is not idle stays, a pause lasts as long as asked for, figures go on', async (_, ms) => {
  const warnings: string[] = []
  const note = (): void => undefined
  const warn = (_detail: object, text: string): void => void warnings.push(text)
  const node = await liveNode({clientIdleTimeoutS: 20}, {debug: note, info: note, error: note, warn})
  const [client, paused] = [await connectTo(node), await connectTo(node)]
  const began = performance.now()
  expect(await client.call('CLIENT', 'PAUSE', '1500')).toBe('+OK\r\n')
  setClock(ms)
  await waitFor('the step is noticed', () => warnings.length > 0)
  expect(await paused.call('SET', 'k', 'v')).toBe('+OK\r\n')
  expect(performance.now() - began).toBeGreaterThan(1_300)
  await sleep(1_100)
  expect([client.closed, paused.closed]).toEqual([false, false])
  expect(await fact(client, 'uptime_in_seconds')).toBeLessThan(60)
  await waitFor('figures go on', async () => (await fact(client, 'instantaneous_ops_per_sec')) > 0)
  expect(warnings).toEqual([expect.stringMatching(ms > 0 ? /set forward/ : /set back/)])
})

test('back by an hour: a blocking command times out when it should', async () => {
  const node = await liveNode()
  const [client, before, after] = [await connectTo(node), await connectTo(node), await connectTo(node)]
  const early = before.call('BLPOP', 'jobs', '1')
  await waitFor('it blocks', async () => (await fact(client, 'blocked_clients')) === 1)
  setClock(-HOUR_MS)
  const began = performance.now()
  expect(await after.call('BLPOP', 'jobs', '1.5')).toBe('*-1\r\n')
  expect(performance.now() - began).toBeGreaterThan(1_300)
  expect(await fact(client, 'blocked_clients')).toBe(0)
  expect(await early).toBe('*-1\r\n')
})
