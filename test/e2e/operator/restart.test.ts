/** `kv cluster restart` under a supervisor, while an application counts through the proxy. */
import {expect, onTestFinished, test} from 'vitest'
import {kv} from '../../cli/kv-command.ts'
import {CountingLoad, ProxyProcess} from '../../proxy/proxy-process.ts'
import {threeLines, type Line} from './support.ts'

async function restartsAll(...flags: string[]): Promise<void> {
  const {lines, folder} = await threeLines(...flags)
  const proxy = await ProxyProcess.start([lines[0]!.port])
  onTestFinished(() => proxy.stop())
  const run = (...args: string[]): ReturnType<typeof kv> =>
    kv([...args, '--node', `127.0.0.1:${proxy.port}`], {timeoutMs: 240_000, env: {XDG_STATE_HOME: folder}})
  const {nodes} = JSON.parse((await run('cluster', 'restart', '--dry-run', '--json')).stdout) as {nodes: string[]}
  const [early, lost, late] = nodes.map((name) => lines.find(({address}) => address === name)) as [Line, Line, Line]
  const pids = lines.map(({child}) => child.pid)
  const load = await CountingLoad.start(proxy, 'load', [], ['SELECT 1'])
  early.isSupervised = late.isSupervised = true

  const halted = await run('cluster', 'restart', '--start-timeout', '10s')
  expect([halted.exit, halted.stderr]).toEqual([
    124,
    expect.stringContaining(`${lost.address} has stopped, and no supervisor`),
  ])
  expect([await lost.child.exited, pids.includes(late.child.pid)]).toEqual([75, true])
  const check = await run('cluster', 'check', '--wait', '--timeout', '1s')
  expect([check.exit, check.stdout]).toEqual([124, expect.stringContaining(lost.address)])

  await lost.start()
  const done = [early, lost].map(({child}) => child.pid)
  expect(await run('cluster', 'restart')).toMatchObject({exit: 0, stdout: 'Restarted 3 nodes.\n'})
  expect([early, lost].map(({child}) => child.pid)).toEqual(done)
  expect(lines.filter(({child}) => pids.includes(child.pid))).toEqual([])
  await load.progress()
  await load.stop()
  expect(await run('cluster', 'check')).toMatchObject({exit: 0})
}

test(
  'a rolling restart halts at a node that stays away, continues, and fails no request',
  {tags: ['release'], timeout: 400_000},
  () => restartsAll(),
)
test(
  'a rolling restart also halts and continues if each node must leave for its restart',
  {tags: ['release'], timeout: 600_000},
  () => restartsAll('--fsync', 'no'),
)
