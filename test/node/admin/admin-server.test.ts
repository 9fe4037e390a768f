/** The admin port: what it answers, whom it cuts off, and that it goes with the node. */
import {createServer, connect, type Socket} from 'node:net'
import {once} from 'node:events'
import {describe, expect, onTestFinished, test} from 'vitest'
import {checksText, isReady, Readiness, verdictText} from '../../../src/node/admin/health.ts'
import {loseCopies} from '../../cli/cluster/cluster-server.ts'
import {ClusterStage} from '../../core/commands/cluster/cluster-support.ts'
import {connectTo, fill, liveNode, refusalOf} from '../live-node.ts'
import {waitFor} from '../../support/wait.ts'
import {ADMIN_HEADER_BYTES_MAX} from '../../../src/node/admin/admin-server.ts'
import type {RunningNode} from '../../../src/node/options.ts'

const url = (node: RunningNode, path: string): string => `http://127.0.0.1:${node.admin!.port}${path}`

/** Sends bytes and resolves with everything that comes until the other side closes. */
async function raw(node: RunningNode, text: string): Promise<string> {
  const socket = dial(node)
  let received = ''
  socket.setEncoding('latin1').on('data', (data: string) => (received += data))
  socket.write(text)
  await once(socket, 'close')
  return received
}

function dial(node: RunningNode): Socket {
  const socket = connect(node.admin!.port, '127.0.0.1')
  socket.on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  return socket
}

describe('the replies of the admin port', () => {
  test('alive and ready, each check a line; the cluster as JSON', async () => {
    const node = await liveNode({adminPort: 0})
    expect(await (await fetch(url(node, '/livez'))).text()).toBe('alive\n')
    const ready = await fetch(url(node, '/readyz'))
    expect({status: ready.status, text: await ready.text()}).toEqual({status: 200, text: 'ready\n'})
    expect(await (await fetch(url(node, '/readyz?verbose'))).text()).toBe(
      '[+] serving: clients are served\n[+] not-stopping: no stop was asked for\n[+] joined: it is a member\n' +
        '[+] lease: the leader lets it answer\n[+] copies: all buckets have theirs\nready\n',
    )
    const cluster = await fetch(url(node, '/cluster'))
    expect(cluster.headers.get('content-type')).toBe('application/json')
    expect(await cluster.json()).toMatchObject({self: node.nodeId, version: 1, members: [{id: node.nodeId}]})
  })

  test('404 for a path that is none, 405 for a method, HEAD without a body', async () => {
    const node = await liveNode({adminPort: 0})
    for (const path of ['/', '/metrics/', '/constructor', '//livez', '/livez%00']) {
      const lost = await fetch(url(node, path))
      expect(lost.status, path).toBe(404)
      expect(await lost.text()).toContain('/metrics, /livez')
    }
    const wrong = await fetch(url(node, '/metrics'), {method: 'POST', body: 'x'.repeat(1000)})
    expect(wrong.status).toBe(405)
    expect(wrong.headers.get('allow')).toBe('GET, HEAD')
    expect(await raw(node, 'HEAD /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')).toMatch(
      /^HTTP\/1\.1 200 OK\r\n[^]*\r\n\r\n$/,
    )
  })

  test('no admin port unless it is asked for', async () => {
    expect((await liveNode()).admin).toBeUndefined()
  })
})

describe('whom it cuts off', () => {
  test('headers that are too long, what is no HTTP, and bodies without end', async () => {
    const node = await liveNode({adminPort: 0})
    const long = `GET /livez HTTP/1.1\r\nHost: x\r\nA: ${'y'.repeat(ADMIN_HEADER_BYTES_MAX)}\r\n\r\n`
    expect(await raw(node, long)).toMatch(/^HTTP\/1\.1 431 /)
    expect(await raw(node, '*1\r\n$4\r\nPING\r\n')).toMatch(/^HTTP\/1\.1 400 /)
    const endless = 'GET /livez HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n'
    expect(await raw(node, endless)).toMatch(/^HTTP\/1\.1 200 /)
  })

  test(
    'a silent client, and one that never ends its request, are disconnected',
    {tags: ['release'], timeout: 30_000},
    async () => {
      const node = await liveNode({adminPort: 0})
      const [slow, silent] = await Promise.all([raw(node, 'GET /livez HTTP/1.1\r\nHo'), raw(node, '')])
      expect(slow).toMatch(/^(HTTP\/1\.1 408 |$)/)
      expect(silent).toMatch(/^(HTTP\/1\.1 408 |$)/)
      expect((await fetch(url(node, '/livez'))).status).toBe(200)
    },
  )
})

