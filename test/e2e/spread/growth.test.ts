/**
 * The spread database is larger than any node, and the cluster changes under an ordinary client.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {keyBucket} from '../../../src/base/crc16.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {Counting, Trial} from './support.ts'

const LONG = {timeout: 600_000}
const NODE = {spread: 0, standalonePort: 0, maxMemoryBytes: 48 * 2 ** 20}
const KEYS = 52_000
const VALUE_BYTES = 1_000

/** Scans again and again, slowly enough for buckets to move meanwhile. */
async function scanUntil(trial: Trial, isOver: () => boolean): Promise<void> {
  do {
    const seen = new Set<string>()
    let cursor = '0'
    do {
      const [next, keys] = (await trial.send(`SCAN ${cursor} MATCH key:* COUNT 200`)) as [string, string[]]
      for (const key of keys) seen.add(key)
      cursor = next
    } while (cursor !== '0')
    expect(seen.size).toBe(KEYS)
    expect(await trial.send('DBSIZE')).toBe(String(KEYS + 102))
  } while (!isOver())
}

test(
  'the cluster grows to five nodes, loses one and shrinks again: no error, and a SCAN misses no key',
  LONG,
  async () => {
    const trial = await Trial.start(NODE)
    const {cluster} = trial
    expect(KEYS * VALUE_BYTES).toBeGreaterThan(NODE.maxMemoryBytes)
    await trial.fill(KEYS, VALUE_BYTES)
    const counting = new Counting(trial.port)
    await waitFor('the client counts', () => counting.rounds > 0)
    let isOver = false
    const scanning = scanUntil(trial, () => isOver)
    scanning.catch(() => undefined)
    const [fourth, fifth] = [await cluster.add(NODE), await cluster.add(NODE)]
    await cluster.settled(2, 120_000)
    await fourth.kill()
    await waitFor('it is down', async () =>
      (await cluster.linked((link) => link.state())).members.some(({isDown}) => isDown),
    )
    await trial.succeed('node', 'remove', `127.0.0.1:${fourth.port}`, '--yes')
    await cluster.settled(2, 120_000)
    expect(await fifth.stop()).toBe(0)
    await cluster.settled(2, 120_000)
    isOver = true
    await scanning
    await counting.stop()
    await trial.expectFilled(KEYS)
  },
)

test('a cache evicts on all nodes, and a partly refused write says so', LONG, async () => {
  const trial = await Trial.start({...NODE, maxMemoryBytes: 12 * 2 ** 20})
  await expect(trial.fill(40_000, VALUE_BYTES)).rejects.toThrow(
    /^(OOM|ERR outcome unknown: only some of the keys were changed \(OOM)/,
  )
  await trial.send('CONFIG SET maxmemory-policy allkeys-lru')
  await trial.fill(40_000, VALUE_BYTES)
  const keys = Number(await trial.send('DBSIZE'))
  expect(keys).toBeGreaterThan(10_000)
  expect(keys).toBeLessThan(20_000)
})

test('a lost bucket gives a clear error, and the others work', LONG, async () => {
  const trial = await Trial.start({spread: 0, replicas: 0})
  const {cluster} = trial
  const victim = cluster.nodes[2]!
  await trial.fill(100)
  const names = Array.from({length: 100}, (_, i) => `key:${i}`)
  const replies = await withConnection(victim.port, async (own) => {
    const all = []
    for (const name of names) all.push(await own.call('EXISTS', name))
    return all
  })
  const [lost, kept] = [names[replies.indexOf(':1\r\n')]!, names[replies.findIndex((one) => one.includes('MOVED'))]!]
  await victim.kill()
  await waitFor('it is down', async () =>
    (await cluster.linked((link) => link.state())).members.some(({isDown}) => isDown),
  )
  const error = `CLUSTERDOWN Bucket ${keyBucket(Buffer.from(lost), 0, lost.length)} has no master`
  const failing = [`MGET ${kept} ${lost}`, 'DBSIZE', 'KEYS *', 'FLUSHDB'].map((line) => trial.send(line).catch(String))
  expect(await Promise.all(failing)).toEqual([
    expect.stringContaining(error),
    ...new Array<unknown>(3).fill(expect.stringContaining('has no master')),
  ])
  expect(await trial.send(`EXISTS ${kept}`)).toBe('1')
})
