/**
 * A restore is complete, or says what it lacks; protected data does not come back open; and what kv advises leads to
 * the data.
 *
 * @module-tag release
 */
import {cpSync, existsSync, readFileSync, writeFileSync, globSync, rmSync} from 'node:fs'
import {join} from 'node:path'
import {beforeAll, describe, expect, test} from 'vitest'
import {connect} from '../../../src/client/index.ts'
import {passwordHash} from '../../../src/base/native/password-hash.ts'
import {verifySources} from '../../../src/datalog/rebuild/verify-sources.ts'
import {backUp} from '../../tools/backup/support.ts'
import {kv} from '../../cli/kv-command.ts'
import {ProcessCluster} from '../../e2e/support/processes.ts'
import {unpack} from '../../released/bundle.ts'
import {send} from '../../released/content.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {liveNode, refusalOf} from '../live-node.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const KEYS = Array.from({length: 100}, (_, i) => `key:${i}`)
const NO_AUTH = '-NOAUTH Authentication required.\r\n'

/** The different replies to a GET of each key, at a node that starts with these options. */
async function restored(options: Partial<NodeOptions>): Promise<string[]> {
  const node = await liveNode(options)
  const replies = await send(
    node.address.port,
    KEYS.map((key) => ['GET', key]),
  )
  await node.stop('it was read')
  return [...new Set(replies)].sort()
}

describe('of two nodes without replicas, the first of which has given half of its buckets away', {tags: ['ci']}, () => {
  const NEW = '$3\r\nnew\r\n'
  const [first, second, early] = ['first', 'second', 'early'].map((name) => join(tempDir('nodes').path, name)) as [
    string,
    string,
    string,
  ]

  beforeAll(async () => {
    const nodes = await ProcessCluster.start(1, {replicas: 0, fsync: 'always', dataDir: first})
    try {
      const client = await connect(`127.0.0.1:${nodes.ports[0]}`)
      await Promise.all(KEYS.map((key) => client.set(key, 'old')))
      cpSync(join(first, 'log'), early, {recursive: true})
      await nodes.add({dataDir: second})
      await nodes.settled(1)
      await Promise.all(KEYS.map((key) => client.set(key, 'new')))
      await client.close()
      expect((await kv(['exec', '-n', `127.0.0.1:${nodes.ports[0]}`, 'SAVE'])).stdout).toBe('OK\n')
    } finally {
      await nodes.stop()
    }
  })

  test('one log is refused, and its advice restores everything', async () => {
    const {message, hint} = await refusalOf({load: [first]})
    expect(message).toContain('8192 buckets')
    expect(hint).toContain(`--load ${first} PATH...`)
    expect(await restored({load: [first, second]})).toEqual([NEW])
  })

  test('with --accept-loss the buckets that it gave away are empty, not old', async () => {
    expect(await restored({load: [first], acceptsLoss: true})).toEqual(['$-1\r\n', NEW])
  })

  test('the newest copy of each bucket counts, whatever the order and the kind of file', async () => {
    expect(await restored({load: [early, join(first, 'dump.save'), join(second, 'dump.save'), early]})).toEqual([NEW])
  })

  test('kv log verify counts the buckets, and fails unless all are there', async () => {
    const one = await kv(['log', 'verify', first, '--json'])
    expect([one.exit, JSON.parse(one.stdout)]).toMatchObject([3, {ok: false, findingCount: 0, restorableBuckets: 8192}])
    expect(await kv(['log', 'verify', first, second])).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining('Together they restore all 16,384 buckets'),
    })
  })

  test('a file of another cluster beside them is refused', async () => {
    const {path} = await backUp((await liveNode()).address.port)
    const refusal = {code: 'E_USAGE', message: expect.stringContaining('different clusters') as string}
    expect(await refusalOf({load: [first, second, path]})).toMatchObject(refusal)
    await expect(verifySources([first, path], {})).rejects.toMatchObject(refusal)
  })
})

