/**
 * `kv keys` against nodes in the test's process, and on their backup.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {connectTo, fill, liveNode} from '../../node/live-node.ts'
import {backUp} from '../../tools/backup/support.ts'
import {hasEscapes, kv} from '../kv-command.ts'
import {HOST} from '../../support/cluster.ts'
import type {KeysResult} from '../../../src/cli/keys/keys-text.ts'

test('each key counts once while buckets move, and a backup gives the same sums', async () => {
  const first = await liveNode({standalonePort: 0})
  const node = ['--node', `${HOST}:${first.address.port}`]
  await fill(await connectTo(first), 10_000)
  const client = await connectTo(first.standalone!.port)
  await client.call('SELECT', 2)
  await client.call('SET', Buffer.from('\x1b[2J\xff:big', 'latin1'), 'v'.repeat(100_000), 'EX', 1_000)
  await liveNode({join: [first.address], standalonePort: 0})

  let isDone = false
  const asking = kv(['keys', ...node, '--sample', '500ms', '--json']).finally(() => (isDone = true))
  while (!isDone) await client.call('GET', 'hot')
  const live = JSON.parse((await asking).stdout) as KeysResult
  expect(live).toMatchObject({
    total: {keys: 10_001, keysWithoutTtl: 10_000},
    databases: [
      {db: null, keys: 10_000},
      {db: 2, keys: 1},
    ],
    hottest: [{db: 2, key: 'hot', share: 1}],
    missingBuckets: '',
  })
  expect(live.prefixes[0]).toMatchObject({prefix: 'key:*', keys: 10_000})
  expect(live.largest[0]).toMatchObject({db: 2, keyBase64: btoa('\x1b[2J\xff:big'), hasTtl: true})

  const {path} = await backUp(first.address.port)
  const [json, text, pattern] = await Promise.all([
    kv(['keys', path, '--json']),
    kv(['keys', path]),
    kv(['keys', 'user:*']),
  ])
  const stored = JSON.parse(json.stdout) as KeysResult
  expect(stored).toMatchObject({total: {keys: 10_001}, hottest: null})
  expect(stored.total.bytes / live.total.bytes).toBeCloseTo(1, 1)
  expect(text.stdout).toContain('db2 "\\x1b[2J\\xff:big"')
  expect(hasEscapes(text.stdout)).toBe(false)
  expect(pattern).toMatchObject({exit: 2, stderr: expect.stringContaining('--prefix user:')})
})
