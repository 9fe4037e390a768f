/**
 * The disk on which a node keeps what it holds takes nothing for a while: nobody is told what is not so, and the node
 * goes on by itself.
 *
 * @module-tag release
 */
import {readdir, readFile, rm, writeFile} from 'node:fs/promises'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {sleep, waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {limitFiles} from '../limit-files.ts'
import {connectTo, nodeChild, pipeline, refusalOf} from '../live-node.ts'
import {HOST, untilAtRest, stateOf} from '../../support/cluster.ts'
import type {RawConnection} from '../../support/raw-connection.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

const MISCONF = /^-MISCONF Errors writing to the AOF file: File too large/

async function untilSaved(client: RawConnection): Promise<void> {
  await waitFor('all is on the disk', async () =>
    (await client.call('INFO', 'persistence')).includes('kv_aof_complete:1'),
  )
}

test.each(['always', 'everysec'] as const)(
  'a node alone (%s) refuses writes while its disk fails, reads on, and keeps what it acknowledged',
  {tags: ['ci'], timeout: 60_000},
  async (fsync) => {
    const dataDir = makeFolder()
    const node = await nodeChild({dataDir, fsync})
    const [asked, other] = [await connectTo(node.port), await connectTo(node.port)]
    expect(await asked.call('SET', 'a', '1')).toBe('+OK\r\n')
    await untilSaved(asked)
    limitFiles(node.process.pid!, 1)
    // The one that meets the full disk may wait for it.
    other.write('*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n2\r\n')
    await waitFor('writes are refused', async () => MISCONF.test(await asked.call('DEL', 'c')))
    expect(await asked.call('GET', 'a')).toBe('$1\r\n1\r\n')
    expect(await pipeline(asked, [['MULTI'], ['SET', 'c', '1'], ['EXEC']])).toEqual([
      '+OK\r\n',
      expect.stringMatching(MISCONF),
      expect.stringMatching(/^-EXECABORT/),
    ])
    const info = await asked.call('INFO', 'persistence')
    for (const line of ['aof_enabled:1', 'aof_last_write_status:err']) expect(info).toContain(`${line}\r\n`)
    limitFiles(node.process.pid!, null)
    await waitFor('it writes again', async () => (await asked.call('SET', 'c', '3')) === '+OK\r\n')
    await untilSaved(asked)
    expect(await asked.call('INFO', 'persistence')).toContain('aof_last_write_status:ok')
    node.process.kill('SIGKILL')
    await node.exited
    const again = await connectTo((await nodeChild({dataDir})).port)
    expect(
      await pipeline(
        again,
        ['a', 'b', 'c'].map((key) => ['GET', key]),
      ),
    ).toEqual(['1', '2', '3'].map((value) => `$1\r\n${value}\r\n`))
  },
)

test('a folder that is removed under a node is rewritten', {timeout: 60_000}, async () => {
  const dataDir = makeFolder()
  const node = await nodeChild({dataDir})
  const client = await connectTo(node.port)
  await client.call('SET', 'a', '1')
  await untilSaved(client)
  await rm(join(dataDir, 'log'), {recursive: true})
  await waitFor('it notices', async () => (await client.call('INFO', 'persistence')).includes('write_status:err'))
  await untilSaved(client)
  node.process.kill('SIGKILL')
  await node.exited
  const again = await connectTo((await nodeChild({dataDir})).port)
  expect(await again.call('GET', 'a')).toBe('$1\r\n1\r\n')
})

test.each(['always', 'everysec'] as const)(
  'a node of three (%s) whose disk is full hands its buckets over if it must refuse writes, else it serves on',
  {tags: ['release'], timeout: 200_000},
  async (fsync) => {
    const first = await nodeChild({dataDir: makeFolder(), fsync})
    const join = [{host: HOST, port: first.port}]
    await nodeChild({dataDir: makeFolder(), join})
    const failing = await nodeChild({dataDir: makeFolder(), join})
    const client = await connectTo(first.port)
    const mastersIn = ({members}: ClusterState): number => members.find(({port}) => port === failing.port)!.masters
    const masters = async (): Promise<number> => mastersIn((await stateOf(client))!)
    const untilSpread = (): Promise<void> => untilAtRest(client, (state) => mastersIn(state) > 5000)
    await untilSpread()
    limitFiles(failing.process.pid!, 1)
    const hasNone = async (): Promise<boolean> => {
      // Keys of many buckets: some are written there until it has none. Who waits for its disk is cut off.
      const own = await connectTo(failing.port)
      void pipeline(
        own,
        [...Array(50).keys()].map((i) => ['SET', `key${i}`, 'v']),
      ).catch(() => undefined)
      return (await masters()) === 0
    }
    if (fsync === 'always') await waitFor('it has none any more', hasNone, {timeoutMs: 60_000, intervalMs: 500})
    else {
      const own = await connectTo(failing.port)
      for (let look = 0; look < 8; look++) {
        const replies = await pipeline(
          own,
          [...Array(50).keys()].map((i) => ['SET', `key${i}`, 'v']),
        )
        expect(replies.filter((reply) => !/^(\+OK|-MOVED)/.test(reply))).toEqual([])
        await sleep(700)
      }
      expect(await masters()).toBeGreaterThan(0)
    }
    limitFiles(failing.process.pid!, null)
    await untilSpread()
  },
)

test(
  'with fsync always, writes wait while other nodes take the buckets of a full disk',
  {timeout: 100_000},
  async () => {
    const first = await nodeChild({dataDir: makeFolder(), fsync: 'always'})
    const join = [{host: HOST, port: first.port}]
    await nodeChild({dataDir: makeFolder(), join})
    const failing = await nodeChild({dataDir: makeFolder(), join})
    const [early, late] = [await connectTo(failing.port), await connectTo(failing.port)]
    const writes = Array.from({length: 50}, (_, i) => ['SET', `key${i}`, 'v'])
    const hasBuckets = async (): Promise<boolean> => (await pipeline(early, writes)).includes('+OK\r\n')
    await waitFor('the node has its buckets', hasBuckets, {timeoutMs: 60_000})
    await untilAtRest(late)
    limitFiles(failing.process.pid!, 1)
    // The writes that meet the full disk have an unknown outcome, so their connection closes.
    void pipeline(early, writes).catch(() => undefined)
    await waitFor('the node notices', async () => (await late.call('INFO', 'persistence')).includes('write_status:err'))
    expect((await pipeline(late, writes)).filter((reply) => !reply.startsWith('-MOVED'))).toEqual([])
  },
)

test(
  'a log with a missing or damaged file is not half loaded, and the words say what to type',
  {timeout: 60_000},
  async () => {
    const dataDir = makeFolder()
    const node = await nodeChild({dataDir})
    const client = await connectTo(node.port)
    await client.call('SET', 'a', '1')
    await untilSaved(client)
    node.process.kill('SIGKILL')
    await node.exited
    const folder = join(dataDir, 'log')
    const [name] = (await readdir(folder)).filter((file) => file.endsWith('.kvlog'))
    const path = join(folder, name!)
    const bytes = await readFile(path)
    await writeFile(path, Buffer.concat([Buffer.alloc(20), bytes.subarray(20)]))
    const refusal = await refusalOf({dataDir})
    expect(refusal.code).toBe('E_LOG_DAMAGED')
    expect(refusal.hint).toContain(`mv ${folder} ${folder}.damaged`)
    expect(refusal.hint).toContain(`kv log verify ${folder}`)
  },
)
