/**
 * `kv proxy` before real nodes that are killed, frozen and stopped.
 *
 * @module-tag release
 */
import {once} from 'node:events'
import {readFileSync, existsSync, writeFileSync} from 'node:fs'
import {connect} from 'node:net'
import {join} from 'node:path'
import {connect as connectTls} from 'node:tls'
import {afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test} from 'vitest'
import {Authority, tlsFlags} from '../support/certificates.ts'
import {run} from '../support/child.ts'
import {startKvChild} from '../support/kv.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {RawConnection, encodeCommand, withConnection} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster} from '../e2e/support/processes.ts'
import {CountingLoad, ProxyProcess, masterOf, pipeline} from './proxy-process.ts'

const running: {stop(): Promise<unknown>}[] = []
afterEach(async () => void (await Promise.all(running.splice(0).map((one) => one.stop()))))

function kept<T extends {stop(): Promise<unknown>}>(one: T): T {
  running.push(one)
  return one
}

function untilBlocked(port: number, count: number): Promise<boolean> {
  const info = (): Promise<string> => withConnection(port, (connection) => connection.call('INFO', 'clients'))
  return waitFor(`${count} clients are blocked`, async () => (await info()).includes(`blocked_clients:${count}\r`))
}

describe('clients notice nothing', () => {
  const passwordFile = join(tempDir().path, 'password')
  const LOGIN = 'AUTH pw'
  const LIMITED = ['AUTH app secret', 'SELECT 3']
  let cluster: ProcessCluster

  beforeAll(async () => {
    writeFileSync(passwordFile, 'pw')
    cluster = await ProcessCluster.start(3, {standalonePort: 0, password: 'pw', onStop: 'restart'})
    cluster.access = {'password-file': passwordFile}
    await withConnection(cluster.nodes[0]!.standalonePort, (connection) =>
      pipeline(connection, LOGIN, 'ACL SETUSER app on >secret ~load:* +@read +@write +@transaction +eval +select'),
    )
  })
  beforeEach(async () => {
    for (const node of cluster.nodes) if (!node.isRunning) await node.start(cluster.ports)
    await cluster.settled(2)
  })
  afterAll(() => cluster.stop())

  for (const fault of ['is killed', 'hangs', 'stops'])
    test(`when the master ${fault}`, {tags: fault === 'is killed' ? ['ci'] : []}, () => loseMaster(fault))

  async function loseMaster(fault: string): Promise<void> {
    // A cluster port leads to the standalone ports.
    const proxy = kept(await ProxyProcess.start([cluster.nodes[0]!.port], '--password-file', passwordFile))
    const master = await masterOf(cluster, 0, LOGIN)
    const load = await CountingLoad.start(proxy, `load:${fault.replace(' ', '-')}`, [LOGIN], LIMITED)
    const [worker, subscriber] = [await proxy.client(LOGIN), await proxy.client(LOGIN, 'SUBSCRIBE news')]
    worker.write(encodeCommand(['BLPOP', 'jobs', 0]))

    if (fault === 'hangs') {
      master.signal('SIGSTOP')
      onTestFinished(() => master.signal('SIGCONT'))
    } else await (fault === 'stops' ? master.stop() : master.kill())
    await load.progress()
    await load.stop()
    // Its PING is answered behind its new subscription.
    expect(await subscriber.call('PING')).toContain('pong')
    await proxy.client(LOGIN, 'PUBLISH news later')
    expect((await subscriber.reply()).toString()).toContain('later')
    await proxy.client(LOGIN, 'RPUSH jobs one')
    expect((await worker.reply()).toString()).toBe('*2\r\n$4\r\njobs\r\n$3\r\none\r\n')
    expect(await (await proxy.client(...LIMITED)).call('GET', 'other')).toMatch(/^-NOPERM/)
    // A node that stops says goodbye, and its clients move.
    expect((await proxy.metric('kv_proxy_node_losses_total')) > 0).toBe(fault !== 'stops')
  }

  test('when their node is no master and is killed, and the proxy has no login', async () => {
    const master = await masterOf(cluster, 0, LOGIN)
    const others = cluster.nodes.filter((node) => node !== master)
    const proxy = kept(await ProxyProcess.start(others.map(({standalonePort}) => standalonePort)))
    expect(await (await proxy.client()).call('SET', 'a', 1)).toMatch(/^-NOAUTH/)
    const load = await CountingLoad.start(proxy, 'load', [LOGIN], ['HELLO 2 AUTH default pw'])
    await others[0]!.kill()
    await load.progress()
    await load.stop()
    expect(await proxy.metric('kv_proxy_node_losses_total')).toBeGreaterThan(0)
    expect(proxy.child.stderr().match(/may not list the nodes/g)).toHaveLength(1)
  })
})

