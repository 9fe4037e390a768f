/**
 * A node that begins with the content of a data log or savefile, and the nodes that must not.
 *
 * @module-tag release
 */
import {existsSync, readdirSync} from 'node:fs'
import {describe, expect, onTestFinished, test} from 'vitest'
import {parseBuckets} from '../../../src/base/bucket-ranges.ts'
import {connect} from '../../../src/client/index.ts'
import {bucketOf} from '../../../src/client/routing/key-bucket.ts'
import {BUCKET_COUNT} from '../../../src/constants.ts'
import {openLogReader} from '../../../src/datalog/reader/log-reader.ts'
import {openLogWriter} from '../../../src/datalog/writer/log-writer.ts'
import {
  SNAPSHOT_FIRST,
  SNAPSHOT_GAP,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  encodeLogLines,
} from '../../../src/record/log-entry.ts'
import {exportFile} from '../../../src/tools/transfer/export.ts'
import type {TestEngine} from '../../core/support.ts'
import {folderOf} from '../../datalog/log-folder.ts'
import {Recorder} from '../../datalog/recorder.ts'
import {dumpEngine, dumpServer} from '../../tools/replay/replay-support.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode, nodeChild, refusalOf} from '../live-node.ts'
import {HOST, untilAtRest, stateOf} from '../../support/cluster.ts'

/** A log of some changes that knows all buckets, or only those that have keys. */
async function logOf(isWhole = true): Promise<{dir: string; subject: TestEngine}> {
  const recorder = new Recorder(['a', 'map', 'gone'])
  if (isWhole) {
    const ours = new Set(recorder.buckets.map(({bucket}) => bucket))
    const others = Array.from({length: BUCKET_COUNT}, (_, bucket) => bucket).filter((bucket) => !ours.has(bucket))
    const lines = others.map((bucket) => ({bucket, epoch: 0, seq: 0, code: SNAPSHOT_FIRST}))
    recorder.log.lines(LOG_SNAPSHOT_BEGIN, lines, recorder.subject.now)
    recorder.log.lines(
      LOG_SNAPSHOT_END,
      lines.map((line) => ({...line, code: 0})),
      recorder.subject.now,
    )
  }
  recorder.follow()
  const {subject} = recorder
  subject.run('SET', 'a', '1', 'PX', '900000')
  subject.run('HSET', 'map', 'f', '1', 'g', '2')
  subject.run('HPEXPIRE', 'map', '900000', 'FIELDS', '1', 'f')
  recorder.raise(0)
  subject.run('SET', 'a', '2', 'KEEPTTL')
  subject.run('SET', 'gone', '1')
  subject.run('PEXPIREAT', 'gone', String(Date.now() + 3))
  recorder.drain()
  return {dir: await folderOf(recorder.log), subject}
}

