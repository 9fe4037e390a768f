/**
 * KVBATCH on both client ports, with users and real sockets. test/verify/sim/scenarios/outside.scenario.ts has the
 * cases in which nodes are lost.
 */
import {afterAll, beforeAll, describe, expect, onTestFinished, test, vi} from 'vitest'
import {ReceiptTable} from '../../../../src/core/storage/receipts/receipt-table.ts'
import {BatchHeader} from '../../../../src/protocol/batch-header.ts'
import {ERR_OUTCOME_UNKNOWN, parseHello, runRequest} from '../../../../src/protocol/kvbatch.ts'
import {RetrySessions} from '../../../../src/protocol/retry-sessions.ts'
import {REPLY_LENGTH_BYTES} from '../../../../src/record/receipt.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {encodeCommand, callOnce, type RawConnection} from '../../../support/raw-connection.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo} from '../../live-node.ts'
import type {RunningNode} from '../../../../src/node/options.ts'

const UNKNOWN = `-${ERR_OUTCOME_UNKNOWN}`
const sessions = new RetrySessions('0123456789abcdef', 'outside')
const cluster = new DatabaseNodes()
let master: RunningNode
let entry: RunningNode

beforeAll(async () => {
  await cluster.start(2)
  entry = await cluster.otherThanMasterOf(0)
  master = await cluster.masterOf(0)
  for (const user of ['ada', 'bob']) await say(`ACL SETUSER ${user} on >secret ~${user}:* +incr +get`)
}, 120_000)
afterAll(() => cluster.stop())

function say(line: string): Promise<string> {
  return callOnce(entry.standalone!.port, ...line.split(' '))
}

type Fields = Partial<Omit<BatchHeader, 'read' | 'write'>>

/** Sends one attempt over a new connection. A hand-back is returned as its reason. */
async function attempt(port: number, lines: readonly string[], fields: Fields, user?: string): Promise<string[]> {
  const connection = await connectTo(port)
  if (user !== undefined) await connection.call('AUTH', user, 'secret')
  const {stamp} = parseHello((await connection.call('KVBATCH', 'HELLO')).slice(1, -2))
  const requests = lines.map((line) => encodeCommand(line.split(' ')))
  const queued = lines[0] === 'MULTI' ? requests.splice(0, lines.length - 1) : []
  const end = requests.length
  const header = Object.assign(new BatchHeader(), {batch: 1, attempt: 1, stamp, end, writeEnd: end, ...fields})
  connection.write(Buffer.concat([...queued, runRequest(header), ...requests]))
  return (await read(connection, lines.length)).map((reply) => /^-KVAGAIN \w+ (\w+)/.exec(reply)?.[1] ?? reply)
}

async function read(connection: RawConnection, count: number): Promise<string[]> {
  return (await connection.replies(count)).map((reply) => reply.toString().trim().replaceAll('\r\n', ' '))
}

describe.each([
  ['the standalone port of the master', () => master.standalone!.port, ''],
  ['the standalone port of another node', () => entry.standalone!.port, ''],
  ['the cluster port', () => master.address.port, '{0}'],
])('on %s', (_, port, tag) => {
  const fresh = async (): Promise<string> => {
    await say('FLUSHDB')
    return sessions.borrow().id
  }

  test('a second attempt gets the replies of the first, and a late first one is handed back', async () => {
    const session = await fresh()
    const lines = [`INCR ${tag}n`, `GET ${tag}n`, `INCR ${tag}n`]
    for (const number of [1, 2])
      expect(await attempt(port(), lines, {session, attempt: number})).toEqual([':1', '$1 1', ':2'])
    expect(await attempt(port(), lines, {session})).toEqual(['back', 'back', 'back'])
    expect(await say('GET n')).toBe('$1\r\n2\r\n')
  })

  test('a transaction runs once', async () => {
    const session = await fresh()
    for (const fields of [{attempt: 1}, {attempt: 2, isWatchLost: true}])
      expect((await attempt(port(), ['MULTI', `INCR ${tag}n`, 'EXEC'], {session, ...fields})).at(-1)).toBe('*1 :1')
    const next = {session, batch: 2, attempt: 2, isWatchLost: true}
    expect((await attempt(port(), ['MULTI', `INCR ${tag}n`, 'EXEC'], next)).at(-1)).toBe('*-1')
  })

  test('a stamp from before the master, or from the future, runs nothing', async () => {
    const session = await fresh()
    expect(await attempt(port(), [`INCR ${tag}n`], {session, stamp: 0})).toEqual(['stale'])
    expect(await attempt(port(), [`INCR ${tag}n`], {session, stamp: 2 ** 40})).toEqual(['back'])
    expect(await say('DBSIZE')).toBe(':0\r\n')
  })

  test('when the table of sessions is full, the sender is told to do without batches', async () => {
    const session = await fresh()
    using _ = vi.spyOn(ReceiptTable.prototype, 'open').mockReturnValueOnce(null)
    expect(await attempt(port(), [`INCR ${tag}n`, `INCR ${tag}n`], {session})).toEqual(['off', 'off'])
    expect(await say('DBSIZE')).toBe(':0\r\n')
  })
})

