/**
 * TLS on every port of a node: the bytes on the wire, the clients that it accepts, and the errors that the others get.
 *
 * @module-tag release
 */
import {X509Certificate} from 'node:crypto'
import {once} from 'node:events'
import {copyFileSync, readFileSync, statSync, writeFileSync} from 'node:fs'
import {get} from 'node:https'
import {connect as connectPlainly, createServer, type AddressInfo, type Socket} from 'node:net'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {connect as connectTls} from 'node:tls'
import {describe, expect, onTestFinished, test} from 'vitest'
import {Connection, type ConnectionOptions} from '../../../src/client/connection/connection.ts'
import {connect} from '../../../src/client/index.ts'
import {replyText} from '../../../src/client/protocol/reply.ts'
import {BACKLOG} from '../../../src/node/clients/client-ports.ts'
import {SILENT_LOG, type NodeLog} from '../../../src/node/log.ts'
import {Authority, type Issued} from '../../support/certificates.ts'
import {startChild} from '../../support/child.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode, refusalOf} from '../live-node.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'
import type {Address} from '../../../src/base/address.ts'
import type {TlsOptions} from '../../../src/client/connection/access.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const authority = new Authority()
const trusting = {tls: {ca: readFileSync(authority.ca)}}

function showing({cert, key}: Issued): {tls: TlsOptions} {
  return {tls: {...trusting.tls, cert: readFileSync(cert), key: readFileSync(key)}}
}

async function ask(address: Address, options: ConnectionOptions, ...args: string[]): Promise<string | undefined> {
  const connection = await Connection.connect(address, options)
  return replyText(await connection.call(args).finally(() => connection.close()))
}

function keptLog(): {log: NodeLog; lines: string[]} {
  const lines: string[] = []
  const keep = (fields: object, message: string): void => void lines.push(`${message} ${JSON.stringify(fields)}`)
  return {log: {...SILENT_LOG, debug: keep, info: keep, warn: keep, error: keep}, lines}
}

/** Stands before a port, and keeps all bytes of both directions. */
async function recorder(port: number, bytes: Buffer[]): Promise<Address> {
  const server = createServer((near) => {
    const far = connectPlainly(port, HOST)
    const pass = (from: Socket, to: Socket): unknown =>
      from
        .on('data', (chunk: Buffer) => bytes.push(chunk))
        .on('error', () => to.destroy())
        .pipe(to)
    pass(near, far)
    pass(far, near)
  })
  await once(server.listen(0, HOST), 'listening')
  onTestFinished(() => void server.close())
  return {host: HOST, port: (server.address() as AddressInfo).port}
}

describe('a recorder between clients and nodes, and between nodes', () => {
  const WORDS = ['a-known-key', 'a-known-value', 'a-known-password', 'of-the-nodes']

  /** Two nodes that are known by the addresses of recorders; keys go to the copy, and through a tunnel. */
  async function recorded(tls: Pick<NodeOptions, 'tls'>): Promise<string[][]> {
    const [ofClients, ofPeers]: Buffer[][] = [[], []]
    const peerVia = new Map<string, Address>()
    const fronts: Address[] = []
    const standalones: Address[] = []
    const access = {password: 'of-the-nodes', ...(tls.tls && trusting)}
    for (const _ of [0, 1]) {
      const [port, peerPort] = [await freePort(), await freePort()]
      const front = await recorder(port, ofClients!)
      peerVia.set(`${HOST}:${peerPort}`, await recorder(peerPort, ofPeers!))
      const place = {port, peerPort, peerVia, standalonePort: 0, announce: `${HOST}:${front.port}`, join: [...fronts]}
      const node = await liveNode({...place, ...tls, password: access.password})
      fronts.push(front)
      standalones.push(await recorder(node.standalone!.port, ofClients!))
    }
    await untilAtRest({call: async (...words) => (await ask(fronts[1]!, access, ...words.map(String)))!})
    await ask(fronts[0]!, access, 'ACL', 'SETUSER', 'app', 'on', '>a-known-password', '~a-*', '+@all')
    const value = 'a-known-value'.repeat(100_000)
    for (const address of [fronts[0]!, ...standalones]) {
      const client = await connect(address, {...access, user: 'app', password: 'a-known-password'})
      for (const one of ['a-known-value', value]) {
        await client.set('a-known-key', one)
        expect(await client.get('a-known-key')).toBe(one)
      }
      await client.close()
    }
    return [ofClients!, ofPeers!].map((chunks) => {
      const bytes = Buffer.concat(chunks)
      expect(bytes.length).toBeGreaterThan(2 * value.length)
      return WORDS.filter((word) => bytes.includes(word))
    })
  }

  test('finds keys, values and passwords without TLS', async () => {
    expect(await recorded({})).toEqual([WORDS, ['a-known-key', 'a-known-value']])
  })

  for (const isOnly of [true, false]) {
    test(`finds none with it; only TLS: ${isOnly}`, {tags: isOnly ? [] : ['ci']}, async () => {
      expect(await recorded({tls: authority.node({isOnly})})).toEqual([[], []])
    })
  }
})

