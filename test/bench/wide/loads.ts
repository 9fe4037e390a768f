/** The ways in which a workload's clients send their requests. */
import {Redis} from 'ioredis'
import {connect} from '../../../src/client/index.ts'
import {HOST} from '../../support/cluster.ts'
import {encodeCommand} from '../../support/raw-connection.ts'
import {Client} from './client.ts'
import type {Step, Workload} from './side.ts'
import type {Words} from './template.ts'

type Load = Workload['steps']

interface Cache {
  get(key: string): Promise<unknown>
  set(key: string, value: string): Promise<unknown>
}

const VALUE = 'x'.repeat(64)

const joined = (...commands: Words[]): Buffer => Buffer.concat(commands.map(encodeCommand))
const repeated = (count: number, words: Words): Buffer => joined(...Array<Words>(count).fill(words))

function each(stepOf: (client: Client, i: number, workload: Workload) => Step): Load {
  return async (side, workload) =>
    (await side.open(workload.clients, workload.database)).map((client, i) => stepOf(client, i, workload))
}

/** An operation is these commands, sent at once. */
export function sending(...commands: Words[]): Load {
  return async (side, {clients, database, depth}) => {
    const wait = side.options.waits && commands[0]![0] !== 'GET' ? encodeCommand(['WAIT', 1, 0]) : null
    const replies = depth * commands.length
    return (await side.open(clients, database)).map((client) => {
      const next = side.template(commands, depth)
      return () => (wait ? client.send(Buffer.concat([next(), wait]), replies + 1) : client.send(next(), replies))
    })
  }
}

/** An operation is one page. `before` is the words before the cursor. */
export function scanning(...before: Words): Load {
  return each((client) => {
    let cursor = '0'
    return async () => {
      cursor = (await client.ask(encodeCommand([...before, cursor, 'COUNT', 100]))).split('\r\n', 3)[2]!
    }
  })
}

export const watching = each((client, i) => async () => {
  const key = `watched:${i}:${Math.floor(Math.random() * 100)}`
  await client.send(joined(['WATCH', key]))
  await client.send(joined(['GET', key]))
  await client.send(joined(['MULTI'], ['SET', key, VALUE], ['EXEC']), 3)
})

export const consuming = each((client, i, {depth}) => {
  const key = `events:${i}`
  const add = repeated(depth, ['XADD', key, 'MAXLEN', '~', 1000, '*', 'type', 'click', 'body', 'b'.repeat(100)])
  const read = joined(['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', depth, 'STREAMS', key, '>'])
  return async () => {
    await client.send(add, depth)
    await client.send(joined(['XACK', key, 'g', ...(await client.ask(read)).match(/\d{13}-\d+/g)!]))
  }
})

export const handingOver: Load = async (side, {clients, database}) => {
  const all = await side.open(2 * clients, database)
  return all.slice(clients).map((producer, i) => {
    const [pop, push] = [joined(['BLPOP', `jobs:${i}`, 20]), joined(['RPUSH', `jobs:${i}`, 'j'.repeat(200)])]
    // The PING gives the worker time to block.
    const produce = (): Promise<string> => producer.send(joined(['PING'])).then(() => producer.send(push))
    return () => Promise.all([all[i]!.send(pop), produce()])
  })
}

export function publishing(count: number): Load {
  return async (side) => {
    const [publisher, ...listeners] = await side.open(1 + count)
    await Promise.all(listeners.map((listener) => listener.send(joined(['SUBSCRIBE', 'news']))))
    const message = joined(['PUBLISH', 'news', 'm'.repeat(100)])
    return [() => Promise.all([...listeners.map((listener) => listener.send(null)), publisher!.send(message)])]
  }
}

/** An operation opens a connection, sends these commands one by one, and closes it. */
export function connecting(...commands: Words[]): Load {
  return (side, {clients}) => {
    const step = async (): Promise<void> => {
      const client = new Client(side.options.place)
      for (const words of commands) await client.send(joined(words))
      await client.close()
    }
    return Promise.resolve(Array<Step>(clients).fill(step))
  }
}

/** kv's client library talks to kv, and ioredis to a peer. All callers share one client. */
export function calling(name: 'get' | 'set'): Load {
  return async (side, {clients}) => {
    const {clusterPort, place} = side.options
    const library = clusterPort === null ? new Redis(place.port, HOST) : await connect(`${HOST}:${clusterPort}`)
    side.closeLater(() => (library instanceof Redis ? library.quit() : library.close()))
    const cache: Cache = library
    const step = (): Promise<unknown> => {
      const key = `called:${Math.floor(Math.random() * 10_000)}`
      return name === 'get' ? cache.get(key) : cache.set(key, VALUE)
    }
    return Array<Step>(clients).fill(step)
  }
}
