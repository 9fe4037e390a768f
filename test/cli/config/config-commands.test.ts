/**
 * `kv config get`, `set` and `unset`, and what `kv cluster check` says about settings.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import ClusterCheck from '../../../commands/cluster/check.ts'
import ConfigGet from '../../../commands/config/get.ts'
import ConfigSet from '../../../commands/config/set.ts'
import ConfigUnset from '../../../commands/config/unset.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {runHere} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const EVENTS = 'notify-keyspace-events'

function configured(maxMemoryBytes: number): Partial<NodeOptions> {
  const settings = [
    {name: EVENTS, value: 'Ex', origin: 'kv.conf line 2'},
    {name: 'lua-time-limit', value: '77', origin: 'kv.conf line 3'},
  ]
  const configuration = {hasFile: true, settings, users: [], origins: {maxmemory: 'kv.conf line 1'}}
  return {standalonePort: 0, replicas: 0, maxMemoryBytes, configuration}
}

async function valueAt(port: number, name: string): Promise<string> {
  return (await callOnce(port, 'CONFIG', 'GET', name)).split('\r\n')[4]!
}

test('values are shown with their sources, set on all nodes, and unset again', async () => {
  const a = await liveNode(configured(100_000_000))
  const b = await liveNode({...configured(200_000_000), join: [a.address]})
  const [first, second] = [a, b].map(({address}) => `127.0.0.1:${address.port}`) as [string, string]
  const env = {KV_NODE: second}
  const everywhere = (name: string): Promise<string[]> =>
    Promise.all([a.address, a.standalone!, b.address, b.standalone!].map(({port}) => valueAt(port, name)))
  const notes = async (): Promise<string> => (await runHere(ClusterCheck, ['--json'], env)).stdout

  const {stdout: table} = await runHere(ConfigGet, [], env)
  expect(table).toMatch(new RegExp(`^maxmemory +100000000 +${first} +kv.conf line 1$`, 'm'))
  expect(table).toMatch(/^busy-reply-threshold +77 +all +kv.conf line 3$/m)
  expect(table).not.toContain('default')
  expect(await notes()).toContain(`maxmemory differs between nodes: 100000000 on ${first}; 200000000 on ${second}.`)
  expect(await everywhere(EVENTS)).toEqual(['xE', 'xE', 'xE', 'xE'])

  const refused = await runHere(ConfigSet, ['maxmemory', '1gb', 'timeout', 'soon'], env)
  expect(refused).toMatchObject({exit: 1, stderr: expect.stringMatching(/timeout: argument .* No node was changed/)})
  expect(await valueAt(b.address.port, 'maxmemory')).toBe('200000000')

  const set = await runHere(ConfigSet, ['max-memory', '1g', EVENTS, '', 'lua-time-limit', '5'], env)
  expect(set.stdout).toMatch(/^maxmemory +1000000000 .* the cluster; overrides 100000000 from kv.conf line 1$/m)
  expect(await everywhere(EVENTS)).toEqual(['', '', '', ''])
  expect(await notes()).toMatch(
    /The cluster stores maxmemory 1000000000, which overrides 100000000 .*config unset maxmemory/,
  )
  expect(await notes()).not.toContain('differs')

  const warnings: string[] = []
  const log = {...SILENT_LOG, warn: (_: object, text: string) => void warnings.push(text)}
  await liveNode({...configured(300_000_000), isVoterOnly: true, join: [a.address]}, log)
  expect(warnings.join()).toContain("the cluster's value of maxmemory overrides the one from kv.conf line 1")

  expect((await runHere(ConfigUnset, ['maxmemory', EVENTS, 'busy-reply-threshold'], env)).exit).toBe(0)
  expect(await everywhere('maxmemory')).toEqual(['100000000', '100000000', '200000000', '200000000'])
  expect(await everywhere(EVENTS)).toEqual(['xE', 'xE', 'xE', 'xE'])
  expect(await everywhere('lua-time-limit')).toEqual(['77', '77', '77', '77'])

  await callOnce(a.address.port, 'CONFIG', 'SET', 'timeout', '9')
  expect((await runHere(ConfigGet, ['timeout'], env)).stdout).toMatch(/^timeout +9 .* CONFIG SET on the node$/m)
})

test('mistakes are refused, passwords stay hidden, and -config holds', {tags: ['ci']}, async () => {
  const node = await liveNode({password: 'hunter2'})
  const env = {KV_NODE: `127.0.0.1:${node.address.port}`, KV_PASSWORD: 'hunter2'}
  for (const [command, argv, exit, text] of [
    [ConfigGet, ['maxmemroy'], 4, 'Did you mean maxmemory?'],
    [ConfigSet, ['maxmemroy', '1'], 4, 'Did you mean maxmemory?'],
    [ConfigUnset, ['maxmemroy'], 4, 'Did you mean maxmemory?'],
    [ConfigSet, ['maxmemory'], 2, 'Each name needs one value.'],
    [ConfigSet, ['requirepass', 'x'], 2, 'does not change passwords'],
    [ConfigSet, ['dir', '/x'], 1, 'kv node start --data-dir'],
    [ConfigUnset, ['appendfsync'], 1, 'kv cluster fsync'],
  ] as const)
    expect(await runHere(command, argv, env)).toMatchObject({exit, stderr: expect.stringContaining(text)})
  const all = await runHere(ConfigGet, ['*'], env)
  expect(all.stdout).toMatch(/^requirepass +\(hidden\)/m)
  expect(all.stdout).not.toContain('hunter2')
  expect((await runHere(ConfigSet, ['slowlog-log-slower-than', '--', '-1'], env)).stdout).toContain(' -1 ')
  expect((await runHere(ConfigSet, ['appendfsync', 'always'], env)).stdout).toMatch(/^appendfsync +always/m)

  const connection = await connectTo(node)
  await connection.call('AUTH', 'hunter2')
  await connection.call('ACL', 'SETUSER', 'app', 'on', '>p', '+@all', '-config|set')
  await connection.call('AUTH', 'app', 'p')
  expect(await connection.call('CLUSTER', 'SETTINGS', 'SET', 'timeout', '1')).toMatch(/^-NOPERM .* 'config\|set'/)
  expect(await connection.call('CLUSTER', 'SETTINGS')).toMatch(/^\$/)
})