describe('ports', () => {
  test(
    'each speaks both until it is told otherwise, and a client of --tls-port is told those of others',
    {tags: ['ci']},
    async () => {
      const tls = authority.node({isOnly: false})
      const first = await liveNode({tls, tlsPort: 0, adminPort: 0})
      const second = await liveNode({tls, tlsPort: 0, join: [first.address]})
      await untilAtRest(first)
      const ports = async (address: Address, options: ConnectionOptions): Promise<number[]> =>
        [...(await ask(address, options, 'CLUSTER', 'NODES'))!.matchAll(/:(\d+)@/g)].map(([, port]) => Number(port))
      for (const options of [{}, trusting])
        expect(await ports(first.address, options)).toEqual([first.address.port, second.address.port])
      const own = {host: HOST, port: first.tlsPort!}
      expect(await ports(own, trusting)).toEqual([first.tlsPort, second.tlsPort])
      const moved = await Promise.all([...'abcdefgh'].map((key) => ask(own, trusting, 'GET', key).catch(String)))
      expect(moved.find(Boolean)).toMatch(new RegExp(`MOVED \\d+ ${HOST}:${second.tlsPort}$`))
      expect(await callOnce(own.port, 'PING')).toBe(
        '-ERR this port speaks only TLS: connect with rediss:// or --tls\r\n',
      )
      expect((await fetch(`http://${HOST}:${first.admin!.port}/livez`)).status).toBe(200)
    },
  )

  test('plain text and TLS on the wrong one are told so at once, and the log says it', {tags: ['ci']}, async () => {
    const {log, lines} = keptLog()
    const secure = await liveNode({tls: authority.node(), adminPort: 0}, log)
    const open = await liveNode({}, log)
    await expect(ask(secure.address, {}, 'PING')).rejects.toMatchObject({
      code: 'E_TLS',
      hint: expect.stringContaining('--tls'),
    })
    await expect(ask(open.address, trusting, 'PING')).rejects.toThrow('it does not speak TLS')
    expect(lines.filter((line) => line.includes('was rejected'))).toHaveLength(2)
    expect(await (await fetch(`http://${HOST}:${secure.admin!.port}/livez`)).text()).toContain('https://')
  })

  test('a plain client that is silent at first, and one that says all and closes, are served', async () => {
    const node = await liveNode({tls: authority.node({isOnly: false})})
    const silent = await connectTo(node)
    expect(await silent.call('PING')).toBe('+PONG\r\n')
    const hasty = [connectPlainly(node.address.port, HOST), connectTls({...node.address, ...trusting.tls})]
    for (const socket of hasty)
      expect((await socket.end('SET a 1\r\nPING\r\n').toArray()).join('')).toBe('+OK\r\n+PONG\r\n')
  })

  test('a client may begin its handshake late', {tags: ['ci']}, async () => {
    const node = await liveNode({tls: authority.node(), standalonePort: 0})
    const sockets = [node.address, node.standalone!].map(({port}) => connectPlainly(port, HOST))
    // Longer than a peer may be silent.
    await sleep(3_500)
    for (const socket of sockets) {
      const secure = connectTls({socket, host: HOST, ...trusting.tls})
      expect((await secure.end('PING\r\n').toArray()).join('')).toBe('+PONG\r\n')
    }
  })

  test('a socket that never speaks is closed by the idle timeout', async () => {
    const silent = await connectTo(await liveNode({tls: authority.node(), clientIdleTimeoutS: 1}))
    expect(await silent.untilClosed()).toHaveLength(0)
  })

  test('silent sockets do not keep new clients out', async () => {
    const node = await liveNode({tls: authority.node(), maxClients: 10})
    const oldest = await connectTo(node)
    for (let i = 1; i < BACKLOG; i++) await connectTo(node)
    expect(await ask(node.address, trusting, 'PING')).toBe('PONG')
    expect(await oldest.untilClosed()).toHaveLength(0)
  })

  test(
    "the sentinel port speaks TLS, and a user's certificate does not replace its password",
    {tags: ['ci']},
    async () => {
      const ports = {standalonePort: 0, sentinelPort: 0, sentinelPassword: 'watch'}
      const node = await liveNode({tls: authority.node({isNameUser: true}), ...ports})
      const {tls} = showing(authority.issue({name: 'default', purposes: ['client']}))
      const socket = connectTls({host: HOST, port: node.sentinelPort!, ...(tls as object)})
      const replies = await socket.end('PING\r\nAUTH watch\r\nPING\r\n').toArray()
      expect(replies.join('')).toBe('-NOAUTH Authentication required.\r\n+OK\r\n+PONG\r\n')
    },
  )

  test(
    'a client that closes its side gets the replies to requests that had to wait, and blocks no longer',
    {tags: ['ci']},
    async () => {
      const {address} = await liveNode({tls: authority.node({isOnly: false})})
      for (const socket of [connectPlainly(address), connectTls({...address, ...trusting.tls})]) {
        const replies = await socket.end('DEBUG SLEEP 0.1\r\nSET a 1\r\nGET a\r\nBLPOP jobs 0\r\n').toArray()
        expect(replies.join('')).toBe('+OK\r\n+OK\r\n$1\r\n1\r\n')
      }
    },
  )

  test('a Unix socket is a standalone port, and that of a killed process is taken over', {tags: ['ci']}, async () => {
    const unixSocket = join(tempDir('socket').path, 'kv.sock')
    const other = startChild(process.execPath, [
      '-e',
      `net.createServer().listen('${unixSocket}', () => console.log('up'))`,
    ])
    await waitFor('the other listens', () => other.stdout() !== '')
    expect((await refusalOf({unixSocket})).message).toContain('another process listens')
    other.process.kill('SIGKILL')
    await other.exited
    await liveNode({unixSocket, tls: authority.node()})
    expect(statSync(unixSocket).mode & 0o777).toBe(0o660)
    const client = await connect(`unix://${unixSocket}?db=2`)
    expect(await client.send(['MSET', 'a', '1', 'b', '2'])).toBe('OK')
    expect(await client.send(['CLIENT', 'INFO'])).toMatch(/flags=U db=2/)
    await client.close()
  })
})

