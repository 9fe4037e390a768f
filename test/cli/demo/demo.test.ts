/**
 * `kv cluster demo` as a newcomer meets it: it starts, says what to try, and leaves nothing behind.
 *
 * @module-tag release
 */
import {once} from 'node:events'
import {existsSync, rmSync} from 'node:fs'
import {createServer} from 'node:net'
import {dirname} from 'node:path'
import {afterEach, describe, expect, onTestFinished, test} from 'vitest'
import {parseAddress} from '../../../src/base/address.ts'
import {Router} from '../../../src/client/routing/router.ts'
import {demoLines} from '../../../src/cli/demo/demo.ts'
import {startScriptedServer} from '../../client/scripted-server.ts'
import type {Child} from '../../support/child.ts'
import {rawConnection, callOnce} from '../../support/raw-connection.ts'
import {freePort} from '../../support/ports.ts'
import {needsPrograms} from '../../support/programs.ts'
import {waitFor} from '../../support/wait.ts'
import {hasEscapes, kv, shell, startKv} from '../kv-command.ts'
import {isAlive} from '../start/support.ts'

const children: Child[] = []
/** Detached nodes outlive their parents, so a test that fails half-way must not leave them to the machine. */
const detached: number[] = []
afterEach(async () => {
  for (const pid of detached.splice(0)) if (isAlive(pid)) process.kill(pid, 'SIGKILL')
  for (const child of children.splice(0)) await child.stop()
})

interface DemoJson {
  readonly nodes: readonly {
    readonly name: string
    readonly address: string
    readonly sentinelPort: number
    readonly nodeId: string
    readonly pid: number
    readonly bucketCount: number
  }[]
  readonly url: string
  readonly proxyUrl: string
  readonly try: readonly string[]
  readonly logFile?: string
  readonly logDir?: string
}

async function startDemo(port: number, flags: readonly string[] = []): Promise<{child: Child; demo: DemoJson}> {
  const child = startKv(['cluster', 'demo', '--port', String(port), '--json', ...flags])
  children.push(child)
  const text = await waitFor('the demo is ready', () => {
    if (child.process.exitCode !== null) throw new Error(`it ended:\n${child.stdout()}${child.stderr()}`)
    return child.stdout().includes('\n') && child.stdout()
  })
  return {child, demo: JSON.parse(text) as DemoJson}
}

async function listens(port: number): Promise<boolean> {
  try {
    const connection = await rawConnection(port)
    connection.close()
    return true
  } catch {
    return false
  }
}

