/**
 * `kv events` against nodes in the test's process.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {kv, startKv} from '../kv-command.ts'
import {HOST} from '../../support/cluster.ts'
import type {HistoryEvent} from '../../../src/base/monitoring/cluster-event.ts'

function parsed(lines: string): HistoryEvent[] {
  return lines.split('\n').slice(0, -1).map((line) => JSON.parse(line) as HistoryEvent) // prettier-ignore
}

test('changes are listed with their client, through any node, and --follow outlives the node that it asked', async () => {
  const first = await liveNode({standalonePort: 0})
  const second = await liveNode({join: [first.address]})
  const [one, other] = [first, second].map(({address}) => `${HOST}:${address.port}`) as [string, string]
  const follower = startKv(['events', '--follow', '--json', '--node', other])
  onTestFinished(() => void follower.process.kill('SIGKILL'))
  const followed = (text: string) =>
    waitFor(text, () => parsed(follower.stdout()).find((event) => event.text.includes(text)))

  const client = await connectTo(first.standalone!.port)
  await client.call('ACL', 'SETUSER', 'ann', 'on', '>secret', '+@all', '~*')
  await client.call('AUTH', 'ann', 'secret')
  await client.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru')
  await client.call('CONFIG', 'SET', 'script-time-limit', 1_000)
  const local = await connectTo(second)
  for (let i = 0; i < 3; i++) await local.call('CONFIG', 'SET', 'slowlog-max-len', 7)
  const script = client.call('EVAL', 'while true do end', 0)
  const file = join(tempDir('events').path, 'kv.backup')
  expect((await kv(['backup', file, '--node', one, '--max-pause', '1s'])).exit).toBe(0)
  await script

  const byAnn = expect.stringMatching(/^ann@127\.0\.0\.1:\d+$/)
  expect(await followed('User ann was created')).toMatchObject({kind: 'user', by: expect.stringMatching(/^default@/)})
  expect(await followed('maxmemory-policy to allkeys-lru for the cluster')).toMatchObject({kind: 'setting', by: byAnn})
  expect(await followed('was killed after')).toMatchObject({kind: 'long-script', cause: 'killed', by: byAnn})
  expect(await followed(`${file} was written`)).toMatchObject({kind: 'backup', durationMs: expect.any(Number)})

  await second.stop('the test')
  expect(await followed(`${other} handed over its buckets`)).toMatchObject({kind: 'node-left', cause: 'stopped'})
  const all = parsed(follower.stdout())
  expect(new Set(all.map(({id}) => id)).size).toBe(all.length)
  expect(all.filter(({text}) => text.includes('slowlog-max-len'))).toMatchObject([
    {text: `Set slowlog-max-len to 7 on ${other}`},
  ])
  expect(follower.stdout()).not.toMatch(/secret|[0-9a-f]{64}/)
  follower.process.kill('SIGINT')
  expect(await follower.exited).toBe(0)

  const since = String(all.find(({kind}) => kind === 'user')!.time)
  const [listed, wrong] = await Promise.all([
    kv(['events', '--node', one, '--since', since, '--kind', 'node-joined,user']),
    kv(['events', '--node', one, '--kind', 'crash']),
  ])
  expect(listed.stdout).toMatch(/^\S+Z {2}user +User ann was created \(by default@\S+\)\n$/)
  expect(wrong).toMatchObject({exit: 2, stderr: expect.stringContaining('The kinds are node-joined')})
})