describe.each([
  ['the master', () => master.standalone!.port],
  ['another node', () => entry.standalone!.port],
])('users on %s', (_, port) => {
  test("one who knows another's session gets nothing from its receipt", async () => {
    const session = sessions.borrow().id
    await say('MSET ada:n 40 bob:n 0')
    expect(await attempt(port(), ['INCR ada:n'], {session}, 'ada')).toEqual([':41'])
    expect(await attempt(port(), ['INCR bob:n'], {session, attempt: 2}, 'bob')).toEqual([':1'])
    expect(await attempt(port(), ['INCR ada:n'], {session, attempt: 2}, 'ada')).toEqual([':41'])
  })

  test('permissions hold within a batch', async () => {
    const [reply] = await attempt(port(), ['INCR bob:n'], {session: sessions.borrow().id}, 'ada')
    expect(reply).toMatch(/^-NOPERM/)
  })

  test('one who has lost the permission since the first attempt is not told that nothing ran', async () => {
    const session = sessions.borrow().id
    await say('SET ada:n 0')
    await attempt(port(), ['INCR ada:n'], {session}, 'ada')
    await say('ACL SETUSER ada -incr')
    onTestFinished(async () => void (await say('ACL SETUSER ada +incr')))
    const wanted = port() === master.standalone!.port ? ':1' : UNKNOWN
    expect(await attempt(port(), ['INCR ada:n'], {session, attempt: 2}, 'ada')).toEqual([wanted])
  })
})

describe.each([
  ['the master', () => master.standalone!.port],
  ['another node', () => entry.standalone!.port],
])('CLIENT UNBLOCK on %s', (_, port) => {
  /** A sender whose blocked request has just been handed back, because its database was swapped. */
  async function handedBack(): Promise<{id: string; send: (line: string) => Promise<string[]>}> {
    const connection = await connectTo(port())
    const id = (await connection.call('CLIENT', 'ID')).slice(1, -2)
    const {stamp} = parseHello((await connection.call('KVBATCH', 'HELLO')).slice(1, -2))
    const header = Object.assign(new BatchHeader(), {session: sessions.borrow().id, attempt: 1, stamp, end: 1})
    const send = (line: string): Promise<string[]> => {
      header.batch++
      connection.write(Buffer.concat([runRequest(header), encodeCommand(line.split(' '))]))
      return read(connection, 1)
    }
    const reply = send('BLPOP jobs 0')
    await waitFor('the request blocks', async () =>
      (await callOnce(master.address.port, 'INFO')).includes('blocked_clients:1'),
    )
    await say('SWAPDB 0 1')
    expect((await reply)[0]).toMatch(/^-KVAGAIN/)
    await say('SWAPDB 0 1')
    return {id, send}
  }

  test('ends a request that is between two attempts, and no later one', async () => {
    const {id, send} = await handedBack()
    expect(await say(`CLIENT UNBLOCK ${id} ERROR`)).toBe(':1\r\n')
    expect(await send('BLPOP jobs 0')).toEqual(['-UNBLOCKED client unblocked via CLIENT UNBLOCK'])
    expect(await say(`CLIENT UNBLOCK ${id} ERROR`)).toBe(':0\r\n')
    expect(await send('BLPOP jobs 0.01')).toEqual(['*-1'])
  })

  test('loses no element that arrives between two attempts', async () => {
    const {id, send} = await handedBack()
    await say('RPUSH jobs one')
    await say(`CLIENT UNBLOCK ${id} ERROR`)
    const [reply] = await send('BLPOP jobs 0')
    const isServed = reply === '*2 $4 jobs $3 one'
    expect(await say('LPOP jobs')).toBe(isServed ? '$-1\r\n' : '$3\r\none\r\n')
    expect(await send('BLPOP jobs 0.01')).toEqual(['*-1'])
  })
})

