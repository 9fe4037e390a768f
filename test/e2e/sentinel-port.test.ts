/**
 * Eight Sentinel clients on the sentinel ports of one cluster, across SENTINEL FAILOVER, a graceful stop and a kill of
 * the master.
 *
 * @module-tag ci
 */
import {spawn} from 'node:child_process'
import {createInterface} from 'node:readline'
import {Redis} from 'ioredis'
import {createSentinel} from 'redis'
import {expect, it, onTestFinished, vi} from 'vitest'
import {needsPrograms} from '../support/programs.ts'
import {killMachines, settled, startMachine, type Machine} from './support/machine.ts'
import {goRedisSteps, jedisSteps, lettuceSteps, stackExchangeSteps} from './support/sentinel-steps.ts'
import {callOnce} from '../support/raw-connection.ts'
import type {RoundTrip, SentinelSetup} from './support/sentinel-steps.ts'

const name = 'jobs'
const password = 'sesame'
const LONG = {timeout: 60_000, interval: 100}

/** A program that answers each line with the value that it read, and the role of the server that it read it from. */
function program(command: string, file: string, {ports}: SentinelSetup): RoundTrip {
  const child = spawn(command, [`${import.meta.dirname}/support/${file}`, name, password, ...ports.map(String)])
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return async (value) => {
    child.stdin.write(`${value}\n`)
    const line = String((await lines.next()).value)
    return line.endsWith(' slave') ? line.split(' ')[0] : `not from a replica: ${line}`
  }
}

function ioredis({ports}: SentinelSetup): RoundTrip {
  const [master, replica] = (['master', 'slave'] as const).map((role) => {
    // ioredis learns of the other sentinels only when it asks for a master.
    const sentinels = ports.slice(0, role === 'master' ? 1 : undefined).map((port) => ({host: '127.0.0.1', port}))
    const client = new Redis({sentinels, name, password, role, db: 1}).on('error', () => {})
    onTestFinished(() => client.disconnect())
    return client
  })
  return (value) => master!.set('ioredis', value).then(() => replica!.get('ioredis'))
}

async function nodeRedis({ports}: SentinelSetup): Promise<RoundTrip> {
  const sentinelRootNodes = [{host: '127.0.0.1', port: ports[0]!}]
  const client = createSentinel({name, sentinelRootNodes, nodeClientOptions: {password}, replicaPoolSize: 1})
  client.on('error', () => {})
  onTestFinished(() => client.destroy())
  await client.connect()
  return (value) => client.set('node-redis', value).then(() => client.get('node-redis'))
}

async function openClients(setup: SentinelSetup): Promise<Record<string, RoundTrip>> {
  return {
    Predis: program('php', 'sentinel_lines.php', setup),
    'redis-py': program('/usr/bin/python3', 'sentinel_lines.py', setup),
    ioredis: ioredis(setup),
    'node-redis': await nodeRedis(setup),
    Jedis: await jedisSteps(setup),
    Lettuce: await lettuceSteps(setup),
    'StackExchange.Redis': await stackExchangeSteps(setup),
    'go-redis': await goRedisSteps(setup),
  }
}

/** Resolves when all of these sentinels name the same one of them. */
async function agreedMaster(nodes: readonly Machine[], former?: Machine): Promise<Machine> {
  return vi.waitFor(async () => {
    const replies = await Promise.all(
      nodes.map(({sentinelPort}) => callOnce(sentinelPort!, 'SENTINEL', 'get-master-addr-by-name', name)),
    )
    const master = nodes.find((node) => replies.every((reply) => reply.endsWith(`\n${node.standalonePort}\r\n`)))
    if (!master || master === former) throw new Error(`the sentinels say ${replies.join()}`)
    return master
  }, LONG)
}

it('every client writes to the master and reads from a replica, whatever happens to the master', async () => {
  needsPrograms('python3-redis', 'php-predis')
  vi.stubEnv('KV_PASSWORD', password)
  onTestFinished(() => killMachines().finally(() => vi.unstubAllEnvs()))
  const flags = ['--port', 0, '--standalone-port', 0, '--sentinel-port', 0, '--sentinel-name', name]
  const first = await startMachine(flags)
  let nodes = [first, ...(await Promise.all([1, 2, 3].map(() => startMachine([...flags, '--join', first.address]))))]
  await settled(first, 4)

  const original = await agreedMaster(nodes)
  // Some clients are given only the first sentinel, and that one goes first.
  const ports = [original, ...nodes.filter((node) => node !== original)].map(({sentinelPort}) => sentinelPort!)
  const clients = Object.entries(await openClients({name, password, ports}))
  const allWork = (value: string): Promise<unknown> =>
    Promise.all(clients.map(([message, trip]) => expect.poll(() => trip(value), {...LONG, message}).toBe(value)))
  await allWork('at-first')

  original.child.process.kill('SIGTERM')
  expect(await original.child.exited).toBe(0)
  nodes = nodes.filter((node) => node !== original)
  await allWork('after-the-stop')
  await settled(nodes[0]!, 3)

  const second = await agreedMaster(nodes)
  const asked = nodes.find((node) => node !== second)!
  expect(await callOnce(asked.sentinelPort!, 'SENTINEL', 'FAILOVER', name)).toBe('+OK\r\n')
  const third = await agreedMaster(nodes, second)
  await allWork('after-the-failover')
  await settled(third, 3)
  expect(await agreedMaster(nodes)).toBe(third)

  third.child.process.kill('SIGKILL')
  await third.child.exited
  nodes = nodes.filter((node) => node !== third)
  await allWork('after-the-kill')
  await agreedMaster(nodes)

  nodes[0]!.child.process.kill('SIGKILL')
  const ask = (...words: string[]): Promise<string> => callOnce(nodes[1]!.sentinelPort!, 'SENTINEL', ...words)
  await expect.poll(() => ask('ckquorum', name), LONG).toMatch(/^-NOQUORUM/)
  expect(await ask('failover', name)).toMatch(/^-NOQUORUM/)
  expect(await ask('get-master-addr-by-name', name)).toMatch(/^-IDONTKNOW/)
  expect(await ask('master', name)).toMatch(/^-MASTERDOWN/)
  expect(await ask('masters')).toContain('s_down')
})
