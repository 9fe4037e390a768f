/**
 * `kv node start --cores`, through the command line.
 *
 * @module-tag release
 */
import {readdirSync} from 'node:fs'
import {Cluster, Redis} from 'ioredis'
import {afterEach, expect, it} from 'vitest'
import {withConnection} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {freePorts, killMachines, kv, PATIENT, settled, startMachine, type Machine} from './support/machine.ts'

const KEYS = Array.from({length: 300}, (_, i) => `key:${i}`)

afterEach(killMachines)

async function eachKey<T>({host, port}: Machine, use: (client: Cluster, key: string) => Promise<T>): Promise<T[]> {
  const client = new Cluster([{host, port}], {maxRedirections: 600, slotsRefreshTimeout: 30_000})
  return Promise.all(KEYS.map((key) => use(client, key))).finally(() => client.disconnect())
}

const fill = (machine: Machine) => eachKey(machine, (client, key) => client.set(key, key))
const read = (machine: Machine) => eachKey(machine, (client, key) => client.get(key))
const stop = ({child}: Machine) => child.stop(PATIENT.timeoutMs)
const call = (port: number, ...words: string[]) => withConnection(port, (one) => one.call(...words)).catch(String)
const pidAt = async (port: number) => Number(/process_id:(\d+)/.exec(await call(port, 'INFO', 'server'))?.[1])

it('one data dir keeps its keys while a plain node grows to three cores, stops in place, and shrinks', async () => {
  const dir = tempDir('cores').path
  const port = await freePorts(3)
  const flags = ['--port', port, '--data-dir', dir, '--replicas', 0]
  const plain = await startMachine(flags)
  await fill(plain)
  expect(await stop(plain)).toBe(0)

  const grown = await startMachine([...flags, '--cores', 3])
  expect(grown.cores!.map((core) => core.port)).toEqual([port, port + 1, port + 2])
  await settled(grown, 3)
  expect((await kv('node', 'start', '--cores', 2, '--port', 0, '--data-dir', dir)).stderr).toContain('is in use')
  expect((await kv('node', 'stop', `127.0.0.1:${port + 1}`)).stdout).toContain('has stopped')
  expect(await grown.child.exited).toBe(0)
  const shares = [...grown.child.stderr().matchAll(/"keys":(\d+),"saved"/g)].map(([, keys]) => Number(keys))
  expect(shares.filter((keys) => keys > 0)).toHaveLength(3)

  expect((await kv('node', 'start', ...flags)).stderr).toContain('Add --cores 3')
  const shrunk = await startMachine([...flags, '--cores', 2])
  await settled(shrunk, 2)
  expect(await read(shrunk)).toEqual(KEYS)
  expect(readdirSync(dir).filter((name) => name.startsWith('core'))).toEqual(['core-1'])
})

