/**
 * The steps of src/docs/security.md, with stock clients at work all the time: a cluster without TLS is encrypted, given
 * users, closed to plain text and to `default`, and has its certificate renewed. No client sees an error.
 *
 * @module-tag release
 */
import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {kv} from '../cli/kv-command.ts'
import {VersionedNode} from '../released/program.ts'
import {Authority, tlsFlags} from '../support/certificates.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {ProcessCluster} from './support/processes.ts'
import {StockLoad} from './support/stock-load.ts'
import {callOnce} from '../support/raw-connection.ts'

const NOW = join(REPO_ROOT, 'bin/kv')
const COPIES = 2
const STEP_OPERATIONS = 20

async function expectNoError(load: StockLoad): Promise<void> {
  await load.progress(STEP_OPERATIONS)
  for (const {client, errors, wrongReads} of await load.end())
    expect({client, errors, wrongReads}).toEqual({client, errors: {}, wrongReads: []})
}

test('a cluster is encrypted and given users under load', async () => {
  needsPrograms('redis-cli')
  const folder = tempDir('secure').path
  const authority = new Authority()
  const tls = authority.node()
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.stop())
  const nodes: VersionedNode[] = []
  for (const name of ['a', 'b', 'c']) {
    const command = ['node', 'start', '--data-dir', join(folder, name), '--standalone-port', '0']
    nodes.push(new VersionedNode(await freePort(), NOW, command))
    await cluster.adopt(nodes.at(-1)!)
  }
  await cluster.settled(COPIES)
  const {ports} = cluster
  const roll = async (load: StockLoad, flags: readonly string[]): Promise<void> => {
    for (const node of nodes) {
      await load.progress(STEP_OPERATIONS)
      node.flags = flags
      expect(await node.restartAs(NOW, ports)).toBe(0)
      await cluster.settled(COPIES)
    }
  }
  const operate = async (...words: string[]): Promise<void> => {
    const done = await kv([...words, '--node', `127.0.0.1:${ports[0]}`, '--ca', tls.ca])
    expect(done, done.stderr).toMatchObject({exit: 0})
  }

  const plain = await StockLoad.start(ports)
  await roll(plain, tlsFlags(tls))
  const file = join(folder, 'password')
  writeFileSync(file, 'a-password\n')
  await operate('user', 'set', 'admin', 'on', 'allcommands', 'allkeys', '--new-password-file', file)
  await operate('user', 'set', 'app', 'on', '~*redis*', '~*valkey*', '+@all', '-@admin', '--new-password-file', file)
  await expectNoError(plain)

  const login = {ca: tls.ca, username: 'app', password: 'a-password'}
  const empty = async (): Promise<void> => {
    for (const port of ports)
      await kv([
        'exec',
        '-n',
        `127.0.0.1:${port}`,
        '--ca',
        tls.ca,
        '--user',
        'admin',
        '--password-file',
        file,
        'FLUSHALL',
      ])
  }
  await empty()
  const secure = await StockLoad.start(ports, {secure: {...login, resp: 3}})
  await operate('user', 'set', 'default', 'off')
  cluster.access = {ca: tls.ca, user: 'admin', 'password-file': file}
  await roll(secure, [...tlsFlags(tls), '--tls-only'])
  authority.node()
  await waitFor('all have the new certificate', () =>
    nodes.every(({child}) => child!.stderr().includes('new certificates')),
  )
  await expectNoError(secure)

  await empty()
  await expectNoError(await StockLoad.start(ports, {secure: {...login, resp: 2}}))
  const asApp = ['--tls', '--cacert', tls.ca, '--user', 'app', '--pass', 'a-password', '--no-auth-warning']
  for (const [resp, port] of [
    ['-2', ports[1]!],
    ['-3', ports[2]!],
    ['-2', nodes[0]!.standalonePort],
    ['-3', nodes[1]!.standalonePort],
  ] as const) {
    const cli = async (...words: string[]): Promise<string> =>
      (await run('redis-cli', [resp, '-c', '-p', `${port}`, ...asApp, ...words])).stdout
    expect([await cli('SET', 'redis-cli', 'x'), await cli('GET', 'other')]).toEqual([
      'OK\n',
      expect.stringMatching(/^NOPERM/),
    ])
  }
  expect(await callOnce(ports[0]!, 'PING')).toContain('only TLS')
}, 400_000)
