/**
 * Users are the cluster's: on every node at once, through tunnels, and after every kind of restart.
 *
 * @module-tag release
 */
import {mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {passwordHash} from '../../../src/base/native/password-hash.ts'
import {readSeenUsers} from '../../../src/node/security/users-file-edits.ts'
import {joinCluster} from '../../../src/cli/cluster/join.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {Authority} from '../../support/certificates.ts'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode, nodeChild, pipeline, refusalOf} from '../live-node.ts'
import {checkCluster} from '../../../src/cli/check/cluster-health.ts'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import type {NodeOptions, RunningNode} from '../../../src/node/options.ts'
import {callOnce, type RawConnection} from '../../support/raw-connection.ts'

const OK = '+OK\r\n'
const NO_AUTH = '-NOAUTH Authentication required.\r\n'
const LOCKED = 'user admin on >a-password ~* &* +@all\nuser default off\n'

async function say(connection: RawConnection, ...lines: string[]): Promise<string[]> {
  return pipeline(
    connection,
    lines.map((line) => line.split(' ')),
  )
}

async function lock(port: number, ...before: string[]): Promise<void> {
  const lines = [...before, 'ACL SETUSER admin on >a-password ~* &* +@all', 'SET k v', 'ACL SETUSER default off']
  expect(await say(await connectTo(port), ...lines)).toEqual(lines.map(() => OK))
}

async function expectLocked(port: number): Promise<void> {
  expect(await say(await connectTo(port), 'PING', 'AUTH admin a-password', 'ACL WHOAMI')).toEqual([
    NO_AUTH,
    OK,
    '$5\r\nadmin\r\n',
  ])
}

function aclFile(text: string | Buffer): string {
  const path = join(tempDir('acl').path, 'users.acl')
  writeFileSync(path, text)
  return path
}

test('a change holds on all nodes when it is answered, also for what a node passes on', {tags: ['ci']}, async () => {
  const cluster = new DatabaseNodes()
  onTestFinished(() => cluster.stop())
  await cluster.start(2)
  const master = await connectTo(await cluster.masterOf(0))
  const far = await connectTo((await cluster.otherThanMasterOf(0)).standalone!.port)
  expect(await say(master, 'ACL SETUSER u on >pw ~mine* +@all -@admin +acl|deluser', 'SET {0}secret s')).toEqual([
    OK,
    OK,
  ])
  const denied = expect.stringMatching(/^-(NOPERM|ERR ACL failure)/) as string
  const script = (key: string): string => `EVAL return(redis.call('get','${key}')) 0`
  expect(await say(far, 'AUTH u pw', 'SET mine 1', 'GET secret', 'GET mine', script('secret'), script('mine'))).toEqual(
    [...[OK, OK, denied, '$1\r\n1\r\n', denied, '$1\r\n1\r\n']],
  )
  expect(await say(far, 'MOVE mine 1', 'SELECT 1', 'GET mine')).toEqual([':1\r\n', OK, '$1\r\n1\r\n'])
  const near = await connectTo(cluster.nodes[0]!)
  expect([await near.call('AUTH', 'u', 'pw'), await far.call('ACL', 'DELUSER', 'u')]).toEqual([OK, ':1\r\n'])
  await waitFor('both are closed', () => near.closed && far.closed)
})

test(
  'an edit of the --acl-file counts at the next start, unless the cluster has changed that user since',
  {tags: ['ci']},
  async () => {
    const file = (...users: string[]): string =>
      ['default on nopass', ...users].map((user) => `user ${user} ~* &* +@all\n`).join('')
    const options = {
      aclFile: aclFile(file('gone on >a', 'edited on >a', 'set on >a')),
      dataDir: tempDir('users').path,
      replicas: 0,
    }
    const first = await liveNode(options)
    await waitFor('the file is noted', () => readSeenUsers(options.dataDir))
    writeFileSync(options.aclFile, file('edited on >b', 'set on >b'))
    await say(await connectTo(first), 'ACL SETUSER set resetpass >c', 'ACL SETUSER own on >c')
    await first.stop('the file is edited')
    const node = await liveNode(options)
    const logins = ['gone a', 'edited a', 'edited b', 'set b', 'set c', 'own c'].map((login) => `AUTH ${login}`)
    const accepted = async (one: RunningNode): Promise<boolean[]> =>
      (await say(await connectTo(one), ...logins)).map((reply) => reply === OK)
    const expected = [false, false, true, false, true, true]
    expect(await accepted(node)).toEqual(expected)
    await waitFor('the cluster has agreed', () => !readSeenUsers(options.dataDir)!.has('gone'))
    expect(await accepted(await liveNode({join: [node.address]}))).toEqual(expected)
    const flags = {node: `127.0.0.1:${node.address.port}`}
    const kinds = async (): Promise<string[]> =>
      (await withCluster(flags, (link) => checkCluster(link, flags))).problems.map(({kind}) => kind)
    expect(await kinds()).toContain('acl-file')
    expect(await say(await connectTo(node), 'ACL LOAD')).toEqual([OK])
    expect(await kinds()).not.toContain('acl-file')
  },
)

test('version 1 of users-seen.json is read', () => {
  const {path} = tempDir('users')
  writeFileSync(`${path}/users-seen.json`, '{"version":1,"users":[["app","00ff"]]}')
  expect(readSeenUsers(path)).toEqual(new Map([['app', '00ff']]))
})

test('changes that two nodes make at the same time are all kept', async () => {
  const first = await liveNode()
  const connections = [await connectTo(first), await connectTo(await liveNode({join: [first.address]}))]
  await Promise.all(connections.map((one, i) => say(one, ...[0, 1, 2, 3, 4].map((n) => `ACL SETUSER u ~${i}${n}`))))
  expect((await connections[0]!.call('ACL', 'GETUSER', 'u')).match(/~\d\d/g)).toHaveLength(10)
})

test.each<[string, (folder: string) => Partial<NodeOptions>]>([
  ['its data dir', (dataDir) => ({dataDir})],
  ['a data dir that keeps no keys', (dataDir) => ({dataDir, fsync: 'no'})],
  ['its savefile', (folder) => ({saveFile: join(folder, 'kv.save')})],
])('they outlast a stop by %s, in files that only their owner reads, and are in no log', async (_, optionsOf) => {
  const folder = tempDir('users').path
  const lines: string[] = []
  const keep = (fields: object, message: string): void => void lines.push(message + JSON.stringify(fields))
  const log = {...SILENT_LOG, debug: keep, info: keep, warn: keep}
  const node = await liveNode(optionsOf(folder), log)
  await lock(node.address.port)
  await node.stop('test')
  const paths = readdirSync(folder, {recursive: true, encoding: 'utf8'}).map((name) => join(folder, name))
  const holders = paths.filter(
    (path) => statSync(path).isFile() && readFileSync(path).includes(passwordHash('a-password')),
  )
  expect(new Set(holders.map((path) => statSync(path).mode & 0o077))).toEqual(new Set([0]))
  await expectLocked((await liveNode(optionsOf(folder), log)).address.port)
  expect(lines.join()).not.toMatch(new RegExp(`a-password|${passwordHash('a-password')}`))
})

test('a node that comes back without its cluster knows them all the same, and has a way in for who is locked out', async () => {
  const options = {dataDir: tempDir('users').path, port: await freePort()}
  const first = await nodeChild(options)
  const others = [
    await nodeChild({join: [{host: '127.0.0.1', port: first.port}]}),
    await nodeChild({join: [{host: '127.0.0.1', port: first.port}]}),
  ]
  await waitFor(
    'three voters',
    async () => (await callOnce(first.port, 'CLUSTER', 'STATE')).split('"isVoter":true').length === 4,
  )
  await say(await connectTo(first.port), 'ACL SETUSER admin on >a-password +@all', 'ACL SETUSER default off')
  await waitFor('it is written down', () => readFileSync(join(options.dataDir, 'raft/facts')).includes('"off"'))
  for (const {process} of [first, ...others]) process.kill('SIGKILL')
  await first.exited
  const {address} = await liveNode({...options, rescuePassword: 'help'})
  await expectLocked(address.port)
  expect(await say(await connectTo(address.port), 'AUTH kv-rescue no', 'AUTH kv-rescue help')).toEqual([
    expect.stringMatching(/^-WRONGPASS/),
    OK,
  ])
})

test.each<[string, () => Partial<NodeOptions>, Partial<NodeOptions>]>([
  ['secret', () => ({secret: 'one'}), {secret: 'two'}],
  ['password', () => ({password: 'one'}), {password: 'two'}],
  ['certificate', () => ({tls: new Authority().node({isOnly: false})}), {}],
])('with `default` off a node joins by its %s', async (_, make, wrong) => {
  const options = make()
  const join = [(await liveNode({...options, aclFile: aclFile(LOCKED)})).address]
  expect(await refusalOf({...wrong, join})).toMatchObject({
    code: 'E_JOIN',
    hint: expect.stringContaining('--secret-file'),
  })
  await expectLocked((await liveNode({...options, join})).address.port)
})

test('a node that is told to join has the users of that cluster at once, also for who told it', async () => {
  const to = (await liveNode({aclFile: aclFile(LOCKED)})).address
  const node = await liveNode()
  const early = await connectTo(node)
  expect(await joinCluster({address: node.address, to, access: {}, timeoutMs: 30_000})).toMatchObject({
    id: node.nodeId,
    members: null,
  })
  expect(await early.call('PING')).toBe(NO_AUTH)
})

test(
  'ACL SAVE of several clients at once is answered to each, and one that fails says why',
  {tags: ['ci']},
  async () => {
    const path = aclFile('')
    const node = await liveNode({aclFile: path})
    const clients = await Promise.all([1, 2, 3].map(() => connectTo(node)))
    expect(await Promise.all(clients.map((client) => client.call('ACL', 'SAVE')))).toEqual([OK, OK, OK])
    expect(readFileSync(path, 'utf8')).toMatch(/^user default on /)
    rmSync(path)
    mkdirSync(path)
    expect(await clients[0]!.call('ACL', 'SAVE')).toMatch(/cannot be written: it is not a file/)
  },
)

test('a file of users is read as people save it, or refused with its line', {tags: ['ci']}, async () => {
  const path = aclFile(Buffer.from(`\ufeff${LOCKED.replaceAll('\n', '\r\n')}`, 'utf16le'))
  const {address} = await liveNode({aclFile: path})
  await expectLocked(address.port)
  expect(await say(await connectTo(address.port), 'AUTH admin a-password', 'ACL SAVE', 'ACL LOAD')).toEqual([
    OK,
    OK,
    OK,
  ])
  expect(readFileSync(path, 'utf8')).toContain(
    `user admin on sanitize-payload #${passwordHash('a-password')} ~* &* +@all\n`,
  )
  expect((await refusalOf({aclFile: aclFile('\nuser a >pw +nope')})).message).toMatch(/line 2: .*'\+nope'/)
  expect((await refusalOf({aclFile: '/nonexistent.acl'})).message).toMatch(/cannot be read/)
})
