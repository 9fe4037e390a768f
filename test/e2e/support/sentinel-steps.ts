/**
 * Sentinel clients whose libraries CI cannot install, as the steps that their sources take on the wire:
 *
 *   Jedis                 JedisSentinelPool.java
 *   Lettuce               SentinelTopologyProvider.java, SentinelTopologyRefresh.java
 *   StackExchange.Redis   ConnectionMultiplexer.Sentinel.cs, ServerEndPoint.cs
 *   go-redis              sentinel.go
 *
 * Each is as stubborn as its original: it looks for the master again only where that one does.
 */
import {expect, onTestFinished} from 'vitest'
import {rawConnection, type RawConnection} from '../../support/raw-connection.ts'
import {plainReply, type PlainReply} from '../../support/plain-reply.ts'

export interface SentinelSetup {
  readonly name: string
  /** Of the data ports. */
  readonly password: string
  readonly ports: readonly number[]
}

/** Writes the value to the master, and returns what it then reads: from a replica, if the client can. */
export type RoundTrip = (value: string) => Promise<unknown>

type Words = readonly string[]

async function call(connection: RawConnection, ...words: Words): Promise<PlainReply> {
  const reply = plainReply(await connection.call(...words))
  if (reply instanceof Error) throw reply
  return reply
}

/** The reply to the last request, on a new connection. */
async function ask(port: number, ...requests: readonly Words[]): Promise<PlainReply> {
  const connection = await rawConnection(port)
  try {
    let reply: PlainReply = null
    for (const words of requests) reply = await call(connection, ...words)
    return reply
  } finally {
    connection.close()
  }
}

/** Of the first sentinel that gives an answer. */
async function askAny(ports: readonly number[], ...requests: readonly Words[]): Promise<PlainReply[]> {
  for (const port of ports) {
    const reply = await ask(port, ...requests).catch(() => null)
    if (reply !== null) return reply as PlainReply[]
  }
  throw new Error('no sentinel answers')
}

async function masterPort({name, ports}: SentinelSetup): Promise<number> {
  return Number((await askAny(ports, ['SENTINEL', 'get-master-addr-by-name', name]))[1])
}

function field(instance: PlainReply, name: string): string {
  const fields = instance as string[]
  return fields[fields.indexOf(name) + 1]!
}

async function listedPorts({name, ports}: SentinelSetup, what: 'replicas' | 'sentinels'): Promise<number[]> {
  const instances = await askAny(ports, ['SENTINEL', what, name])
  const usable = instances.filter((one) => !/[so]_down|disconnected/.test(field(one, 'flags')))
  return usable.map((one) => Number(field(one, 'port')))
}

async function listen(port: number, channels: Words, hear: (channel: string, text: string) => unknown): Promise<void> {
  const connection = await rawConnection(port)
  onTestFinished(() => connection.close())
  await call(connection, 'SUBSCRIBE', ...channels)
  await connection.replies(channels.length - 1)
  const readOn = async (): Promise<void> => {
    for (;;) {
      const [, channel, text] = plainReply((await connection.reply(600_000)).toString('latin1')) as string[]
      await Promise.resolve(hear(channel!, text!)).catch(() => undefined)
    }
  }
  // It ends with its sentinel.
  readOn().catch(() => undefined)
}

async function writeAndRead({password}: SentinelSetup, master: number, reader: number, key: string, value: string) {
  await ask(master, ['AUTH', password], ['SET', key, value])
  return ask(reader, ['AUTH', password], ['GET', key])
}

/** Asks each sentinel once, and from then on believes only +switch-master, of any sentinel. */
export async function jedisSteps(setup: SentinelSetup): Promise<RoundTrip> {
  let master = await masterPort(setup)
  for (const port of setup.ports) {
    master = await masterPort({...setup, ports: [port]})
    await listen(port, ['+switch-master'], (_, text) => {
      const [name, , , , newPort] = text.split(' ')
      if (name === setup.name) master = Number(newPort)
    })
  }
  return (value) => writeAndRead(setup, master, master, 'jedis', value)
}

