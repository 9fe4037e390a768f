/** A node notes its key counts and rewrites its idle journal, so that its next start is quick. */
import {existsSync, writeFileSync} from 'node:fs'
import {expect, test, vi} from 'vitest'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {Dict} from '../../../src/core/storage/keyspace/dict.ts'
import {IdleRewrite, type Activity} from '../../../src/node/journal/idle-rewrite.ts'
import {KeyCountWriter, readKeyCounts} from '../../../src/node/journal/key-counts.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, liveNode} from '../live-node.ts'

test.each<[string, number, (second: number) => Partial<Activity>, number | undefined]>([
  ['after an idle minute', 200_000, () => ({}), 60],
  ['beside health checks', 200_000, (second) => ({work: 20 * second}), 60],
  ['a minute after the last burst', 200_000, (second) => ({work: second < 30 ? 0 : 5_000}), 90],
  ['never under load', 200_000, (second) => ({work: 500 * second}), undefined],
  ['never for few entries', 50_000, () => ({}), undefined],
  ['never for a small part of the data', 200_000, () => ({usedBytes: 2 ** 30}), undefined],
  ['never after a flush', 200_000, (second) => ({keys: second < 5 ? 1_000 : 10}), undefined],
])('a rewrite is due %s', (_, smallEntries, at, wanted) => {
  const idle = Object.assign(new IdleRewrite(), {smallEntries})
  const isDue = (second: number): boolean => idle.isDue({work: 0, keys: 1_000, usedBytes: 2 ** 20, ...at(second)})
  expect(Array.from({length: 200}, (_, i) => i + 1).find(isDue)).toBe(wanted)
  idle.reset()
  expect(isDue(200)).toBe(false)
})

test('counts.json is written when the keys have changed enough, and version 1 stays readable', async () => {
  const dir = makeFolder()
  const writer = new KeyCountWriter(dir)
  const read: unknown[] = []
  for (const keyCount of [9_000, 500_000, 520_000, 0]) {
    await writer.update({keyCount, bucketCount: (bucket) => (bucket === 7 ? keyCount : 0)})
    read.push((await readKeyCounts(dir, 1e9))[7])
  }
  expect(read).toEqual([undefined, 500_000, 500_000, 0])
  expect(await readKeyCounts(`${REPO_ROOT}test/released`, 1e9)).toEqual([0, 20_000, 3])
})

test.each([
  '',
  'null',
  '{"version":1,"keys":[1',
  '{"version":2,"keys":[1]}',
  '{"version":1,"keys":[1e12]}',
  '{"version":1,"keys":[1e12,-1e12]}',
])('a start ignores the counts %j', async (text) => {
  const dir = makeFolder()
  writeFileSync(`${dir}/counts.json`, text)
  expect(await readKeyCounts(dir, 1e9)).toEqual([])
})

test(
  'an idle node rewrites its journal, and starts with its keys whatever the counts say',
  {tags: ['ci']},
  async () => {
    using isDue = vi.spyOn(IdleRewrite.prototype, 'isDue')
    using reserve = vi.spyOn(Dict.prototype, 'reserve')
    const options = {port: await freePort(), dataDir: makeFolder()}
    const path = `${options.dataDir}/log/counts.json`
    const first = await liveNode(options)
    const client = await connectTo(options.port)
    await fill(client, 11_000)
    for (let i = 0; i < 50; i++) await client.call('INCR', 'n')
    await waitFor('the counts', () => existsSync(path))
    expect((isDue.mock.contexts[0] as IdleRewrite).smallEntries).toBeGreaterThanOrEqual(50)
    isDue.mockReturnValueOnce(true)
    await waitFor('the rewrite', async () => (await client.call('INFO', 'persistence')).includes('aof_rewrites:1'))
    for (let i = 0; i < 50; i++) await client.call('INCR', 'n')
    await first.stop('test')
    writeFileSync(path, JSON.stringify({version: 1, keys: Array<number>(BUCKET_COUNT).fill(21)}))
    await liveNode(options)
    const back = await connectTo(options.port)
    expect(reserve.mock.lastCall?.[1]).toBe(21)
    expect([await back.call('DBSIZE'), await back.call('INCR', 'n')]).toEqual([':11001\r\n', ':101\r\n'])
    expect(await back.call('KEYS', '*')).toMatch(/^\*11001\r/)
  },
)
