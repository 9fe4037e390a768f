/**
 * The standalone port while it passes commands on, the cutover, and the ways back.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {problemsOf} from '../../../src/cli/check/cluster-check.ts'
import {HistoryReader} from '../../../src/tools/cluster/history.ts'
import {planFence, raiseFence} from '../../../src/tools/migrate/fence.ts'
import {KvError} from '../../../src/errors.ts'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {LIBRARY} from '../../redis-files/random-data.ts'
import {nodeWithDatabases} from '../../redis-files/support.ts'
import {encodeCommand, callOnce} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {Mover, oldServer, urlOf} from './support.ts'

const lines = (...texts: string[]): string[][] => texts.map((text) => text.split(' '))
const no = (text: string): Promise<void> => Promise.reject(new KvError('E_REFUSED', text))

async function following(config: Record<string, string> = {}) {
  const [{port: old}, kv] = await Promise.all([oldServer(config), nodeWithDatabases()])
  const mover = new Mover(kv.address.port)
  return {old, kv, mover, follower: await mover.follow(urlOf(old))}
}

/** What a cutover leaves if it is killed behind its fence. */
function dieInCutover(mover: Mover, ms = 60_000): Promise<void> {
  return mover.during(async ({target, source}) => {
    const {shards} = await source.topology()
    const fenced = await planFence(source, shards, [])
    await target.change(() => ({phase: 'holding', hold: {id: 'dead', ms}, fenced}))
    await raiseFence(source, shards, fenced)
  })
}

test('the standalone port answers as the old server does, and that has the writes', async () => {
  const [{old, kv}, twin] = await Promise.all([following(), oldServer()])
  const requests = [
    ...lines('SET a 1', 'INCR a', 'LPUSH a 1', 'SELECT 2', 'HSET h f v', 'HELLO 3', 'HGETALL h', 'WATCH h', 'MULTI'),
    ...lines('HINCRBY h n 1', 'LPOP h', 'EXEC', 'WATCH h', 'HSET h f w', 'MULTI', 'DEL h', 'EXEC', 'BLPOP none 0.01'),
    ...lines('MOVE h 0', 'SWAPDB 0 2', 'DBSIZE', 'PUBLISH c m', 'MULTI', 'PUBLISH c m', 'EXEC'),
    ['SCRIPT', 'LOAD', 'return 1'],
    ['FUNCTION', 'LOAD', LIBRARY],
    ...lines('EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0', 'FCALL seven 0', 'FLUSHALL', 'SET last 1'),
  ]
  const [ours, theirs] = await Promise.all(
    [kv.plain, twin.port].map(async (port) => pipeline(await connectTo(port), requests)),
  )
  expect(ours!.toSpliced(5, 1)).toEqual(theirs!.toSpliced(5, 1))
  expect(await callOnce(old, 'INFO', 'keyspace')).toMatch(/Keyspace\r\ndb2:keys=1,/)
  expect(await callOnce(kv.address.port, 'GET', '{0}a')).toMatch(/^-TRYAGAIN/)
})