it('cores share ports and memory, come back when killed, and end with their supervisor', async () => {
  const scratch = tempDir('cores').path
  const port = await freePorts(3)
  const shared = ['--cores', 2, '--standalone-port', port + 2]
  const own = ['--port', port, '--sentinel-port', 0]
  const machine = await startMachine([...shared, ...own, '--admin-port', 0, '--max-memory', '512mb'], {
    TMPDIR: scratch,
  })
  await settled(machine, 2)
  await fill(machine)
  // One connection for each core.
  for (let i = 0; i < 2; i++) {
    expect(await call(machine.sentinelPort!, 'INFO', 'sentinel')).toContain(`:${port + 2},slaves=1,sentinels=1`)
    expect(await call(machine.replicaPort!, 'ROLE')).toContain('slave')
  }
  const admin = `http://127.0.0.1:${machine.adminPort}`
  await expect.poll(async () => (await fetch(`${admin}/readyz`)).text(), {timeout: 60_000}).toBe('ready\n')
  const metrics = await (await fetch(`${admin}/metrics`)).text()
  expect(new Set(metrics.match(/\{core="\d"/g)).size).toBe(2)
  expect(metrics.match(/^# TYPE .*/gm)).toEqual([...new Set(metrics.match(/^# TYPE .*/gm))])
  await expect.poll(() => call(port + 1, 'CONFIG', 'GET', 'maxmemory'), {timeout: 60_000}).toContain(String(2 ** 28))
  expect((await kv('node', 'start', ...shared, '--port', 0)).stderr).toContain(`port ${port + 2} is in use`)
  expect((await kv('node', 'stop', machine.address)).stderr).toContain('holds 300 keys')

  // The only voter.
  await settled(machine, 2)
  process.kill(machine.cores![0]!.pid, 'SIGKILL')
  await waitFor('its end is seen', () => machine.child.stderr().includes('started again'), PATIENT)
  await settled(machine, 2)
  expect(await read(machine)).toEqual(KEYS)
  for (const core of [port, port + 1]) {
    await waitFor('each core takes clients', async () => (await pidAt(port + 2)) === (await pidAt(core)), PATIENT)
  }

  await killMachines()
  expect(readdirSync(scratch).filter((name) => name.startsWith('kv-'))).toEqual([])
})

it('two machines have a copy each, and one that stops hands over and comes back', async () => {
  const first = await startMachine(['--port', await freePorts(1), '--zone', 'a'])
  await fill(first)
  const flags = ['--cores', 2, '--port', await freePorts(2), '--zone', 'b', '--data-dir', tempDir('cores').path]
  const second = await startMachine([...flags, '--join', first.address])
  const {members} = await settled(first, 3)
  expect(members.find(({zone}) => zone === 'a')!.copies).toBe(16_384)
  const {stdout} = await kv('node', 'list', '-n', first.address)
  expect(stdout).toMatch(new RegExp(`0 of ${second.address}.*\n.*1 of ${second.address}`))
  // As a terminal sends it.
  for (const {pid} of [...second.cores!, second]) process.kill(pid, 'SIGINT')
  expect(await second.child.exited).toBe(0)
  await settled(first, 1)
  expect(await read(await startMachine(flags))).toEqual(KEYS)
})

it('a stop amid writers and waiting clients keeps all that was acknowledged', async () => {
  const port = await freePorts(3)
  const flags = ['--cores', 2, '--port', port, '--standalone-port', port + 2, '--data-dir', tempDir('cores').path]
  const machine = await startMachine(flags)
  await settled(machine, 2)
  const connect = (): Redis => new Redis(port + 2, machine.host, {retryStrategy: null}).on('error', () => {})
  const counted: number[] = []
  const count = async (client: Redis): Promise<void> => {
    while (client.status !== 'end') counted.push(await client.incr('n').catch(() => 0))
  }
  const clients = Promise.allSettled([
    count(connect()),
    count(connect()),
    connect().blpop('q', 0),
    connect().blpop('q', 0),
  ])
  await waitFor('writes', () => counted.at(-1)! > 100, PATIENT)
  expect(await stop(machine)).toBe(0)
  await clients
  await startMachine(flags)
  const stored = async (): Promise<number> => Number((await call(port + 2, 'GET', 'n')).split('\r\n')[1])
  await expect.poll(stored, {timeout: 60_000}).toBeGreaterThanOrEqual(counted.reduce((a, b) => Math.max(a, b)))
})

it.each([
  [['--port', 0, '--save-file', 'kv.save'], '--load kv.save'],
  [['--port', 0, '--voter-only'], 'Leave --cores out'],
  [['--port', 65_535], 'ports end at 65535'],
  [['--port', 21_000, '--standalone-port', 21_001], 'another flag names 21001'],
])('refuses --cores with %j', async (flags, words) => {
  const {exit, stderr} = await kv('node', 'start', '--cores', 2, ...flags)
  expect([exit, stderr]).toEqual([2, expect.stringContaining(words)])
})