describe('kv cluster demo', () => {
  test('shows an URL for ordinary clients, and says that it avoids a port that another server has', async () => {
    const other = await startScriptedServer(() => '+OK\r\n')
    onTestFinished(() => other.stop())
    const taken = String(other.address.port)
    const {child, demo} = await startDemo(await freePort(), ['--nodes', '1', '--standalone-port', taken])
    // A start that takes more than 2 s also prints its progress.
    const notes = (): string => child.stderr().replaceAll(/^.*\.\.\.\n/gm, '')
    await waitFor('it says why', () => notes().includes('\n'))
    expect(notes()).toBe(`Another program uses port ${taken}, so the demo takes a free one instead.\n`)
    expect((await kv(['exec', '-n', demo.url, 'MSET', 'a', '1', 'b', '2'])).stdout).toBe('OK\n')
    expect(other.requests).toEqual([])
    const master = await callOnce(demo.nodes[0]!.sentinelPort, 'SENTINEL', 'get-master-addr-by-name', 'mymaster')
    expect(master).toContain(new URL(demo.url).port)
  })

  test('starts nodes that share every bucket, and Ctrl-C takes them away', {tags: ['ci']}, async () => {
    const port = await freePort()
    const {child, demo} = await startDemo(port)
    expect(demo.nodes).toMatchObject([{name: 'n1', address: `127.0.0.1:${port}`}, {name: 'n2'}, {name: 'n3'}])
    expect(demo.nodes.map(({bucketCount}) => bucketCount).sort()).toEqual([5461, 5461, 5462])
    expect((await kv(['exec', '-n', `:${port}`, 'SET', 'a', '1'])).stdout).toBe('OK\n')
    expect(await callOnce(Number(new URL(demo.proxyUrl).port), 'INCR', 'n')).toBe(':1\r\n')
    child.process.kill('SIGINT')
    expect(await child.exited).toBe(0)
    for (const {pid} of demo.nodes) expect(isAlive(pid)).toBe(false)
  })

  test('the three lines that it prints work as they stand', async () => {
    needsPrograms('redis-cli')
    const {demo} = await startDemo(await freePort())
    const outputs = []
    for (const line of demo.try) outputs.push((await shell(line)).stdout)
    expect(outputs).toEqual(['OK\n', 'hello, world\n', '1\n'])
  })

  test('a node that is killed does not end it: the others have its data', async () => {
    needsPrograms('redis-cli')
    const {child, demo} = await startDemo(await freePort())
    expect((await shell(demo.try[0]!)).stdout).toBe('OK\n')
    process.kill(demo.nodes[2]!.pid, 'SIGKILL')
    await waitFor('it is told', () =>
      child.stderr().includes(`${demo.nodes[2]!.nodeId.slice(0, 8)} (${demo.nodes[2]!.address}) was killed (SIGKILL)`),
    )
    await waitFor('the data is served', async () => (await shell(demo.try[1]!)).stdout === 'hello, world\n')
    child.process.kill('SIGINT')
    expect(await child.exited).toBe(0)
    expect(demo.nodes.filter(({pid}) => isAlive(pid))).toEqual([])
  })

  test('all nodes are killed at once, as its line says: they come back with their data, and leave nothing in the end', async () => {
    const port = await freePort()
    const child = startKv(['cluster', 'demo', '--port', String(port)])
    children.push(child)
    const line = await waitFor('it says how', () => /^ {2}(kill -9 \d+ \d+ \d+)$/m.exec(child.stdout())?.[1])
    const run = (...words: string[]): ReturnType<typeof kv> => kv(['exec', '-n', `:${port}`, ...words])
    for (const key of ['a', 'b', 'c', 'd']) expect((await run('SET', key, 'kept')).stdout).toBe('OK\n')
    expect((await shell(line)).exit).toBe(0)
    const again = await waitFor('they are back', () => /on again .* (kill -9 [\d ]+)$/m.exec(child.stderr())?.[1], {
      timeoutMs: 40_000,
    })
    for (const key of ['a', 'b', 'c', 'd']) expect((await run('GET', key)).stdout).toBe('kept\n')
    const pids = again.split(' ').slice(2).map(Number)
    expect(pids.filter(isAlive)).toHaveLength(3)
    child.process.kill('SIGINT')
    expect(await child.exited).toBe(0)
    expect(pids.filter(isAlive)).toEqual([])
  })

  test('a demo that is killed without a word leaves no node behind', async () => {
    const {child, demo} = await startDemo(await freePort())
    child.process.kill('SIGKILL')
    await waitFor('the nodes are gone', () => !demo.nodes.some(({pid}) => isAlive(pid)), {timeoutMs: 30_000})
  })

  test('Ctrl-C while a detached demo starts leaves no node behind', async () => {
    const port = await freePort()
    const child = startKv(['cluster', 'demo', '--port', String(port), '--detach'])
    children.push(child)
    await waitFor('the first node listens', () => listens(port))
    child.process.kill('SIGINT')
    expect(await child.exited).toBe(130)
    await waitFor('it is gone', async () => !(await listens(port)))
  })

  test('--detach returns at once, and kv node stop ends it', async () => {
    const port = await freePort()
    const args = ['cluster', 'demo', '--nodes', '1', '--port', String(port), '--detach', '--json']
    const {exit, stdout} = await kv(args)
    expect(exit).toBe(0)
    const demo = JSON.parse(stdout) as DemoJson
    detached.push(demo.nodes[0]!.pid)
    expect((await kv(['exec', '-n', `:${port}`, 'SET', 'a', '1'])).stdout).toBe('OK\n')
    expect(await kv(['node', 'stop', `:${port}`, '--yes'])).toMatchObject({exit: 0})
    await waitFor('the node is gone', () => !isAlive(demo.nodes[0]!.pid))
    expect(existsSync(demo.logFile!)).toBe(true)
    rmSync(dirname(demo.logFile!), {recursive: true})
  })

  test('with --log-node every change can be watched, and the files go with the demo', async () => {
    const {child, demo} = await startDemo(await freePort(), ['--log-node'])
    expect(demo.nodes.map(({name}) => name)).toEqual(['n1', 'n2', 'n3', 'log'])
    const keys = Array.from({length: 100}, (_, i) => `k${i}`)
    const client = await Router.connect([parseAddress(demo.nodes[0]!.address)!])
    await Promise.all(keys.map((key) => client.send(['SET', key, 'at once'], key)))
    await client.close()
    const tail = demo.try.at(-1)!.replace(' -f', '')
    await waitFor('the first changes are in the log', async () => {
      const {stdout} = await shell(tail)
      return keys.every((key) => stdout.includes(`set "${key}" "at once"`))
    })
    child.process.kill('SIGTERM')
    expect(await child.exited).toBe(0)
    expect(existsSync(demo.logDir!)).toBe(false)
  })

  test('for a person: a table, lines to paste, how to end it; no colour into a pipe', async () => {
    const port = await freePort()
    const child = startKv(['cluster', 'demo', '--port', String(port)])
    children.push(child)
    await waitFor('the demo is ready', () => child.stdout().includes('Ctrl-C'))
    child.process.kill('SIGTERM')
    expect(await child.exited).toBe(0)
    const text = child.stdout()
    expect(text).toMatch(
      /NODE +ADDRESS +BUCKETS +PID +STANDALONE +SENTINEL\n +[0-9a-f]{8} +127\.0\.0\.1:\d+ +5,46\d of 16,384 +\d+/,
    )
    for (const line of demoLines({host: '127.0.0.1', port}, './bin/kv'))
      expect(text).toContain(`  ${line.replaceAll('\n', '\n  ')}\n`)
    expect(hasEscapes(text)).toBe(false)
  })

  test('commands accept the names that its table shows', async () => {
    const port = String(await freePort())
    const child = startKv(['cluster', 'demo', '--port', port, '--nodes', '2'])
    children.push(child)
    await waitFor('the demo is ready', () => child.stdout().includes('Ctrl-C'))
    const [, name = '', address = ''] = /SENTINEL\n.*\n +(\S+) +(\S+)/.exec(child.stdout())!
    const node = ['--node', `127.0.0.1:${port}`]
    expect(await kv(['buckets', 'move', '0-9,16380', '--to', name, ...node])).toMatchObject({exit: 0})
    expect((await kv(['node', 'info', name, ...node])).stdout).toContain(address)
    expect(await kv(['node', 'stop', name, ...node])).toMatchObject({exit: 0})
    await waitFor('the demo uses that name too', () => child.stderr().includes(`${name} (${address}) has left`))
  })

  test('a port that is taken is refused in one line', async () => {
    const other = createServer().listen(0, '127.0.0.1')
    await once(other, 'listening')
    const {port} = other.address() as {port: number}
    const {exit, stdout, stderr} = await kv(['cluster', 'demo', '--port', String(port)])
    other.close()
    expect({exit, stdout}).toEqual({exit: 1, stdout: ''})
    expect(stderr).toContain(String(port))
    expect(stderr.trimEnd().split('\n')).toHaveLength(1)
  })
})
