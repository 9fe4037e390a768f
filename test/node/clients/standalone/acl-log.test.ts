/**
 * ACL LOG on the standalone port lists the denials of all nodes, as one server would.
 *
 * @module-tag ci
 */
import {afterAll, beforeAll, beforeEach, expect, test} from 'vitest'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {plainReply, type PlainReply} from '../../../support/plain-reply.ts'
import {waitFor} from '../../../support/wait.ts'
import {callOnce} from '../../../support/raw-connection.ts'

const cluster = new DatabaseNodes()
const standalonePorts = (): number[] => cluster.nodes.map(({standalone}) => standalone!.port)

beforeAll(() => cluster.start(3), 120_000)
afterAll(() => cluster.stop())
beforeEach(async () => {
  for (const {address} of cluster.nodes) await callOnce(address.port, 'ACL', 'LOG', 'RESET')
})

/** One field of each entry that ACL LOG lists on this port. */
async function logged(port: number, field: string, ...args: string[]): Promise<PlainReply[]> {
  const entries = plainReply(await callOnce(port, 'ACL', 'LOG', ...args)) as PlainReply[][]
  return entries.map((entry) => entry[entry.indexOf(field) + 1]!)
}

/** Lets each node in turn deny the login of one user, each at a later time than the last. */
async function denyLogins(...users: string[]): Promise<void> {
  for (const [i, user] of users.entries()) {
    expect(await callOnce(standalonePorts()[i % 3]!, 'AUTH', user, 'wrong')).toMatch(/^-WRONGPASS/)
    const deniedAt = Date.now()
    await waitFor('the clock has moved on', () => Date.now() > deniedAt + 1)
  }
}

test('every node lists the same entries, the newest first, with consecutive ids', async () => {
  await denyLogins('a', 'b', 'c', 'd')
  const newestId = Number((await logged(standalonePorts()[0]!, 'entry-id'))[0])
  for (const port of standalonePorts()) {
    expect(await logged(port, 'username')).toEqual(['d', 'c', 'b', 'a'])
    expect((await logged(port, 'entry-id')).map((id) => newestId - Number(id))).toEqual([0, 1, 2, 3])
    expect(await logged(port, 'username', '2')).toEqual(['d', 'c'])
    expect(await logged(port, 'username', '0')).toEqual([])
  }
})

test('a denial that repeats moves to the front, and keeps its id', async () => {
  const port = standalonePorts()[1]!
  await denyLogins('a', 'b', 'c')
  const [c, b, a] = await logged(port, 'entry-id')
  await denyLogins('a')
  expect(await logged(port, 'entry-id')).toEqual([a, c, b])
  expect(await logged(port, 'count', '1')).toEqual(['2'])
})

test('RESET empties the log of every node', async () => {
  await denyLogins('a', 'b', 'c')
  expect(await callOnce(standalonePorts()[0]!, 'ACL', 'LOG', 'RESET')).toBe('+OK\r\n')
  for (const {address} of cluster.nodes) expect(await logged(address.port, 'username')).toEqual([])
})

test('the cluster port lists only the denials of its node', async () => {
  await denyLogins('a', 'b', 'c')
  expect(await logged(cluster.nodes[1]!.address.port, 'username')).toEqual(['b'])
})
