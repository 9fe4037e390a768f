/** The sentinel port and the replica port of one node. */
import {Redis} from 'ioredis'
import {expect, it, onTestFinished} from 'vitest'
import {detectedKind} from '../../e2e/support/sentinel-steps.ts'
import {plainReply, type PlainReply} from '../../support/plain-reply.ts'
import {connectTo, liveNode} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'

const PORTS = {standalonePort: 0, sentinelPort: 0, replicaPort: 0}

/** Sends each line as a request on one connection. An error is its text behind a minus. */
async function talkTo(port: number | undefined): Promise<(line: string) => Promise<PlainReply>> {
  const connection = await connectTo(port!)
  return async (line) => {
    const reply = plainReply(await connection.call(...line.split(' ')))
    return reply instanceof Error ? `-${reply.message}` : reply
  }
}

it('is a sentinel and nothing else', async () => {
  const node = await liveNode({...PORTS, sentinelNames: ['jobs']})
  const say = await talkTo(node.sentinelPort)
  expect(await say('GET a')).toMatch(/^-ERR unknown command 'GET'/)
  expect(await say('ROLE')).toEqual(['sentinel', ['mymaster', 'jobs']])
  const info = await say('INFO')
  expect(info).toContain(`redis_mode:sentinel\r\n`)
  expect(info).toContain(`tcp_port:${node.sentinelPort}\r\n`)
  expect(info).toContain(
    `master1:name=jobs,status=ok,address=${HOST}:${node.standalone!.port},slaves=1,sentinels=1\r\n`,
  )
  expect(info).not.toMatch(/role:|Keyspace/)
  expect(await say('HELLO 2')).toContain('sentinel')
  expect(await say('HELLO 2')).not.toContain('role')
  expect(await say('COMMAND LIST')).toContain('sentinel|failover')
  expect(await say('COMMAND INFO get')).toEqual([null])
  expect(await say('CLIENT SETNAME a')).toBe('OK')
  expect(await say('PUBLISH +switch-master x')).toMatch(/^-ERR Only HELLO/)
  for (const line of ['SELECT 0', 'MULTI', 'SHUTDOWN', 'CONFIG GET *', 'CLUSTER NODES', 'ACL LIST', 'CLIENT KILL ID 1'])
    expect(await say(line), line).toMatch(/^-ERR unknown (sub)?command/)
  for (const line of ['SENTINEL', 'CLIENT', 'SENTINEL MASTER']) expect(await say(line)).toContain('wrong number')
  expect(await say('SENTINEL RESET j*')).toBe('1')
  expect(await say('SENTINEL FAILOVER jobs')).toBe('-NOGOODSLAVE No suitable replica to promote')
  expect(await (await talkTo(node.standalone!.port))('CLIENT PAUSE 60000')).toBe('OK')
  expect(await say('SENTINEL get-master-addr-by-name jobs')).toEqual([HOST, String(node.standalone!.port)])
})

it("answers a wrong master name with Redis' errors", async () => {
  const say = await talkTo((await liveNode(PORTS)).sentinelPort)
  expect(await say('SENTINEL get-master-addr-by-name other')).toBeNull()
  for (const word of ['MASTER', 'REPLICAS', 'SLAVES', 'SENTINELS', 'CKQUORUM', 'FAILOVER'])
    expect(await say(`SENTINEL ${word} other`)).toBe('-ERR No such master with that name')
})

it("keeps its channels apart from the application's", async () => {
  const node = await liveNode(PORTS)
  const [listener, app] = [await talkTo(node.sentinelPort), await talkTo(node.standalone!.port)]
  expect(await listener('PSUBSCRIBE *')).toEqual(['psubscribe', '*', '1'])
  expect(await app('PUBLISH +switch-master forged')).toBe('0')
  expect(await listener('ROLE')).toContain("Can't execute 'role'")
  expect(await listener('PUNSUBSCRIBE')).toEqual(['punsubscribe', '*', '0'])
})

it('has its own password, which opens no data', async () => {
  const node = await liveNode({...PORTS, password: 'data', sentinelPassword: 'watch', isSentinelOpen: true})
  const say = await talkTo(node.sentinelPort)
  for (const line of ['SENTINEL MASTERS', 'PING', 'INFO', 'SUBSCRIBE +sdown', 'HELLO 3'])
    expect(await say(line), line).toMatch(/^-NOAUTH/)
  for (const line of ['AUTH data', 'AUTH other watch', 'HELLO 3 AUTH default data'])
    expect(await say(line), line).toMatch(/^-WRONGPASS/)
  expect(await say('AUTH watch')).toBe('OK')
  for (const port of [node.standalone!.port, node.replicaPort]) {
    const data = await talkTo(port)
    expect(await data('AUTH watch')).toMatch(/^-WRONGPASS/)
    expect(await data('GET a')).toMatch(/^-NOAUTH/)
  }
  const sentinels = [{host: HOST, port: node.sentinelPort!}]
  const client = new Redis({sentinels, name: 'mymaster', password: 'data', sentinelPassword: 'watch'})
  onTestFinished(() => client.disconnect())
  expect(await client.set('a', '1')).toBe('OK')
  expect(await client.call('ACL', 'SETUSER', 'default', 'resetpass', '>new', 'resetchannels')).toBe('OK')
  expect(await say('PING')).toBe('PONG')
})

it('needs no password unless it is given one', async () => {
  const say = await talkTo((await liveNode({...PORTS, password: 'data'})).sentinelPort)
  expect(await say('PING')).toBe('PONG')
  expect(await say('AUTH data')).toMatch(/^-ERR AUTH <password> called without any password/)
})

it('lists a replica that says so, and has the data', async () => {
  const node = await liveNode(PORTS)
  const [master, replica] = [await talkTo(node.standalone!.port), await talkTo(node.replicaPort)]
  for (const say of [master, await talkTo(node.sentinelPort)]) {
    const [listed] = (await say('SENTINEL SLAVES mymaster')) as string[][]
    expect([listed![3], listed![5], listed![9]]).toEqual([HOST, String(node.replicaPort), 'slave'])
  }
  expect(await replica('ROLE')).toEqual(['slave', HOST, String(node.standalone!.port), 'connected', '0'])
  expect(await replica('INFO replication')).toMatch(/role:slave\r\n.*master_link_status:up/s)
  expect(await replica('HELLO 2')).toContain('replica')
  await master('SET a 1')
  expect(await replica('GET a')).toBe('1')
})

it('StackExchange.Redis tells the ports apart, also as a user without @dangerous', async () => {
  const node = await liveNode(PORTS)
  await (
    await talkTo(node.standalone!.port)
  )('ACL SETUSER shop on >p ~* +@all -@dangerous')
  expect(await detectedKind(node.sentinelPort!)).toBe('sentinel')
  for (const port of [node.standalone!.port, node.replicaPort!]) {
    expect(await detectedKind(port)).toBe('standalone')
    expect(await detectedKind(port, ['AUTH', 'shop', 'p'])).toBe('standalone')
  }
  const python = await talkTo(node.standalone!.port)
  await python('AUTH shop p')
  await python('CLIENT SETINFO LIB-NAME redis-py')
  expect(await python('SENTINEL MASTERS')).toHaveLength(1)
})
