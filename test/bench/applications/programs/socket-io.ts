/**
 * `socket-io.ts producer|worker [sharded]`: two Socket.IO servers. The producer broadcasts, and a client of the worker
 * notes what arrives. As in the adapter's manual, nothing handles errors, so one failed PUBLISH ends the process.
 */
import {once} from 'node:events'
import {createServer} from 'node:http'
import type {AddressInfo} from 'node:net'
import {createAdapter, createShardedAdapter} from '@socket.io/redis-adapter'
import {Redis} from 'ioredis'
import {createClient} from 'redis'
import {Server} from 'socket.io'
import {io} from 'socket.io-client'
import {note, produce, REDIS_URL} from '../../../e2e/applications/journal.ts'
import {connection} from './ioredis-options.ts'

const [role, kind] = process.argv.slice(2)
const nodeRedis = (): Promise<unknown> => createClient({url: REDIS_URL}).connect()
const adapter =
  kind === 'sharded'
    ? createShardedAdapter(await nodeRedis(), await nodeRedis())
    : createAdapter(new Redis(connection), new Redis(connection))
const http = createServer()
const server = new Server(http, {adapter})
await once(http.listen(0, '127.0.0.1'), 'listening')

if (role === 'worker') {
  io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`).on('news', (number) => note('done', number))
} else {
  await produce((number) => Promise.resolve(server.emit('news', number)))
  process.exit(0)
}
