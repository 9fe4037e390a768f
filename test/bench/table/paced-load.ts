/**
 * Sends requests at a fixed rate, at random moments as independent clients do. It polls the clock, because timers would
 * send them in bursts.
 */
import {once} from 'node:events'
import {connect, type Socket} from 'node:net'
import {setImmediate as nextTurn} from 'node:timers/promises'
import {Prng} from '../../../src/base/prng.ts'
import {ReplyCounter} from '../../../src/client/protocol/reply-counter.ts'

const CLIENTS = 50

export interface PacedLoad {
  readonly perSecond: number
  readonly count: number
  /** The bytes of one call, and the replies that it gets. */
  readonly make: (random: Prng) => Buffer
  readonly replies: number
}

/** Resolves when all calls are answered. Errors: an error reply. */
export async function pacedLoad(port: number, {perSecond, count, make, replies}: PacedLoad): Promise<void> {
  const sockets = Array.from({length: CLIENTS}, () => connect({port, host: '127.0.0.1', noDelay: true}))
  await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  const idle: Socket[] = [...sockets]
  const counters = sockets.map((socket) => {
    const counter = new ReplyCounter()
    let answered = 0
    socket.on('data', (chunk: Buffer) => (answered += counter.count(chunk)) % replies === 0 && idle.push(socket))
    return counter
  })
  const random = new Prng(1)
  for (let [sent, dueMs] = [0, performance.now()]; sent < count || idle.length < CLIENTS; await nextTurn()) {
    if (sent === count || idle.length === 0 || performance.now() < dueMs) continue
    idle.shift()!.write(make(random))
    sent++
    dueMs -= (1000 / perSecond) * Math.log(1 - random.below(1_000) / 1_000)
  }
  for (const socket of sockets) socket.destroy()
  const error = counters.find(({firstError}) => firstError !== undefined)?.firstError
  if (error !== undefined) throw new Error(`The server refused a request: ${error}`)
}
