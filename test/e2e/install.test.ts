/**
 * kv as somebody has it who never saw this checkout: packed, and from a git URL, each installed into an empty folder.
 * There it runs a cluster, the demo, the proxy and the tester, and programs in TypeScript, as ES module and as CommonJS
 * use the client library.
 *
 * @module-tag release
 */
import {mkdirSync, readdirSync, symlinkSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {afterAll, beforeAll, describe, expect, test} from 'vitest'
import {run, startChild, type Child, type Finished} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {callOnce} from '../support/raw-connection.ts'

const INSTALL = ['install', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel', 'error']
const INSTALL_MS = 600_000

const PROGRAM = `import {connect, ReplyError, type KvClient, type SetOptions} from '@kvdev/kv/client'

export async function main(address: string): Promise<string | null> {
  const client: KvClient = await connect(address)
  const options: SetOptions = {ex: 5}
  await client.set('a', 'b', options)
  // @ts-expect-error: a number of seconds, not words
  await client.set('a', 'b', {ex: 'soon'}).catch((error: unknown) => error instanceof ReplyError)
  return client.get('a')
}
`

async function packed(): Promise<string> {
  const folder = tempDir('packed').path
  const {stdout} = await run('npm', ['pack', '--ignore-scripts', '--pack-destination', folder], {cwd: REPO_ROOT})
  return join(folder, stdout.trim().split('\n').at(-1)!)
}

async function fromGit(): Promise<string> {
  const {stdout} = await run('git', ['rev-parse', 'HEAD'], {cwd: REPO_ROOT})
  return `git+file://${REPO_ROOT}#${stdout.trim()}`
}

describe('kv, installed packed', () => testsOf('packed', packed))
describe('kv, installed from a git URL', () => testsOf('git', fromGit))

function testsOf(name: 'packed' | 'git', source: () => Promise<string>): void {
  // An install from git builds kv, which takes a minute.
  const options = {tags: name === 'packed' ? ['ci'] : []}
  const folder = tempDir('installed').path
  const kv = (...args: string[]): Promise<Finished> =>
    run(join(folder, 'node_modules/.bin/kv'), args, {cwd: folder, env: {KV_NODE: node}, timeoutMs: 200_000})
  let node = ''
  const nodes: Child[] = []

  // The program that is typed starts another: only a signal that it can pass on ends both.
  afterAll(async () => {
    await Promise.all(nodes.map((one) => one.stop(20_000)))
  }, 60_000)

  beforeAll(async () => {
    writeFileSync(join(folder, 'package.json'), '{"name": "user", "private": true}')
    const {exit, stderr} = await run('npm', [...INSTALL, await source()], {cwd: folder, timeoutMs: INSTALL_MS})
    expect([exit, stderr]).toEqual([0, ''])
  }, INSTALL_MS)

  test('has what it needs, and no more', options, () => {
    const own = join(folder, 'node_modules/@kvdev/kv')
    const all = readdirSync(own).sort()
    expect(all).toEqual(['.oclif.manifest.json', 'LICENSE', 'README.md', 'bin', 'dist', 'package.json', 'src'])
    // The manual, to which the README points.
    expect(readdirSync(join(own, 'src'))).toEqual(['docs'])
  })

  test('runs a cluster, and programs that use it', options, async () => {
    const ports = [await freePort(), await freePort()]
    node = `127.0.0.1:${ports[0]!}`
    for (const port of ports) {
      const join_ = port === ports[0] ? [] : ['--join', node]
      const args = ['node', 'start', '--port', String(port), '--data-dir', join(folder, String(port)), ...join_]
      const child = startChild(join(folder, 'node_modules/.bin/kv'), args, {cwd: folder})
      nodes.push(child)
      await waitFor('it serves', () => /"serving"/.test(child.stdout() + child.stderr()))
    }
    expect((await kv('exec', 'SET', 'k', 'v')).stdout).toBe('OK\n')
    const body = `connect('${node}').then(async (client) => {
      console.log(await client.get('k'))
      await client.close()
    })`
    writeFileSync(join(folder, 'esm.mjs'), `import {connect} from '@kvdev/kv/client'\n${body}`)
    writeFileSync(join(folder, 'common.cjs'), `const {connect} = require('@kvdev/kv/client')\n${body}`)
    for (const file of ['esm.mjs', 'common.cjs']) {
      expect(await run('node', [file], {cwd: folder})).toEqual({exit: 0, stdout: 'v\n', stderr: ''})
    }
  })

  test('runs the demo with a vector search, and a proxy in front of it', options, async () => {
    const start = (...args: string[]): Child => {
      nodes.push(startChild(join(folder, 'node_modules/.bin/kv'), args, {cwd: folder}))
      return nodes.at(-1)!
    }
    const [port, proxyPort] = [await freePort(), await freePort()]
    const demo = start('cluster', 'demo', '--port', String(port), '--json')
    await waitFor('the demo is ready', () => demo.stdout().includes('\n'))
    const {proxyUrl} = JSON.parse(demo.stdout()) as {proxyUrl: string}
    const call = (line: string, ...more: string[]): Promise<string> =>
      callOnce(Number(new URL(proxyUrl).port), ...line.split(' '), ...more)
    expect(await call('SET k v')).toBe('+OK\r\n')

    // From 64 dimensions on, the search uses the WebAssembly kernel for quantized vectors.
    const [near, far] = ['A'.repeat(64), 'z'.repeat(64)]
    await call('FT.CREATE vectors PREFIX 1 v: SCHEMA v VECTOR HNSW 6 TYPE UINT8 DIM 64 DISTANCE_METRIC L2')
    await Promise.all([call(`HSET v:near v ${near}`), call(`HSET v:far v ${far}`)])
    const query = ['*=>[KNN 1 @v $q]', 'PARAMS', '2', 'q', 'B'.repeat(64), 'NOCONTENT', 'DIALECT', '2']
    expect(await call('FT.SEARCH vectors', ...query)).toBe('*2\r\n:1\r\n$6\r\nv:near\r\n')

    const proxy = start('proxy', '--node', `127.0.0.1:${port}`, '--port', String(proxyPort))
    const read = await waitFor('the proxy answers', () => callOnce(proxyPort, 'GET', 'k').catch(() => undefined))
    expect(read).toBe('$1\r\nv\r\n')
    expect([await proxy.stop(20_000), await demo.stop(20_000)]).toEqual([0, 0])
  })

  // Both have the same files, by now: what takes long is looked at in one of them.
  if (name !== 'packed') return

  test.each([
    ['node16', 'node16'],
    ['nodenext', 'nodenext'],
    ['esnext', 'bundler'],
  ])('has types for TypeScript with module %s, resolved as %s', async (module, resolution) => {
    mkdirSync(join(folder, 'node_modules/@types'), {recursive: true})
    for (const name of ['@types/node', 'undici-types']) {
      if (module === 'node16') symlinkSync(join(REPO_ROOT, 'node_modules', name), join(folder, 'node_modules', name))
    }
    const files = ['esm.mts', 'common.cts', 'plain.ts']
    for (const file of files) writeFileSync(join(folder, file), PROGRAM)
    const how = ['--noEmit', '--strict', '--types', 'node', '--target', 'es2022', '--module', module]
    const tsc = join(REPO_ROOT, 'node_modules/.bin/tsc')
    expect(
      await run(tsc, [...how, '--moduleResolution', resolution, ...files], {cwd: folder, timeoutMs: 200_000}),
    ).toMatchObject({
      exit: 0,
      stdout: '',
    })
  })

  test('runs the tester', async () => {
    const args = ['chaos', '--seconds', '10', '--nodes', '1', '--replicas', '0', '--faults', 'none', '--proxy']
    const options = {cwd: folder, env: {KV_NODE: node}, timeoutMs: 280_000}
    const {exit, stdout, stderr} = await run(join(folder, 'node_modules/.bin/kv'), args, options)
    expect([exit, stdout + stderr]).toEqual([0, expect.stringContaining('PASS')])
  })
}
