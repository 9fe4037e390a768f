/** Clients that wait for elements of a list, over sockets: a client that is gone is given nothing. */
import {expect, test} from 'vitest'
import {encodeCommand} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode} from '../live-node.ts'
import type {RawConnection} from '../../support/raw-connection.ts'

async function untilBlocked(watcher: RawConnection, count: number): Promise<void> {
  await waitFor(`${count} clients wait`, async () =>
    (await watcher.call('INFO', 'clients')).includes(`blocked_clients:${count}\r\n`),
  )
}

test('waiting clients: one that leaves, in whichever way, takes no element with it', async () => {
  const node = await liveNode()
  const [watcher, reset, closed, ended, last] = await Promise.all(Array.from({length: 5}, () => connectTo(node)))
  for (const client of [reset!, closed!, ended!]) client.write(encodeCommand(['BLPOP', 'q', 0]))
  await untilBlocked(watcher!, 3)
  reset!.socket.resetAndDestroy()
  closed!.socket.destroy()
  ended!.socket.end()
  await untilBlocked(watcher!, 0)
  last!.write(encodeCommand(['BLPOP', 'q', 0]))
  await untilBlocked(watcher!, 1)
  expect(await watcher!.call('RPUSH', 'q', 'a', 'b')).toBe(':2\r\n')
  expect((await last!.replies(1)).join('')).toBe('*2\r\n$1\r\nq\r\n$1\r\na\r\n')
  expect(await watcher!.call('LRANGE', 'q', 0, -1)).toBe('*1\r\n$1\r\nb\r\n')
})

test('waiting clients: what they sent behind it is answered behind it', async () => {
  const node = await liveNode()
  const [watcher, client] = await Promise.all([connectTo(node), connectTo(node)])
  client.write(Buffer.concat([encodeCommand(['BRPOP', 'q', 0]), encodeCommand(['PING', 'one'])]))
  await untilBlocked(watcher, 1)
  client.write(encodeCommand(['PING', 'two']))
  // Its own push comes first, though another client pops at once.
  watcher.write(Buffer.concat([encodeCommand(['RPUSH', 'q', 'a']), encodeCommand(['LPOP', 'q'])]))
  expect((await watcher.replies(2)).join('')).toBe(':1\r\n$-1\r\n')
  expect((await client.replies(3)).join('')).toBe('*2\r\n$1\r\nq\r\n$1\r\na\r\n$3\r\none\r\n$3\r\ntwo\r\n')
})

test('waiting clients: CLIENT UNBLOCK ends a wait, as a timeout or as an error', async () => {
  const node = await liveNode()
  const [watcher, client] = await Promise.all([connectTo(node), connectTo(node)])
  const id = (await client.call('CLIENT', 'ID')).slice(1).trim()
  client.write(Buffer.concat([encodeCommand(['BLPOP', 'q', 0]), encodeCommand(['BLPOP', 'q', 0])]))
  await untilBlocked(watcher, 1)
  expect(await watcher.call('CLIENT', 'UNBLOCK', id)).toBe(':1\r\n')
  await untilBlocked(watcher, 1)
  expect(await watcher.call('CLIENT', 'UNBLOCK', id, 'ERROR')).toBe(':1\r\n')
  expect((await client.replies(2)).join('')).toBe('*-1\r\n-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n')
  expect(await watcher.call('CLIENT', 'UNBLOCK', id)).toBe(':0\r\n')
})
