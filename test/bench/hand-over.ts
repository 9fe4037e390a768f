/**
 * The time from a push until a blocked client has the element, with 1,000 clients in BLPOP on one key. One element is
 * in flight at a time, and the client that got it blocks again.
 */
import {once} from 'node:events'
import {connect, type Socket} from 'node:net'
import {encodeCommand, withConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {median} from './processes.ts'
import {withRedisAndKv} from './server.ts'
import type {PartOptions} from './options.ts'

const CLIENTS = 1000
const ELEMENTS = 20_000
const POP = encodeCommand(['BLPOP', 'jobs', 0])
const PUSH = encodeCommand(['RPUSH', 'jobs', 'job'])

async function open(port: number): Promise<Socket> {
  const socket = connect({port, host: '127.0.0.1', noDelay: true})
  await once(socket, 'connect')
  return socket
}

async function untilBlocked(port: number, count: number): Promise<void> {
  const info = (): Promise<string> => withConnection(port, (client) => client.call('INFO', 'clients'))
  await waitFor(`${count} clients are blocked`, async () => (await info()).includes(`\nblocked_clients:${count}\r`))
}

/** The times of one round in us, in order. */
async function sample(port: number): Promise<Float64Array> {
  const producer = (await open(port)).resume()
  const sockets = [producer]
  let taken = Promise.withResolvers<Socket>()
  for (let i = 0; i < CLIENTS; i++) {
    const socket = await open(port)
    socket.on('data', () => taken.resolve(socket)).write(POP)
    sockets.push(socket)
  }
  await untilBlocked(port, CLIENTS)
  const times = new Float64Array(ELEMENTS)
  for (let i = 0; i < ELEMENTS; i++) {
    taken = Promise.withResolvers()
    const began = performance.now()
    producer.write(PUSH)
    const taker = await taken.promise
    times[i] = (performance.now() - began) * 1000
    taker.write(POP)
  }
  for (const socket of sockets) socket.destroy()
  await untilBlocked(port, 0)
  return times.sort()
}

export function runHandOver({rounds = 5}: PartOptions): Promise<void> {
  return withRedisAndKv(async (servers) => {
    const samples = servers.map((): Float64Array[] => [])
    for (let round = 0; round <= rounds; round++) {
      for (const [i, {port}] of servers.entries()) samples[i]!.push(await sample(port))
    }
    for (const percent of [50, 99]) {
      const [redis, kv] = samples.map((of) => median(of.slice(1).map((times) => times[(ELEMENTS * percent) / 100]!)))
      const figures = `redis ${redis!.toFixed(0)} us, kv ${kv!.toFixed(0)} us, ratio ${(kv! / redis!).toFixed(2)}`
      console.log(`BLPOP hand-over, ${CLIENTS} clients, p${percent}: ${figures}`)
    }
  })
}
