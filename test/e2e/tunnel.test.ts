/**
 * A client of the standalone port of one node, whose database lies on another, moves, and loses its master.
 *
 * @module-tag release
 */
import {afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test} from 'vitest'
import {encodeCommand, rawConnection, withConnection, type Arg, type RawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {moveDatabase} from './support/moves.ts'
import {ProcessCluster, type NodeProcess} from './support/processes.ts'

const PATIENCE_MS = 30_000
const OK = '+OK\r\n'

let nodes: ProcessCluster
let entry: NodeProcess
let master: NodeProcess
let third: NodeProcess

beforeAll(async () => {
  nodes = await ProcessCluster.start(3, {standalonePort: 0})
  ;[entry, master, third] = nodes.nodes as [NodeProcess, NodeProcess, NodeProcess]
})
afterAll(() => nodes.stop())
beforeEach(async () => {
  await Promise.all(nodes.nodes.filter(({isRunning}) => !isRunning).map((node) => node.start(nodes.ports)))
  await nodes.settled(2)
  await moveDatabase(nodes, 0, master)
  await withConnection(entry.standalonePort, (client) => client.call('FLUSHDB'))
}, 120_000)

async function connect(node = entry): Promise<RawConnection> {
  const client = await rawConnection(node.standalonePort)
  onTestFinished(() => client.close())
  return client
}

const send = (client: RawConnection, ...lines: string[]): void =>
  client.write(Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))))
const read = async (client: RawConnection, count: number): Promise<string[]> =>
  (await client.replies(count, PATIENCE_MS)).map(String)
const pipeline = (client: RawConnection, ...lines: string[]): Promise<string[]> => (
  send(client, ...lines),
  read(client, lines.length)
)
const bulk = (text: Arg): string => `$${String(text).length}\r\n${String(text)}\r\n`
const ask = (node: NodeProcess, ...args: Arg[]): Promise<string> =>
  withConnection(node.port, (admin) => admin.call(...args))
const untilBlocked = (node: NodeProcess, count: number): Promise<unknown> =>
  waitFor(`${count} wait`, async () => (await ask(node, 'INFO', 'clients')).includes(`blocked_clients:${count}\r`))