test('INFO counts the sessions and the bytes of their replies', async () => {
  const counts = async (): Promise<number[]> =>
    /kv_retry_sessions:(\d+)\r\nkv_receipt_reply_bytes:(\d+)/
      .exec(await callOnce(master.address.port, 'INFO', 'stats'))!
      .slice(1)
      .map(Number)
  const [sessionCount, bytes] = await counts()
  await attempt(master.standalone!.port, ['SET a 1'], {session: sessions.borrow().id})
  expect(await counts()).toEqual([sessionCount! + 1, bytes! + REPLY_LENGTH_BYTES + '+OK\r\n'.length])
})

test('the cluster port redirects a batch, and ends it at a key of another bucket', async () => {
  const session = sessions.borrow().id
  const moved = await attempt(entry.address.port, ['INCR {0}m', 'INCR {0}m'], {session})
  expect(moved).toEqual([expect.stringMatching(`^-MOVED \\d+ 127.0.0.1:${master.address.port}$`), 'back'])
  expect(await attempt(master.address.port, ['INCR {0}m', 'INCR other'], {session})).toEqual([':1', 'back'])
})

test.each([
  ['without HELLO', false, sessions.borrow().id],
  ["with a node's session", true, 'session-1234'],
])('a header %s closes the connection, and nothing behind it runs', async (_, saysHello, session) => {
  const connection = await connectTo(master.standalone!.port)
  if (saysHello) await connection.call('KVBATCH', 'HELLO')
  const header = Object.assign(new BatchHeader(), {session, batch: 1, attempt: 1, end: 1, writeEnd: 1})
  connection.write(Buffer.concat([runRequest(header), encodeCommand(['SET', 'never', 1])]))
  expect((await read(connection, 1))[0]).toMatch(/^-ERR .*KVBATCH RUN/)
  await waitFor('it is closed', () => connection.closed)
  expect(await say('EXISTS never')).toBe(':0\r\n')
})

test('NODES names the master of each database, to users who may ask', async () => {
  const connection = await connectTo(entry.standalone!.port)
  const nodes = (await connection.call('KVBATCH', 'NODES')).replaceAll('\r\n', ' ')
  expect(nodes).toMatch(new RegExp(`${master.nodeId} \\$9 127.0.0.1 :${master.standalone!.port} \\$2 up \\*\\d+ :0 `))
  expect(nodes).toContain(entry.nodeId)
  await connection.call('AUTH', 'ada', 'secret')
  expect(await connection.call('KVBATCH', 'NODES')).toMatch(/^-NOPERM/)
})

test('`on-unknown-outcome close` closes the connection in place of the error, behind the earlier replies', async () => {
  // A script stands in for a master that has discarded the reply.
  const script = ['EVAL', `return redis.error_reply('${ERR_OUTCOME_UNKNOWN}')`, 1, 'n']
  const pipeline = [['SET', 'text', `${UNKNOWN}\r\n`], ['GET', 'text'], script, ['PING'], ['SET', 'late', 1]]
  const send = async (): Promise<RawConnection> => {
    const connection = await connectTo(entry.standalone!.port)
    connection.write(Buffer.concat(pipeline.map(encodeCommand)))
    return connection
  }
  const before = ['+OK', expect.stringContaining(UNKNOWN)]
  expect(await read(await send(), 5)).toEqual([...before, UNKNOWN, '+PONG', '+OK'])
  await say('DEL late')
  await say('CONFIG SET on-unknown-outcome close')
  expect(await say('KVBATCH HELLO')).toMatch(/^\+on \d+ close\r\n$/)
  const connection = await send()
  expect(await read(connection, 2)).toEqual(before)
  expect(await connection.tryReply()).toBeUndefined()
  expect([connection.closed, await say('EXISTS late')]).toEqual([true, ':0\r\n'])
})