describe('with the node', () => {
  test('a port that is taken, an address that is none: the node does not start, and says which flag', async () => {
    const other = createServer().listen(0, '127.0.0.1')
    await once(other, 'listening')
    onTestFinished(() => void other.close())
    const {port} = other.address() as {port: number}
    const taken = await refusalOf({adminPort: port})
    expect(taken).toMatchObject({code: 'E_PORT_IN_USE', message: `admin port ${port} is in use on 127.0.0.1`})
    expect(taken.hint).toContain('--admin-port')
    const wrong = await refusalOf({adminPort: 0, adminHost: '203.0.113.7'})
    expect(wrong).toMatchObject({code: 'E_ADDRESS'})
    expect(wrong.hint).toContain('--admin-host')
  })

  test('it is not ready while it stops, and gone when it has', async () => {
    const node = await liveNode({adminPort: 0})
    // A client that stays keeps the node from being gone at once.
    const agent = dial(node)
    await once(agent, 'connect')
    await node.stop('test')
    await waitFor('nobody listens', () =>
      fetch(url(node, '/livez')).then(
        () => false,
        () => true,
      ),
    )
    await waitFor('the old connection is closed', () => agent.destroyed || agent.readableEnded)
  })
})

describe('readiness', () => {
  const phase = {isServing: true, isStopping: false}
  const readinessOf = ({stage}: ClusterStage, of = phase): Readiness => new Readiness(stage.engine, () => of)
  const failing = (readiness: Readiness): string[] =>
    readiness
      .look()
      .filter(({isOk}) => !isOk)
      .map(({name}) => name)

  test('names each thing that is in the way', () => {
    const stage = new ClusterStage()
    expect(failing(readinessOf(stage))).toEqual([])
    expect(failing(readinessOf(stage, {isServing: false, isStopping: true}))).toEqual(['serving', 'not-stopping'])
    stage.stage.engine.diskProblem = 'no space left on device'
    expect(failing(readinessOf(stage))).toEqual(['disk'])
    stage.stage.engine.diskProblem = ''
    expect(failing(readinessOf(new ClusterStage({isFounder: false})))).toEqual(['joined', 'lease', 'copies'])
    stage.join(1)
    loseCopies({stage}, '5-9')
    const checks = readinessOf(stage).look()
    expect(verdictText(checks)).toBe('not ready (copies: 5 buckets wait for a node that is down)\n')
    expect(checksText(checks)).toMatch(/\[-\] copies: .*\nnot ready\n$/)
  })

  test('a process that has just started is not ready before all copies are restored: the next node may be stopped then', () => {
    const stage = new ClusterStage()
    stage.join(1)
    const readiness = readinessOf(stage)
    expect(verdictText(readiness.look())).toBe('not ready (copies: 16384 buckets have too few copies)\n')
    stage.copy(1, '0-16382')
    expect(failing(readiness)).toEqual(['copies'])
    stage.copy(1, '16383')
    expect(failing(readiness)).toEqual([])
  })

  test(
    'of real nodes: 200 for one that joins comes when no bucket is left with one copy',
    {tags: ['release'], timeout: 90_000},
    async () => {
      const first = await liveNode({adminPort: 0})
      await fill(await connectTo(first), 1_000)
      const second = await liveNode({adminPort: 0, join: [first.address]})
      const isUp = async (): Promise<boolean> => (await fetch(url(second, '/readyz'))).status === 200
      await waitFor('the second one is ready', isUp)
      const state = (await (await fetch(url(first, '/cluster'))).json()) as {
        underReplicated: string
        wantedCopies: number
      }
      expect(state).toMatchObject({underReplicated: '', wantedCopies: 2})
      expect((await fetch(url(first, '/readyz'))).status).toBe(200)
    },
  )

  test('one that was ready stays so when others die, and while a leader fails over', () => {
    const stage = new ClusterStage()
    stage.join(1)
    stage.copy(1, '0-16383')
    const readiness = readinessOf(stage)
    expect(failing(readiness)).toEqual([])
    loseCopies({stage}, '5-9')
    const checks = readiness.look()
    expect(isReady(checks)).toBe(true)
    expect(checksText(checks)).toContain('[+] copies: 5 buckets wait for a node that is down, but this node serves')
    // Nobody grants leases any more.
    stage.cluster.leader!.grant = () => ({durationMs: 0, index: 0, problem: 'no-quorum'})
    stage.run(2_000)
    expect(stage.cluster.hasLease).toBe(false)
    expect(failing(readiness)).toEqual([])
    stage.run(3_000)
    expect(failing(readiness)).toEqual(['lease'])
  })
})