describe('protected data', () => {
  test('comes back from a log with its users, whose passwords kv log tail does not show', {tags: ['ci']}, async () => {
    const dataDir = tempDir('locked').path
    const node = await liveNode({dataDir})
    await send(
      node.address.port,
      ['ACL SETUSER admin on >pw ~* +@all', 'ACL SETUSER default off'].map((line) => line.split(' ')),
    )
    await node.stop('for its log')
    expect(await restored({load: [dataDir]})).toEqual([NO_AUTH])
    const {stdout} = await kv(['log', 'tail', join(dataDir, 'log'), '--since', '1h'])
    expect(stdout).toContain('admin')
    expect(stdout).not.toContain(passwordHash('pw'))
  })

  test(
    "needs a password again if it had the nodes' one, from a log, a savefile and a backup",
    {tags: ['ci']},
    async () => {
      const dataDir = tempDir('locked').path
      const passwordFile = join(dataDir, 'password')
      writeFileSync(passwordFile, 'pw\n')
      const node = await liveNode({dataDir, password: 'pw'})
      const {port} = node.address
      const {path} = await backUp(port, {}, {'password-file': passwordFile})
      await send(port, [['AUTH', 'pw'], ['BGSAVE']])
      await waitFor('it is saved', () => existsSync(join(dataDir, 'dump.save')))
      await node.stop('for its log')
      for (const load of [[dataDir], [join(dataDir, 'dump.save')], [path]])
        expect((await refusalOf({load})).hint).toMatch(/--password-file FILE.*--allow-open/)
      expect(await restored({load: [path], password: 'other'})).toEqual([NO_AUTH])
      expect(await restored({load: [path], allowsOpen: true})).toEqual(['$-1\r\n'])
    },
  )

  test('may be in an older log, which does not say', async () => {
    const {path} = tempDir('released')
    unpack(new URL('../../released/67e6455/stored.json.zst', import.meta.url), path)
    const load = [join(path, 'log')]
    expect((await refusalOf({load, host: '0.0.0.0'})).message).toContain('An older kv wrote')
    expect(await restored({load})).toContain('$8\r\nvalue 99\r\n')
    expect(await restored({load, password: 'pw'})).toEqual([NO_AUTH])
  })
})

test('after a crash during a load the node does not start with a part, and its advice loads everything', async () => {
  const source = await liveNode()
  await send(
    source.address.port,
    KEYS.map((key) => ['SET', key, 'v']),
  )
  const {path} = await backUp(source.address.port)
  const dataDir = tempDir('crashed').path
  // What a crash leaves: the log and the cluster of the first try, and the note that it has not ended.
  const first = await liveNode({dataDir, load: [path]})
  await send(first.address.port, [['FLUSHALL']])
  await first.stop('it stands for a crash')
  const note = join(dataDir, 'loading.json')
  writeFileSync(note, JSON.stringify({flag: `--load ${path}`, facts: null}))
  expect((await refusalOf({dataDir})).hint).toContain(`Start it again with --load ${path}`)
  expect(readFileSync(note, 'utf8')).toContain(path)
  expect(await restored({dataDir, load: [path]})).toEqual(['$1\r\nv\r\n'])
  expect(await restored({dataDir})).toEqual(['$1\r\nv\r\n'])
})

describe('the advice of a node that cannot use its own log', () => {
  async function stoppedNode(): Promise<string> {
    const dataDir = tempDir('advice').path
    const node = await liveNode({dataDir})
    await send(
      node.address.port,
      KEYS.map((key) => ['SET', key, 'v']),
    )
    await node.stop('for its log')
    return dataDir
  }

  test('restores a log that was put aside', async () => {
    const dataDir = await stoppedNode()
    rmSync(join(dataDir, 'raft'), {recursive: true})
    const warnings: [object, string][] = []
    await liveNode({dataDir}, {...SILENT_LOG, warn: (facts, text) => void warnings.push([facts, text])})
    const [facts] = warnings.find(([, text]) => text.includes('--load'))!
    expect(await restored({load: [(facts as {dir: string}).dir]})).toEqual(['$1\r\nv\r\n'])
  })

  test('restores the rest of a damaged one', {tags: ['ci']}, async () => {
    const dataDir = await stoppedNode()
    // A second incarnation, so that the damage is not at the end.
    const again = await liveNode({dataDir})
    await send(again.address.port, [['SET', 'damaged', 'here']])
    await again.stop('for its log')
    await (await liveNode({dataDir})).stop('for its log')
    const files = globSync(join(dataDir, 'log/*.kvlog'))
    const file = files.find((one) => readFileSync(one).includes('damaged'))!
    writeFileSync(file, readFileSync(file, 'latin1').replace('damaged', 'DAMAGED'), 'latin1')
    const {hint} = await refusalOf({dataDir})
    const {port} = (await liveNode()).address
    await kv(/kv (log replay .*) HOST:PORT/.exec(hint!)![1]!.split(' ').concat(`127.0.0.1:${port}`))
    expect(await send(port, [['DBSIZE']])).toEqual([`:${KEYS.length}\r\n`])
  })
})