test('blocked clients, subscribers, scripts and open transactions go through the cutover', async () => {
  const {old, kv, mover} = await following()
  const open = () => connectTo(kv.plain)
  const [popper, reader, listener, writer, queuer] = await Promise.all([open(), open(), open(), open(), open()])
  await listener.call('SUBSCRIBE', 'news')
  await callOnce(old, 'PUBLISH', 'news', 'early')
  expect(String(await listener.replies(1))).toContain('early')
  await pipeline(writer, [...lines('XADD s 1-0 a 1'), ['EVAL', 'return 1', 0]])
  await pipeline(queuer, lines('MULTI', 'INCR queued'))
  popper.write(encodeCommand(['BLPOP', 'jobs', 0]))
  reader.write(encodeCommand(['XREAD', 'BLOCK', 0, 'STREAMS', 's', '$']))
  await waitFor('both wait', async () => (await callOnce(old, 'INFO', 'clients')).includes('blocked_clients:2'))
  let [count, isOver] = [0, false]
  const counting = (async () => {
    while (!isOver)
      expect(await pipeline(writer, lines('INCR n', 'INCR n'))).toEqual([`:${++count}\r\n`, `:${++count}\r\n`])
  })()
  const direct = await connectTo(old)
  await direct.call('CLIENT', 'SETNAME', 'straggler')
  await expect(mover.cutover({confirm: no})).rejects.toThrow('127.0.0.1 straggler (1)')
  expect((await mover.cutover()).disconnected).toBeGreaterThan(0)
  isOver = true
  await counting
  await pipeline(writer, lines('RPUSH jobs j', 'XADD s 2-0 a 2'))
  expect(String(await popper.replies(1))).toContain('jobs')
  expect(String(await reader.replies(1))).toMatch(/^(?!.*1-0).*2-0/s)
  expect(await queuer.call('EXEC')).toBe('*1\r\n:1\r\n')
  expect(await writer.call('EVALSHA', 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db', 0)).toBe(':1\r\n')
  expect(await writer.call('GET', 'n')).toContain(`\r\n${count}\r\n`)
  await expect(mover.abort()).rejects.toThrow('The cutover is done')
  const events = await mover.with(({link}) => new HistoryReader(link).next())
  const phases = events.filter(({kind}) => kind === 'migration').map(({cause}) => cause)
  expect(phases).toEqual(['copying', 'following', 'holding', 'done'])
})

test('a subscriber on kv hears that a key has expired, though the old server sends a DEL', async () => {
  const {old, kv} = await following({'notify-keyspace-events': 'Egx'})
  const listener = await connectTo(kv.plain)
  await listener.call('PSUBSCRIBE', '__keyevent@0__:*')
  await pipeline(await connectTo(old), lines('SET deleted 1', 'DEL deleted', 'SET session 1 PX 1'))
  expect(String(await listener.replies(3))).toMatch(/:del\r.*deleted.*:expire\r.*:expired\r.*session/s)
})

test('a write whose connection to the old server breaks is not sent again, and its own connection closes', async () => {
  const {old, kv} = await following()
  const client = await connectTo(kv.plain)
  await client.call('BLPOP', 'none', 0.01)
  await callOnce(old, 'CLIENT', 'PAUSE', 60_000, 'WRITE')
  client.write(encodeCommand(['INCR', 'n']))
  await waitFor('it waits', async () => (await callOnce(old, 'INFO', 'clients')).includes('blocked_clients:1'))
  await callOnce(old, 'CLIENT', 'KILL', 'TYPE', 'normal')
  expect([await client.tryReply(), client.closed]).toEqual([undefined, true])
  await callOnce(old, 'CLIENT', 'UNPAUSE')
  expect(await callOnce(kv.plain, 'INCR', 'n')).toBe(':1\r\n')
})

test('after a cutover has died, status and cluster check say so, and another one finishes it', async () => {
  const {old, kv, mover} = await following()
  await dieInCutover(mover)
  const waiting = callOnce(kv.plain, 'INCR', 'n')
  expect(await mover.status()).toMatchObject({
    problems: [expect.stringContaining('may be fenced')],
    liftCommands: [`redis-cli -h 127.0.0.1 -p ${old} CONFIG SET min-replicas-to-write 0`],
  })
  const problems = await mover.with(async ({state, link}) => problemsOf(state, {address: link.address, nodeFlag: ''}))
  expect(problems[0]).toMatchObject({kind: 'migration', severity: 'outage', command: 'kv migrate cutover'})
  expect((await mover.cutover()).fenced).toMatchObject([{replicasToWrite: '0'}])
  expect(await waiting).toBe(':1\r\n')
})

test('abort lifts the fence of a dead cutover, and leaves the old server as it was', async () => {
  const {old, kv, mover, follower} = await following({'min-replicas-max-lag': '0'})
  const client = await connectTo(kv.plain)
  await client.call('INCR', 'n')
  await dieInCutover(mover)
  await mover.abort()
  expect((await follower.ended).phase).toMatch(/^abort/)
  expect(await callOnce(old, 'INCR', 'n')).toBe(':2\r\n')
  expect(await callOnce(old, 'CONFIG', 'GET', 'min-replicas-max-lag')).toContain('$1\r\n0\r\n')
  expect(await callOnce(kv.address.port, 'DBSIZE')).toBe(':0\r\n')
  await mover.follow(urlOf(old))
  expect(await client.call('INCR', 'n')).toBe(':3\r\n')
  await expect(mover.abort(no)).rejects.toThrow('still forwards the commands of 1 client')
})

test('the follower gives up a cutover that has outlasted its time', async () => {
  const {kv, mover} = await following()
  await dieInCutover(mover, -4_800)
  expect(await callOnce(kv.plain, 'INCR', 'n')).toBe(':1\r\n')
  expect(await mover.status()).toMatchObject({phase: 'following', problems: [], liftCommands: []})
})

test('a cutover that is interrupted behind its fence lifts it', async () => {
  const {old, mover} = await following()
  const interrupt = new AbortController()
  const cutting = mover.during(({source}) => {
    const info = source.info.bind(source)
    source.info = async (...args) => {
      if ((await source.setting(args[0], 'min-replicas-to-write')) !== '0') interrupt.abort()
      return info(...args)
    }
    return mover.cutover({source, signal: interrupt.signal})
  })
  await expect(cutting).rejects.toThrow('Interrupted. The cutover was given up, and the old server takes writes.')
  expect(await callOnce(old, 'INCR', 'n')).toBe(':1\r\n')
})

test('a source that forbids CONFIG is not fenced, unless the operator does without', async () => {
  const {old, kv, mover, follower} = await following()
  await callOnce(old, 'ACL', 'SETUSER', 'default', '-config')
  await expect(mover.cutover()).rejects.toMatchObject({hint: expect.stringContaining('--no-fence') as string})
  expect(await callOnce(kv.plain, 'INCR', 'n')).toBe(':1\r\n')
  await mover.cutover({fences: false})
  expect([(await follower.ended).phase, await callOnce(kv.plain, 'INCR', 'n')]).toEqual(['done', ':2\r\n'])
})
