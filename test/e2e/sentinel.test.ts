/**
 * Clients that use the standalone ports as their sentinels, with a password for the master and none for sentinels.
 *
 * @module-tag release
 */
import {Redis} from 'ioredis'
import {createSentinel} from 'redis'
import {expect, it, onTestFinished, vi} from 'vitest'
import {startChild} from '../support/child.ts'
import {needsPrograms} from '../support/programs.ts'
import {withConnection} from '../support/raw-connection.ts'
import {killMachines, settled, startMachine, type Machine} from './support/machine.ts'
import {jedisSteps} from './support/sentinel-steps.ts'

const name = 'jobs'
const password = 'sesame'
const LONG = {timeout: 90_000, interval: 100}

async function startThree(): Promise<Machine[]> {
  vi.stubEnv('KV_PASSWORD', password)
  onTestFinished(() => killMachines().finally(() => vi.unstubAllEnvs()))
  const flags = ['--port', 0, '--standalone-port', 0, '--sentinel-name', `cache,${name}`, '--sentinel-open']
  const first = await startMachine(flags)
  const others = await Promise.all([1, 2].map(() => startMachine([...flags, '--join', first.address])))
  await settled(first, 3)
  return [first, ...others]
}

it('ioredis, node-redis, redis-py and the steps of Jedis go on when their sentinel and master is killed', async () => {
  needsPrograms('python3-redis')
  const nodes = await startThree()
  const ports = nodes.map(({standalonePort}) => standalonePort!)
  // These two learn of the other sentinels by themselves.
  const seed = {host: '127.0.0.1', port: ports[0]!}
  const io = new Redis({sentinels: [seed], name: 'any', password, db: 1}).on('error', () => {})
  onTestFinished(() => io.disconnect())
  const nodeRedis = createSentinel({name, sentinelRootNodes: [seed], nodeClientOptions: {password}}).on(
    'error',
    () => {},
  )
  onTestFinished(() => nodeRedis.destroy())
  await nodeRedis.connect()
  const python = startChild('/usr/bin/python3', [
    `${import.meta.dirname}/support/sentinel_client.py`,
    name,
    password,
    ...ports.map(String),
  ])
  onTestFinished(async () => void (await python.stop()))
  const jedis = await jedisSteps({name: 'unlisted', password, ports: ports.toReversed()})
  await expect.poll(() => jedis('before'), LONG).toBe('before')
  await expect.poll(() => io.mset('a', 'io', 'b', 'redis'), LONG).toBe('OK')
  await expect.poll(() => nodeRedis.mSet({a: 'node', b: 'redis'}), LONG).toBe('OK')
  await expect.poll(python.stdout, LONG).toContain(' python')

  nodes[0]!.child.process.kill('SIGKILL')
  await nodes[0]!.child.exited
  await expect.poll(() => jedis('after'), LONG).toBe('after')
  await expect.poll(() => io.mget('a', 'b'), LONG).toEqual(['io', 'redis'])
  await expect.poll(() => nodeRedis.mGet(['a', 'b']), LONG).toEqual(['node', 'redis'])
  await expect.poll(python.stdout, LONG).toMatch(new RegExp(`(${ports[1]}|${ports[2]}) python`))
  const ask = (...words: string[]) => withConnection(ports[1]!, (one) => one.call('SENTINEL', ...words))
  await expect.poll(() => ask('sentinels', name), LONG).toMatch(new RegExp(`^\\*1\r.*\n${ports[2]}\r`, 's'))

  nodes[2]!.child.process.kill('SIGKILL')
  await expect.poll(() => ask('ckquorum', name), LONG).toMatch(/^-NOQUORUM/)
  expect(await ask('get-master-addr-by-name', name)).toBe('*-1\r\n')
  expect(await ask('master', name)).toMatch(/^-MASTERDOWN/)
  expect(await ask('masters')).toContain('s_down')
})
