/**
 * The clusters that the releases have left on disk open whole: all nodes are started with this version and their old
 * start lines.
 *
 * @module-tag release
 */
import {describe, expect, test} from 'vitest'
import {FEATURE_LEVEL, LEVEL_OLDEST} from '../../src/base/feature-level.ts'
import {liveNode} from '../node/live-node.ts'
import {run} from '../support/child.ts'
import {waitFor} from '../support/wait.ts'
import {send} from './content.ts'
import {RELEASES} from './releases.ts'
import {NOW, RunningCluster} from './running-cluster.ts'
import {HAS, askMasters, contentOf, unpackCluster} from './stored-cluster.ts'
import {requestsOf} from './types.ts'
import {UNFINISHED_KEYS, valueOf} from './unfinished.ts'
import {callOnce} from '../support/raw-connection.ts'

const LONG = {timeout: 180_000}

/** Without journals, a crash of all nodes loses all buckets, and only the data log still has their keys. */
async function loadDataLog(cluster: RunningCluster): Promise<void> {
  const first = cluster.nodes[0]!
  const isAllLost = async (): Promise<boolean> =>
    (await callOnce(first.port, 'CLUSTER', 'STATE')).includes('"lost":"0-16383"')
  await waitFor('all buckets are lost', isAllLost)
  await first.kill()
  first.flags = ['--load', cluster.stored.log!.dir, '--accept-loss']
  await cluster.start(NOW, [first])
  await cluster.operate(['buckets', 'rebalance'])
}

describe.each(RELEASES)('a cluster of %s', (release) => {
  const fixture = `${release}/cluster.files.zst`

  test.for(['crash', 'stop'])('opens whole after a %s', LONG, async (name) => {
    const cluster = await RunningCluster.of(fixture, name)
    const {level, log} = cluster.stored
    await cluster.start()
    if (name === 'crash' && level < HAS.journals) await loadDataLog(cluster)
    await cluster.expectWhole(level < LEVEL_OLDEST ? FEATURE_LEVEL : level)
    await cluster.operate(['cluster', 'check', '--wait'])
    expect(await run(NOW, ['log', 'verify', log!.dir])).toMatchObject({exit: 0})
  })

  test.for(['crash', 'stop'])('has all keys in its data log after a %s', async (name) => {
    const {log, level, content} = await unpackCluster(fixture, name)
    const {address, standalone} = await liveNode({load: [log!.dir], standalonePort: 0, allowsOpen: true})
    const loaded = await contentOf([{port: address.port, standalonePort: standalone!.port}], level, {hasCatalog: false})
    expect(content.slice(0, loaded.length)).toEqual(loaded)
  })
})

test('a cluster that ran 0.1 to 0.8 opens whole, and again after a crash', {...LONG, tags: ['ci']}, async () => {
  const cluster = await RunningCluster.of('crossed.files.zst', 'crash')
  await cluster.start()
  await cluster.expectWhole(FEATURE_LEVEL)
  const ports = cluster.nodes.map(({port}) => port)
  expect(await askMasters(ports, [['JSON.SET', 'new', '$', '{"a":1}']])).toEqual(['+OK\r\n'])
  await cluster.kill()
  await cluster.start()
  await cluster.operate(['cluster', 'check', '--wait'])
  expect(await askMasters(ports, requestsOf('JSON.GET new; DEL new'))).toEqual(['$7\r\n{"a":1}\r\n', ':1\r\n'])
  await cluster.expectWhole(FEATURE_LEVEL)
})

describe('an unfinished job of a tool is finished by this version', () => {
  const ALL = Array.from({length: UNFINISHED_KEYS}, (_, i) => i)

  async function finished(name: string, ...words: readonly string[]): Promise<number> {
    const cluster = await RunningCluster.of('unfinished.files.zst', name)
    await cluster.start()
    await cluster.operate(words)
    const port = cluster.nodes[0]!.standalonePort
    expect(await send(port, requestsOf('SET new 1; DEL new'))).toEqual(['+OK\r\n', ':1\r\n'])
    return port
  }

  async function expectKeys(port: number, database: number, numbers: readonly number[]): Promise<void> {
    const replies = await send(port, [['SELECT', database], ['DBSIZE'], ...numbers.map((i) => ['GET', `key:${i}`])])
    const values = numbers.map((i) => `$${valueOf(i).length}\r\n${valueOf(i)}\r\n`)
    expect(replies).toEqual(['+OK\r\n', `:${numbers.length}\r\n`, ...values])
  }

  test.for(['migration-7', 'migration-8'])('%s', LONG, async (name) => {
    await expectKeys(await finished(name, 'migrate', 'cutover', '--use-copy', '--yes'), 0, ALL)
  })

  test('restore', LONG, async () => {
    const port = await finished('restore', 'restore', 'kv.backup')
    await expectKeys(port, 0, ALL.slice(0, UNFINISHED_KEYS / 2))
    await expectKeys(port, 1, ALL.slice(UNFINISHED_KEYS / 2))
  })

  test.for(['spread-copying', 'spread-moving'])('%s', LONG, async (name) => {
    await expectKeys(await finished(name, 'database', 'spread', '0', '--yes'), 0, ALL)
  })
})
