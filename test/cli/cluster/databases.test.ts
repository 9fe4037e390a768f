/**
 * The commands of kv on databases, as they are typed.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {afterAll, beforeAll, expect, onTestFinished, test} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {connect} from '../../../src/client/index.ts'
import {ProcessCluster} from '../../e2e/support/processes.ts'
import {startKv} from '../../support/kv.ts'
import {tempDir} from '../../support/temp.ts'
import {kv} from '../kv-command.ts'
import type {MemberState} from '../../../src/tools/cluster/cluster-state.ts'
import type {DatabaseRow} from '../../../src/cli/cluster/databases.ts'

let cluster: ProcessCluster
let members: readonly MemberState[]
let node: string
let url: string

beforeAll(async () => {
  cluster = await ProcessCluster.start(2, {standalonePort: 0})
  await cluster.settled(2)
  members = (await cluster.linked((link) => link.state())).members
  node = `127.0.0.1:${members[0]!.port}`
  url = `redis://127.0.0.1:${members[0]!.standalonePort!}`
}, 120_000)
afterAll(() => cluster?.stop())

/** What a command prints that ends well. */
async function printed(line: string, input = ''): Promise<string> {
  const {exit, stdout, stderr} = await kv(line.split(' '), {env: {KV_NODE: node}, input})
  expect(exit, stdout + stderr).toBe(0)
  return stdout
}

async function databases(line: string): Promise<DatabaseRow[]> {
  return (JSON.parse(await printed(`${line} --json`)) as {databases: DatabaseRow[]}).databases
}

test('exec and bench reach a database by either port', async () => {
  await printed('exec --db 1 MSET a 1 b 2')
  expect(await printed(`exec -n ${url}/1 MGET a b`)).toBe('1\n2\n')
  expect(await printed(`exec -n redis://${node}/0 GET {1}a`)).toBe('1\n')
  await printed('bench --db 2 --prefix b: --keys 50 --requests 100 -c 2')
  expect(await printed(`exec -n ${url} --db 2 DBSIZE`)).toBe('50\n')
})

test('in the console SELECT holds for transactions, waits and commands of kv', async () => {
  const lines =
    'set a 3;select 4;multi;rpush q job;set a 4;exec;blpop p q 0;kv exec GET a;multi;select 3;exec;get a;buckets list db4'
  const text = await printed('repl --db 3', lines.replaceAll(';', '\n'))
  expect(text).toMatch(/\nq\njob\n4\nOK\nQUEUED\nOK\n3\nDATABASE.*\ndb4 .* 1\n$/)
})

test('a database is shown and moved by its name, also after SWAPDB', async () => {
  await printed('repl --db 5', 'mset a 1 b 2\nswapdb 5 6\n')
  const row = (await databases('cluster status'))[6]!
  expect(row).toMatchObject({db: 6, bucket: tagBucket(5), keys: 2})
  await printed(`buckets move db6 --to ${row.replicas[0]!}`)
  expect(await databases('buckets list db6')).toMatchObject([{master: row.replicas[0], keys: 2}])
  expect(await kv(['buckets', 'list', 'db16', '-n', node])).toMatchObject({exit: 4})
})

test('a standalone port leads to its cluster, but does not name a node to stop', async () => {
  expect(await kv(['cluster', 'status', '-n', url])).toMatchObject({exit: 0, stdout: expect.stringContaining(node)})
  const refusal = await kv(['node', 'stop', '--yes', url])
  expect(refusal).toMatchObject({exit: 2, stderr: expect.stringContaining('cluster port')})
})

test('a replay takes one database, as it is after SWAPDB, into another one', async () => {
  const saveFile = join(tempDir('replay').path, 'kv.save')
  const source = await startKv({standalonePort: 0, saveFile, password: 'p@ss'})
  onTestFinished(() => source.stop())
  await printed(
    `repl -n redis://:p%40ss@127.0.0.1:${source.port}/1`,
    'set a 1\nrpush {b}c x\nselect 7\nset other 1\nswapdb 1 7\n',
  )
  const whole = await connect(source, {password: 'p@ss'})
  await whole.set('beside{1}', 1).finally(() => whole.close())
  await source.stop()
  await printed(`log replay ${saveFile} --db 7 --to ${node}`)
  expect((await printed('exec --db 7 KEYS *')).split('\n').sort()).toEqual(['', 'a', '{b}c'])
  await printed(`log replay ${saveFile} --db 7 --key a* --to ${url}/0`)
  expect(await printed('exec --db 0 KEYS *')).toBe('a\n')
  const all = `log replay ${saveFile} --to ${node} --mode overwrite --dry-run`.split(' ')
  expect(await kv(all)).toMatchObject({exit: 1, stderr: expect.stringContaining('After SWAPDB')})
  const {stderr} = await kv([...all, '--cluster-keys'])
  expect(stderr).toContain('database 7 has the tag {1}')
})
