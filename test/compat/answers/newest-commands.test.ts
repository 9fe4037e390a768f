/** What Redis 8.12.2 has answered to random requests with its newest commands for lists, sets and streams. */
import {readFileSync} from 'node:fs'
import {gunzipSync} from 'node:zlib'
import {expect, test} from 'vitest'
import {connectTo, liveNode} from '../../node/live-node.ts'
import {rawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'

interface Round {
  readonly protocol: number
  readonly steps: readonly (readonly [request: string, reply: string])[]
}

const FILE = new URL('./redis-8.12.json.gz', import.meta.url)
const ROUNDS = JSON.parse(gunzipSync(readFileSync(FILE)).toString()) as Round[]

test.each([
  ['the spread', 0],
  ['an ordinary', 1],
])('%s database gives the same replies, and wakes a client that waits to move', async (_, db) => {
  const node = await liveNode({standalonePort: 0, spread: 0})
  const [client, other] = [await rawConnection(node.standalone!.port), await rawConnection(node.standalone!.port)]
  const send = (line: string): Promise<string> => client.call(...line.split(' '))
  for (const one of [client, other]) await one.call('SELECT', db)
  for (const {protocol, steps} of ROUNDS) {
    for (const line of ['FLUSHDB', `HELLO ${protocol}`]) await send(line)
    for (const [request, reply] of steps) expect(await send(request), request).toBe(reply)
  }

  const admin = await connectTo(node)
  const whenBlocked = async (line: string, ...writes: string[]): Promise<string> => {
    const reply = other.call(...line.split(' '))
    await waitFor('it blocks', async () => (await admin.call('INFO', 'clients')).includes('blocked_clients:1'))
    for (const write of writes) await send(write)
    return (await reply).replaceAll(/[*$]\d+\r\n/g, '').replaceAll('\r\n', ' ')
  }
  expect(await whenBlocked('BLMOVEM a b LEFT RIGHT 0 EXACTLY 2 BULK', 'RPUSH a x', 'RPUSH a y z')).toBe('x y ')
  expect(await whenBlocked('BZMOVE c d MAX 0 COUNT 2', 'ZADD c 1 x 2 y 3 z')).toBe('z 3 y 2 ')
  expect(await send('BLMOVEM a b LEFT RIGHT 0.01 EXACTLY 2 BULK')).toBe('_\r\n')
  for (const one of [client, other]) one.close()
})