describe('through another node', () => {
  test('replies keep their order, wherever each is made', async () => {
    const lines = ['MSET a 1 b 2', 'PING', 'GET a', 'SELECT 1', 'GET a', 'SELECT 0', 'INCR b', 'NOPE', 'GET']
    expect(await pipeline(await connect(), ...lines)).toEqual([
      ...[OK, '+PONG\r\n', bulk(1), OK, '$-1\r\n', OK, ':3\r\n'],
      expect.stringContaining('unknown command'),
      expect.stringContaining('wrong number'),
    ])
    expect(await ask(master, 'GET', '{0}b')).toBe(bulk(3))
  })

  test('a client that says no more, or nonsense, is answered first', async () => {
    const [done, wrong] = [await connect(), await connect()]
    done.write('SET a 1\r\nPING\r\nGET a\r\n')
    done.end()
    expect(String(await done.untilClosed())).toBe(`${OK}+PONG\r\n${bulk(1)}`)
    wrong.write('GET a\r\n*x\r\n')
    expect(String(await wrong.untilClosed())).toBe(`${bulk(1)}-ERR Protocol error: invalid multibulk length\r\n`)
  })

  test('CLIENT REPLY holds', async () => {
    const client = await connect()
    send(
      client,
      'CLIENT REPLY SKIP',
      'INCR n',
      'INCR n',
      'CLIENT REPLY OFF',
      'INCR n',
      'INCR n',
      'CLIENT REPLY ON',
      'INCR n',
    )
    expect(await read(client, 3)).toEqual([':2\r\n', OK, ':5\r\n'])
  })

  test('values and pipelines may be larger than every window', async () => {
    const client = await connect()
    const value = 'abcdefg'.repeat(500_000)
    const lines = [`SET v ${value}`, ...Array<string>(8).fill('GET v'), ...Array<string>(20_000).fill('INCR n')]
    const replies = await pipeline(client, ...lines)
    expect(replies.slice(1, 9).every((reply) => reply === bulk(value))).toBe(true)
    expect(replies.slice(9).every((reply, i) => reply === `:${i + 1}\r\n`)).toBe(true)
  })

  test('WATCH sees a change, UNWATCH ends it, and what a transaction selects stays selected', async () => {
    const [client, other] = [await connect(), await connect(third)]
    const transaction = async (): Promise<string> => (await pipeline(client, 'MULTI', 'INCR b', 'SELECT 2', 'EXEC'))[3]!
    await client.call('WATCH', 'a')
    await other.call('SET', 'a', 1)
    expect(await transaction()).toBe('*-1\r\n')
    await pipeline(client, 'WATCH a', 'UNWATCH', 'WATCH b')
    await other.call('SET', 'a', 2)
    expect(await transaction()).toBe(`*2\r\n:1\r\n${OK}`)
    expect(await client.call('GET', 'b')).toBe('$-1\r\n')
  })

  test('a blocked client can be unblocked, and pops nothing after it has closed', async () => {
    const [client, other] = [await connect(), await connect()]
    const id = (await client.call('CLIENT', 'ID')).slice(1, -2)
    send(client, 'BLPOP q 0', 'RPUSH q x', 'BLPOP q 0', 'BLPOP q 0')
    await untilBlocked(master, 1)
    expect(await other.call('CLIENT', 'UNBLOCK', id)).toBe(':1\r\n')
    expect(await read(client, 3)).toEqual(['*-1\r\n', ':1\r\n', `*2\r\n${bulk('q')}${bulk('x')}`])
    await untilBlocked(master, 1)
    client.close()
    await untilBlocked(master, 0)
    expect(await pipeline(other, 'RPUSH q y', 'LLEN q')).toEqual([':1\r\n', ':1\r\n'])
  })

  test('tracking and MONITOR hear of changes', async () => {
    const [reader, broadcast, monitor, writer] = [
      await connect(),
      await connect(),
      await connect(),
      await connect(third),
    ]
    await monitor.call('MONITOR')
    await pipeline(broadcast, 'HELLO 3', 'CLIENT TRACKING ON BCAST PREFIX user:')
    await pipeline(reader, 'HELLO 3', 'CLIENT TRACKING ON', 'GET user:1')
    await writer.call('MSET', 'other', 1, 'user:1', 1)
    for (const client of [reader, broadcast]) {
      expect(await read(client, 1)).toEqual([`>2\r\n${bulk('invalidate')}*1\r\n${bulk('user:1')}`])
    }
    await waitFor('the line', async () => String(await monitor.reply()).includes('"MSET" "other"'))
  })
})

test('a node without buckets takes commands, and hears what is published elsewhere', async () => {
  const voter = await nodes.add({isVoterOnly: true, standalonePort: 0})
  onTestFinished(async () => void (await nodes.nodes.pop()!.stop()))
  const [subscriber, publisher] = [await connect(voter), await connect()]
  expect((await pipeline(subscriber, 'INCR n', 'SUBSCRIBE news'))[0]).toBe(':1\r\n')
  await waitFor('it is counted', async () => (await publisher.call('PUBLISH', 'news', 'x')) === ':1\r\n')
  expect((await read(subscriber, 1))[0]).toContain('message')
})

describe('a move', () => {
  test('costs a pipeline no error, and does each write once', {tags: ['ci']}, async () => {
    const client = await connect()
    let isMoving = true
    const moves = (async () => {
      for (const to of [third, entry, master, entry, third, master]) await moveDatabase(nodes, 0, to)
    })().finally(() => (isMoving = false))
    for (let n = 0; isMoving; n += 51) {
      const replies = await pipeline(client, ...Array<string>(50).fill('INCR n'), 'MULTI', 'INCR n', 'EXEC')
      const counted = Array.from({length: 50}, (_, i) => `:${n + i + 1}\r\n`)
      expect(replies).toEqual([...counted, OK, '+QUEUED\r\n', `*1\r\n:${n + 51}\r\n`])
    }
    await moves
  })

  test('leaves an open transaction whole and those who wait waiting; a watch counts as changed', async () => {
    const [open, watching, far, near] = [await connect(), await connect(), await connect(), await connect(master)]
    await pipeline(open, 'MULTI', 'RPUSH q x x')
    await pipeline(watching, 'WATCH a', 'MULTI', 'SET a 1')
    for (const client of [far, near]) send(client, 'BLMOVE q done LEFT LEFT 0', 'PING')
    await untilBlocked(master, 2)
    for (const to of [entry, third]) await moveDatabase(nodes, 0, to)
    await untilBlocked(third, 2)
    expect(await watching.call('EXEC')).toBe('*-1\r\n')
    expect(await open.call('EXEC')).toBe('*1\r\n:2\r\n')
    for (const client of [far, near]) expect(await read(client, 2)).toEqual([bulk('x'), '+PONG\r\n'])
  })
})