describe('certificates of clients', {tags: ['ci']}, () => {
  const ada = authority.issue({name: 'ada', purposes: ['client']})
  const old = authority.issue({name: 'old', days: [-9, -1]})
  const foreign = new Authority('another').issue({name: 'ada'})

  test('are required, and name the user', async () => {
    const {address, admin} = await liveNode({
      tls: authority.node({authClients: 'yes', isNameUser: true}),
      password: 'pw',
      adminPort: 0,
    })
    await expect(ask(address, trusting, 'PING')).rejects.toThrow('none was shown')
    await expect(ask(address, showing(old), 'PING')).rejects.toThrow('has expired')
    await expect(ask(address, showing(foreign), 'PING')).rejects.toThrow('not signed by a trusted CA')
    await expect(ask(address, showing(ada), 'PING')).rejects.toMatchObject({code: 'E_AUTH'})
    await ask(address, {...showing(ada), password: 'pw'}, 'ACL', 'SETUSER', 'ada', 'on', '+acl|whoami')
    expect(await ask(address, showing(ada), 'ACL', 'WHOAMI')).toBe('ada')
    const status = (path: string, {tls}: {tls: TlsOptions}): Promise<unknown> =>
      new Promise((resolve) =>
        get({...admin, path, agent: false, ...(tls as object)}, (answer) => resolve(answer.resume().statusCode)),
      )
    expect([
      await status('/livez', trusting),
      await status('/metrics', trusting),
      await status('/metrics', showing(ada)),
    ]).toEqual([200, 403, 200])
  })

  test('a session that is resumed has none if it had none', async () => {
    const {address} = await liveNode({tls: authority.node({authClients: 'yes'})})
    const first = connectTls({...address, ...trusting.tls}).resume()
    const [session] = (await once(first, 'session')) as [Buffer]
    const again = connectTls({...address, ...trusting.tls, session})
    again.write('PING\r\n')
    expect((await again.toArray()).join('')).toContain('none was shown')
  })

  test('where they are optional a bad one is refused all the same, and a good one is nobody by itself', async () => {
    const {address} = await liveNode({tls: authority.node({authClients: 'optional'})})
    await ask(address, trusting, 'ACL', 'SETUSER', 'ada', 'on', '+@all')
    await expect(ask(address, showing(foreign), 'PING')).rejects.toMatchObject({code: 'E_TLS'})
    expect(await ask(address, showing(ada), 'ACL', 'WHOAMI')).toBe('default')
  })

  test.each([[{}], [ada], [foreign]])('do not open the port for peers', async (files) => {
    const peerPort = await freePort()
    await liveNode({tls: authority.node(), peerPort})
    const socket = connectTls({
      host: HOST,
      port: peerPort,
      ...(('cert' in files ? showing(files) : trusting).tls as object),
    })
    expect((await socket.toArray()).join('')).toContain('the certificate of the node that called')
  })
})

