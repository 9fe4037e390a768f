/**
 * The dashboard's server, asked as a browser would.
 *
 * @module-tag ci
 */
import {once} from 'node:events'
import {request, type IncomingMessage, type RequestOptions} from 'node:http'
import {createInterface} from 'node:readline'
import {text} from 'node:stream/consumers'
import {expect, onTestFinished, test} from 'vitest'
import {startDashboard} from '../../../src/cli/dashboard/dashboard.ts'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {waitFor} from '../../support/wait.ts'
import {tempDir} from '../../support/temp.ts'
import {kv} from '../kv-command.ts'
import {HOST} from '../../support/cluster.ts'
import type {Frame} from '../../../src/cli/dashboard/frame.ts'

async function dashboardOf(nodePort: number, port = 0): Promise<string> {
  const closing = new AbortController()
  const {url, ended} = await startDashboard({
    flags: {node: `${HOST}:${nodePort}`},
    port,
    isLazy: true,
    signal: closing.signal,
  })
  onTestFinished(() => {
    closing.abort()
    return ended
  })
  return url
}

async function get(url: string, options: RequestOptions = {}): Promise<IncomingMessage> {
  const [response] = (await once(request(url, {agent: false, ...options}).end(), 'response')) as [IncomingMessage]
  return response.on('error', () => undefined)
}

test('the dashboard serves the page and all that the page names, only under its own name and only for reading', async () => {
  const node = await liveNode()
  const url = await dashboardOf(node.address.port)
  const page = await get(url)
  expect(page.headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self';/)
  const named = [...(await text(page)).matchAll(/(?:src|href)="(.*?)"/g)].map(([, path]) => path!)
  const statusOf = async (path: string, options?: RequestOptions) =>
    (await get(url + path, options)).resume().statusCode
  for (const path of [...named, 'uplot.js']) expect(await statusOf(path), path).toBe(200)
  expect(named).toContain('page.js')
  expect(await statusOf('', {headers: {host: 'localhost:9000'}})).toBe(200)
  for (const host of ['other.test', '127.0.0.1.other.test', 'notlocalhost'])
    expect(await statusOf('stream', {headers: {host}}), host).toBe(403)
  expect(await statusOf('', {method: 'POST'})).toBe(405)
  expect(await statusOf('package.json')).toBe(404)
  await expect(dashboardOf(node.address.port, Number(new URL(url).port))).rejects.toMatchObject({code: 'E_PORT_IN_USE'})
})

test('nothing is served without the token, and no answer hands it to others', async () => {
  const node = await liveNode()
  const [url, other] = [new URL(await dashboardOf(node.address.port)), new URL(await dashboardOf(node.address.port))]
  expect(url.pathname).toMatch(/^\/[0-9a-f]{32}\/$/)
  for (const start of ['/', other.pathname, `${url.pathname.slice(0, -2)}/`, `/x${url.pathname}`, '//'])
    for (const path of ['', 'stream', 'keys', 'page.js']) {
      const refusal = await get(url.origin + start + path)
      expect([refusal.statusCode, (await text(refusal)).includes(url.pathname)], start + path).toEqual([403, false])
    }
  const {headers} = (await get(url.href)).resume()
  expect([headers['referrer-policy'], headers['set-cookie']]).toEqual(['no-referrer', undefined])
  expect((await get(url.href.slice(0, -1))).resume().headers.location).toBe(url.pathname)
})

test('the frames describe the cluster, and say so when no node answers', async () => {
  const node = await liveNode({standalonePort: 0, dataDir: tempDir('dashboard').path})
  const client = await connectTo(node.standalone!.port)
  await client.call('FT.CREATE', 'a,b', 'SCHEMA', 't', 'TEXT')
  await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', 0)
  await client.call('SET', '<script>', 'v')
  await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', -1)
  const frames: Frame[] = []
  const url = await dashboardOf(node.address.port)
  const stream = await get(`${url}stream`)
  const lines = createInterface(stream).on('error', () => undefined)
  lines.on('line', (line) => line.startsWith('data: ') && frames.push(JSON.parse(line.slice(6)) as Frame))
  const frame = await waitFor('a full frame', () =>
    frames.find(({databases, slowLog, indexes}) => databases && slowLog.length > 0 && indexes.length > 0),
  )
  expect(frame).toMatchObject({
    verdict: {health: 'at risk', problems: [{command: expect.stringContaining('node start --port 0 --join')}]},
    nodes: [{status: 'up', masters: 16_384, keys: 1}],
    databases: [{db: 0, keys: 1}],
    indexes: [{name: 'a,b', documents: 0, failures: 0, linked: 1}],
    slowLog: expect.arrayContaining([expect.objectContaining({command: 'SET <script> v'})]),
    events: expect.arrayContaining([expect.objectContaining({kind: 'node-joined'})]),
  })
  expect(frame.backup).toEqual({time: null, hasFailed: false})
  const view = JSON.parse(await text(await get(`${url}keys`))) as unknown
  expect(view).toMatchObject({total: {keys: 1}, largest: [{name: '<script>', type: 'string'}]})
  const beganAt = Date.now()
  await kv(['backup', `${tempDir('dashboard').path}/kv.backup`, '--node', `${HOST}:${node.address.port}`])
  const later = await waitFor('the backup', () => frames.find(({backup}) => backup?.time))
  expect(later.backup!.time).toBeGreaterThanOrEqual(beganAt)
  const [{cpuShare, diskBytes, replicationLagBytes}] = later.nodes as [Frame['nodes'][number]]
  expect([cpuShare! > 0, diskBytes! > 0, replicationLagBytes]).toEqual([true, true, 0])
  await node.stop('the test')
  const down = await waitFor('the outage', () => frames.find(({verdict}) => verdict.health === 'unreachable'))
  expect(down.nodes).toMatchObject([{status: 'silent'}])
})