describe('when the master dies', () => {
  test('requests under way run once, and blocked clients go on waiting', {tags: ['ci']}, async () => {
    const [client, popper, reader, cache] = [await connect(), await connect(), await connect(), await connect()]
    await pipeline(cache, 'HELLO 3', 'CLIENT TRACKING ON', 'SET a 1', 'GET a')
    send(popper, 'BLMOVE q done LEFT LEFT 0')
    send(reader, 'XREAD BLOCK 0 STREAMS s $')
    await untilBlocked(master, 2)
    master.signal('SIGSTOP')
    const replies = await pipeline(
      client,
      'GET a',
      'GET n',
      'INCR n',
      'GET n',
      'PING',
      'INCR n',
      'RPUSH q x',
      'XADD s 1-1 f v',
    )
    await master.kill()
    expect(replies).toEqual([bulk(1), '$-1\r\n', ':1\r\n', bulk(1), '+PONG\r\n', ':2\r\n', ':1\r\n', bulk('1-1')])
    expect(await read(popper, 1)).toEqual([bulk('x')])
    expect((await read(reader, 1))[0]).toContain('1-1')
    expect(await read(cache, 1)).toEqual([`>2\r\n${bulk('invalidate')}_\r\n`])
  })

  test('a client that leaves meanwhile takes nothing from the next master', async () => {
    const [leaver, other] = [await connect(), await connect()]
    master.signal('SIGSTOP')
    send(leaver, 'BLPOP q 0')
    await waitFor('it waits', async () => (await other.call('CLIENT', 'LIST')).includes('flags=b'))
    leaver.end()
    expect(String(await leaver.untilClosed(PATIENCE_MS).finally(() => master.kill()))).toBe('')
    expect(await pipeline(other, 'RPUSH q x', 'LLEN q')).toEqual([':1\r\n', ':1\r\n'])
  })

  test('an element that was popped, and whose reply died with it, is given once, and its worker is spared errors', async () => {
    const client = await connect()
    await client.call('RPUSH', 'q', ...Array.from({length: 5_000}, (_, i) => i))
    const got: string[] = []
    const workers = Array.from({length: 100}, async () => {
      const worker = await connect()
      for (;;) {
        const [reply] = await pipeline(worker, 'BLPOP q 0.1')
        if (reply === '*-1\r\n') return
        if (got.push(reply!) === 2_000) void master.kill()
        await pipeline(worker, 'INCR begun', 'MULTI', 'INCR done', 'EXEC')
      }
    })
    await Promise.all(workers)
    expect(got.filter((reply) => reply.startsWith('-'))).toEqual([])
    expect([got.length, new Set(got).size]).toEqual([5_000, 5_000])
    expect(await client.call('MGET', 'begun', 'done')).toBe(`*2\r\n${bulk(5_000).repeat(2)}`)
  })

  test('and a majority with it, the node says CLUSTERDOWN and keeps the connection', async () => {
    const client = await connect()
    await Promise.all([master.kill(), third.kill()])
    const down = '-CLUSTERDOWN The cluster is down\r\n'
    expect(await pipeline(client, 'GET a', 'PING')).toEqual([down, '+PONG\r\n'])
  })
})

test('a master without a majority cuts who waits for it, then says CLUSTERDOWN, and serves again with one', async () => {
  const [early, late] = [await connect(master), await connect(master)]
  await early.call('SET', 'a', 1)
  for (const node of [entry, third]) node.signal('SIGSTOP')
  try {
    send(early, 'SET b 1')
    expect(String(await early.untilClosed(PATIENCE_MS))).toBe('')
    expect(await pipeline(late, 'SET a 2', 'GET a')).toEqual(Array(2).fill('-CLUSTERDOWN The cluster is down\r\n'))
  } finally {
    for (const node of [entry, third]) node.signal('SIGCONT')
  }
  await nodes.settled(2)
  expect(await pipeline(late, 'GET a')).toEqual([bulk(1)])
})