describe("a node's certificate", () => {
  const settings = (files: Issued): Partial<NodeOptions> => ({tls: {...authority.node(), ...files}})
  const hosts = [HOST]

  test.each([
    ['has expired', () => authority.issue({name: 'x', hosts, days: [-9, -1]}), /expired on 20/],
    ['is of the future', () => authority.issue({name: 'x', hosts, days: [1, 9]}), /valid only from/],
    [
      'has another name',
      () => authority.issue({name: 'x', hosts: ['kv.example.com']}),
      /for DNS:kv.example.com.*as 127.0.0.1 .*--announce|as 127.0.0.1\. .*--announce/,
    ],
    ["is a client's", () => authority.issue({name: 'x', hosts, purposes: ['client']}), /not for servers/],
    ['cannot be shown to peers', () => authority.issue({name: 'x', hosts, purposes: ['server']}), /--secret-file/],
    ['is missing', () => ({...authority.node(), cert: '/nonexistent.pem'}), /cannot be read: no such file/],
    [
      'has the key of another',
      () => ({...authority.node(), key: authority.issue({name: 'x'}).key}),
      /does not go with/,
    ],
    ['is swapped with its key', () => ({...authority.node(), cert: authority.node().key}), /swapped/],
    ['is of another authority', () => ({...new Authority('other').node(), ca: authority.ca}), /signed by CN=other/],
  ])('that %s keeps it from starting', async (_, make, words) => {
    const {code, message, hint} = await refusalOf(settings(make()))
    expect([code, `${message} ${hint}`]).toEqual(['E_TLS', expect.stringMatching(words)])
  })

  test('may be saved by any editor, and have a chain', async () => {
    const tls = new Authority('between', authority).node()
    writeFileSync(
      tls.cert,
      `\ufeffBag Attributes\n${readFileSync(tls.cert, 'utf8')}`.replaceAll('\n', '\r\n'),
      'utf16le',
    )
    writeFileSync(tls.key, readFileSync(tls.key, 'utf8').replaceAll('\n', ' '))
    expect(await ask((await liveNode({tls})).address, trusting, 'PING')).toBe('PONG')
  })

  test('is refused by a client that trusts another authority, or wants another name', {tags: ['ci']}, async () => {
    const {address} = await liveNode({tls: authority.node()})
    await expect(ask(address, {tls: {}}, 'PING')).rejects.toMatchObject({
      code: 'E_TLS',
      hint: expect.stringContaining('--ca'),
    })
    await expect(ask(address, {tls: {...trusting.tls, servername: 'other'}}, 'PING')).rejects.toThrow(
      /is for IP Address:127.0.0.1, DNS:localhost, not for other/,
    )
  })

  test('must be trusted by the cluster that it joins, and be there if that wants one', {tags: ['ci']}, async () => {
    const join = [(await liveNode({tls: authority.node()})).address]
    for (const options of [{}, {tls: new Authority('other').node()}])
      expect(await refusalOf({...options, join})).toMatchObject({
        code: 'E_JOIN',
        hint: expect.stringContaining('--tls-cert'),
      })
  })

  test('is not needed of both while a cluster changes over', async () => {
    const first = await liveNode()
    const second = await liveNode({tls: authority.node({isOnly: false}), join: [first.address]})
    const third = await liveNode({join: [second.address]})
    await untilAtRest(third)
  })

  test(
    'is renewed while clients work and connect; half a renewal changes nothing, and is said',
    {tags: ['ci']},
    async () => {
      const {log, lines} = keptLog()
      const tls = authority.node({}, 'renewed')
      const {address} = await liveNode({tls}, log)
      const client = await connect(address, trusting)
      let count = 0
      const serial = async (): Promise<string> => {
        expect(await client.send(['INCR', 'n'])).toBe(++count)
        const socket = connectTls({...address, ...trusting.tls})
        await once(socket, 'secureConnect')
        const {serialNumber} = socket.getPeerX509Certificate()!
        socket.destroy()
        return serialNumber
      }
      const before = await serial()
      const next = authority.node({}, 'next')
      copyFileSync(next.cert, tls.cert)
      await waitFor('it is said', async () => {
        expect(await serial()).toBe(before)
        return lines.some((line) => /old certificate stays in use.*does not go with/.test(line))
      })
      copyFileSync(next.key, tls.key)
      await waitFor(
        'the new one',
        async () => (await serial()) === new X509Certificate(readFileSync(next.cert)).serialNumber,
      )
      await client.close()
    },
  )
})