test('no job is lost to workers that leave, nor at SIGTERM', {tags: ['ci']}, async () => {
  const {standalonePort} = kept(await ProcessCluster.start(1, {standalonePort: 0})).nodes[0]!
  const socket = join(tempDir().path, 'proxy.sock')
  const proxy = kept(await ProxyProcess.start([standalonePort], '--socket', socket))
  const producer = new RawConnection(connect(socket))
  for (let count = 1; count <= 20; count++) {
    const worker = await proxy.client('PING')
    worker.write(encodeCommand(['BLPOP', 'jobs', 0]))
    await untilBlocked(standalonePort, 1)
    // The proxy finds the element and the EOF in either order.
    proxy.child.process.kill('SIGSTOP')
    await withConnection(standalonePort, (connection) => connection.call('RPUSH', 'jobs', count))
    worker.end()
    await once(worker.socket, 'finish')
    proxy.child.process.kill('SIGCONT')
    const got = await worker.untilClosed()
    expect(await pipeline(producer, 'LPOP jobs')).toEqual([got.length === 0 ? String(count) : null])
  }
  expect(await proxy.metric('kv_proxy_put_backs_total')).toBeGreaterThan(0)

  const [blocked, queuing] = [await proxy.client(), await proxy.client('MULTI', 'INCR a')]
  blocked.write(encodeCommand(['BLPOP', 'jobs', 0]))
  await untilBlocked(standalonePort, 1)
  expect((await fetch(`http://127.0.0.1:${proxy.adminPort}/readyz`)).status).toBe(200)
  proxy.child.process.kill('SIGTERM')
  expect(await blocked.untilClosed()).toHaveLength(0)
  expect((await fetch(`http://127.0.0.1:${proxy.adminPort}/readyz`)).status).toBe(503)
  expect(await pipeline(queuing, 'EXEC')).toEqual([['1']])
  expect([await proxy.child.exited, existsSync(socket)]).toEqual([0, false])
})

test("TLS on both sides, and the proxy's certificate is no client's login", {tags: ['ci']}, async () => {
  const authority = new Authority()
  const tls = authority.node({authClients: 'yes', isNameUser: true})
  const {standalonePort} = kept(await ProcessCluster.start(1, {standalonePort: 0, tls, password: 'pw'})).nodes[0]!
  const own = authority.issue({name: 'default', purposes: ['client']})
  const served = authority.issue({name: 'proxy', hosts: ['proxy.example'], purposes: ['server']})
  const flags = ['--ca', own.ca, '--cert', own.cert, '--cert-key', own.key, ...tlsFlags(served), '--tls-only']
  const proxy = kept(await ProxyProcess.start([standalonePort], ...flags))
  const client = new RawConnection(
    connectTls({host: '127.0.0.1', port: proxy.port, ca: readFileSync(own.ca), servername: 'proxy.example'}),
  )
  expect(await client.call('GET', 'a')).toMatch(/^-NOAUTH/)
  const value = 'v'.repeat(3_000_000)
  expect(await pipeline(client, 'AUTH pw', ['SET', 'a', value], 'GET a')).toEqual(['OK', 'OK', value])
  client.close()
  expect(await (await proxy.client()).call('PING')).toBe('-ERR this port speaks only TLS\r\n')
})

test('a cluster port without standalone ports is explained', async () => {
  const {port} = kept(await startKvChild())
  const result = await run(`${REPO_ROOT}bin/kv`, ['proxy', '--node', `127.0.0.1:${port}`, '--port', '0'])
  expect(result).toMatchObject({exit: 2, stderr: expect.stringMatching(/is a cluster port.*--standalone-port/s)})
})