describe('--load', () => {
  test(
    'a new cluster begins with the content of a log, is written to, and another node joins it',
    {tags: ['ci']},
    async () => {
      const {dir, subject} = await logOf()
      const names = readdirSync(dir)
      const node = await liveNode({load: [dir], allowsOpen: true})
      subject.run('DEL', 'gone')
      const all = await dumpEngine(subject)
      const {port} = node.address
      await expect.poll(() => dumpServer(port)).toEqual(all)
      expect(node.keysLoaded).toBeGreaterThanOrEqual(2)
      const connection = await connectTo(node)
      expect(await connection.call('SET', 'a', '3')).toBe('+OK\r\n')
      expect(await connection.call('HSET', 'map', 'h', '3')).toBe(':1\r\n')
      const second = await liveNode({join: [node.address]})
      await expect
        .poll(async () => (await (await connectTo(second)).call('CLUSTER', 'INFO')).includes('cluster_known_nodes:2'))
        .toBe(true)
      expect(readdirSync(dir)).toEqual(names)
    },
  )

  test('a log that has only an older state of a bucket is refused, as it is by an export', async () => {
    const {dir} = await logOf()
    const writer = await openLogWriter(dir, {identity: (await openLogReader(dir)).identity, now: Date.now()})
    writer.append(LOG_SNAPSHOT_BEGIN, encodeLogLines([{bucket: 0, epoch: 1, seq: 9, code: SNAPSHOT_GAP}]), Date.now())
    await writer.close()
    expect((await refusalOf({load: [dir], allowsOpen: true})).message).toContain('only an older state of 1 ')
    const exported = exportFile(dir, {path: `${makeFolder()}/dump.rdb`, isOfCluster: false})
    await expect(exported).rejects.toThrow('has missed changes of 1 bucket')
  })

  test('a savefile, which stays where it is', async () => {
    const saveFile = `${makeFolder()}/kv.save`
    const first = await liveNode({saveFile})
    await (await connectTo(first)).call('SET', 'k', 'v')
    await first.stop('for its savefile')
    const node = await liveNode({load: [saveFile]})
    expect(await dumpServer(node.address.port)).toEqual(['k = v @-1'])
    expect(existsSync(saveFile)).toBe(true)
  })

  test('unknown buckets are not served as empty unless their loss is accepted', async () => {
    const {dir} = await logOf(false)
    expect(await refusalOf({load: [dir]})).toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining('has no complete snapshot of 16381 buckets'),
    })
    const node = await liveNode({load: [dir], allowsOpen: true, acceptsLoss: true})
    expect(await (await connectTo(node)).call('GET', 'a')).toBe('$1\r\n2\r\n')
  })

  test('is refused where there is or will be other content', async () => {
    const {dir} = await logOf()
    const first = await liveNode()
    expect(await refusalOf({load: [dir], join: [first.address]})).toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining('this one joins one'),
    })
    expect(await refusalOf({load: [dir], isVoterOnly: true})).toMatchObject({code: 'E_USAGE'})
    const saveFile = `${makeFolder()}/kv.save`
    const second = await liveNode({saveFile})
    await (await connectTo(second)).call('SET', 'k', 'v')
    await second.stop('for its savefile')
    expect(await refusalOf({load: [dir], saveFile})).toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining(`there is a savefile too, ${saveFile}`),
    })
    expect(existsSync(saveFile)).toBe(true)
    expect(await refusalOf({load: ['/nowhere']})).toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining('/nowhere'),
    })
  })

  test('with --accept-loss it brings back what a cluster has lost, and nothing else', {timeout: 120_000}, async () => {
    const keys = Array.from({length: 60}, (_, i) => `key:${i}`)
    const saveFile = `${makeFolder()}/kv.save`
    const old = await liveNode({saveFile})
    const early = await connectTo(old)
    for (const key of keys) await early.call('SET', key, 'old')
    await old.stop('for its savefile')

    const first = {host: HOST, port: (await nodeChild({fsync: 'no'})).port}
    const join = [first]
    const dirs = [makeFolder(), makeFolder()]
    const others = await Promise.all(dirs.map((dataDir) => nodeChild({dataDir, join})))
    await untilAtRest(first)
    const client = await connect(first)
    onTestFinished(() => client.close())
    await Promise.all(keys.map((key) => client.set(key, 'new')))
    for (const {process} of others) process.kill('SIGKILL')
    await Promise.all(others.map(({exited}) => exited))
    await Promise.all(dirs.map((dataDir) => nodeChild({dataDir, join})))
    const lostNow = async (): Promise<string | undefined> => (await stateOf(first))?.lost || undefined
    const lost = await waitFor('what both had is lost', lostNow, {timeoutMs: 60_000})

    const node = await liveNode({join, load: [saveFile], acceptsLoss: true})
    expect(node.keysLoaded).toBe(60)
    const lostBuckets = new Set(parseBuckets(lost))
    const wanted = keys.map((key) => (lostBuckets.has(bucketOf(key)) ? 'old' : 'new'))
    expect(new Set(wanted).size).toBe(2)
    expect(await Promise.all(keys.map((key) => client.get(key)))).toEqual(wanted)
  })

  test('is refused by a node that was in a cluster: old content must not come over newer', async () => {
    const {dir} = await logOf()
    const dataDir = makeFolder()
    const child = await nodeChild({dataDir})
    await (await connectTo(child.port)).call('SET', 'a', 'newer')
    child.process.kill('SIGKILL')
    await child.exited
    expect(await refusalOf({load: [dir], dataDir})).toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining('This node has data of its own'),
    })
  })
})