const LETTUCE_OF_REPLICAS = ['+slave', '+sdown', '-sdown', 'fix-slave-config', '+convert-to-slave', '+role-change']
const LETTUCE_OTHERS = ['+elected-leader', '+reset-master', '+switch-master', '+sentinel', '-odown']

/** MasterReplica with `ReadFrom.REPLICA`: it reads the topology again only after an event with its master's name. */
export async function lettuceSteps(setup: SentinelSetup): Promise<RoundTrip> {
  const {name, ports} = setup
  const hello = [
    ['HELLO', '3'],
    ['CLIENT', 'SETINFO', 'lib-name', 'Lettuce'],
  ]
  const look = async (): Promise<number[]> => {
    const master = await askAny(ports, ...hello, ['SENTINEL', 'MASTER', name])
    const replicas = await askAny(ports, ...hello, ['SENTINEL', 'REPLICAS', name])
    return [master, ...replicas].map((one) => Number(field(one, 'port')))
  }
  let nodes = await look()
  const channels = [...LETTUCE_OTHERS, ...LETTUCE_OF_REPLICAS, 'failover-end', 'failover-end-for-timeout']
  for (const port of ports) {
    await listen(port, channels, async (channel, text) => {
      const isOfReplica = LETTUCE_OF_REPLICAS.includes(channel) && text.includes(`@ ${name} `)
      if (isOfReplica || (channel === '+switch-master' && text.startsWith(`${name} `))) nodes = await look()
    })
  }
  return (value) => writeAndRead(setup, nodes[0]!, nodes[1]!, 'lettuce', value)
}

/**
 * What StackExchange.Redis takes a server for: a sentinel if SENTINEL MASTERS is answered, unless INFO says otherwise.
 */
export async function detectedKind(port: number, ...login: readonly Words[]): Promise<string> {
  const masters = await ask(port, ...login, ['SENTINEL', 'MASTERS']).catch(() => null)
  const info = await ask(port, ...login, ['INFO', 'server']).catch(() => '')
  return /redis_mode:(\w+)/.exec(String(info))?.[1] ?? (masters === null ? 'standalone' : 'sentinel')
}

/** It insists on the kind and role of each server, and asks again after +switch-master or a lost connection. */
export async function stackExchangeSteps(setup: SentinelSetup): Promise<RoundTrip> {
  const login = ['AUTH', setup.password]
  for (const port of setup.ports) expect(await detectedKind(port)).toBe('sentinel')
  const look = async (): Promise<number[]> => {
    const [master, replicas] = [await masterPort(setup), await listedPorts(setup, 'replicas')]
    expect(await detectedKind(master, login)).toBe('standalone')
    expect(await ask(master, login, ['ROLE'])).toContain('master')
    for (const port of replicas) expect(await ask(port, login, ['INFO', 'replication'])).toContain('role:slave')
    return [master, ...replicas]
  }
  let nodes = await look()
  const lookAgain = async (): Promise<void> => void (nodes = await look())
  await listen(setup.ports[0]!, ['+switch-master', '+sentinel'], lookAgain)
  return (value) => writeAndRead(setup, nodes[0]!, nodes[1]!, 'stackexchange', value).catch(lookAgain)
}

/** It learns the other sentinels from the first, listens to that one, and asks whenever it has to dial. */
export async function goRedisSteps(seed: SentinelSetup): Promise<RoundTrip> {
  const first = {...seed, ports: seed.ports.slice(0, 1)}
  const setup = {...seed, ports: [...first.ports, ...(await listedPorts(first, 'sentinels'))]}
  let master = await masterPort(setup)
  await listen(setup.ports[0]!, ['+switch-master', '+replica-reconf-done'], (channel, text) => {
    const [name, , , , newPort] = text.split(' ')
    if (channel === '+switch-master' && name === setup.name) master = Number(newPort)
  })
  return async (value) => {
    const [reader = master] = await listedPorts(setup, 'replicas')
    return writeAndRead(setup, master, reader, 'go', value).catch(async () => void (master = await masterPort(setup)))
  }
}
