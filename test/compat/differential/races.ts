/**
 * Workloads of several connections at once. Their timing differs from run to run, but on a correct server their
 * summaries do not: so kv's can be compared with the reference's. Each is repeated often enough to lose a race that the
 * server allows.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {encodeCommand, type Arg, type RawConnection} from '../../support/raw-connection.ts'
import {waitFor} from '../../support/wait.ts'

/** Connections with different numbers, from 1 to 3, go to different nodes. */
export type Open = (number: number) => Promise<RawConnection>
type Race = (open: Open) => Promise<unknown>

const ALL = [1, 2, 3]
const ROUNDS = 100
const PUBLISH_SCRIPT = "return redis.call('PUBLISH', 'news', ARGV[1])"

/** The last string or number of a reply. */
function last(reply: Buffer | string): string {
  return reply.toString('latin1').trimEnd().split('\r\n').at(-1)!.replace(/^:/, '')
}

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({length: count}, (_, i) => make(i))
}

function onEach<T>(open: Open, use: (connection: RawConnection, number: number) => Promise<T>): Promise<T[]> {
  return Promise.all(ALL.map(async (number) => use(await open(number), number)))
}

/**
 * The invalidation must be in the same read as the reply: a client library resolves the write before it reads again.
 */
const ownWrites: Race = (open) =>
  onEach(open, async (client, number) => {
    await client.call('HELLO', 3)
    await client.call('CLIENT', 'TRACKING', 'ON')
    let late = 0
    client.socket.on('data', (chunk: Buffer) => {
      if (chunk.includes('+OK') && !chunk.includes('invalidate')) late++
    })
    for (let i = 0; i < ROUNDS; i++) {
      await client.call('GET', `price${number}`)
      await client.call('SET', `price${number}`, i)
      await client.reply()
    }
    return {late}
  })

/** The ways to publish, one after the other. Databases 0 to 3 do not all have the same master. */
function publishing(i: number, message: string): Arg[][] {
  const direct = ['PUBLISH', 'news', message]
  if (i % 5 === 0 || i % 5 === 3) return [direct]
  if (i % 5 === 4) return [['MULTI'], ['INCR', 'count'], direct, ['EXEC']]
  return [
    ['SELECT', i % 4],
    ['EVAL', PUBLISH_SCRIPT, 0, message],
  ]
}

function messageOrder(isPipelined: boolean): Race {
  return async (open) => {
    const subscribers = await Promise.all(ALL.map(open))
    for (const subscriber of subscribers) await subscriber.call('SUBSCRIBE', 'news')
    await onEach(open, async (publisher, number) => {
      const requests = times(ROUNDS, (i) => publishing(i, `${number}-${i}`)).flat()
      if (!isPipelined) for (const request of requests) await publisher.call(...request)
      else {
        publisher.write(Buffer.concat(requests.map(encodeCommand)))
        await publisher.replies(requests.length)
      }
    })
    const heard = await Promise.all(subscribers.map((subscriber) => subscriber.replies(ALL.length * ROUNDS)))
    const misplaced = (messages: Buffer[], number: number): number =>
      messages
        .map(last)
        .filter((text) => text.startsWith(`${number}-`))
        .filter((text, i) => text !== `${number}-${i}`).length
    return heard.map((messages) => ALL.map((number) => misplaced(messages, number)))
  }
}

const POPS: readonly (readonly [pop: string, push: string, read: string])[] = [
  ['BRPOP jobs 0', 'RPUSH jobs a b c', 'LRANGE jobs 0 -1'],
  ['BLPOP other jobs 0', 'RPUSH jobs a b c', 'LRANGE jobs 0 -1'],
  ['BLMPOP 0 1 jobs LEFT COUNT 2', 'RPUSH jobs a b c', 'LRANGE jobs 0 -1'],
  ['BLMPOP 0 2 other jobs right COUNT 2', 'RPUSH jobs a b c', 'LRANGE jobs 0 -1'],
  ['BZPOPMIN jobs 0', 'ZADD jobs 1.5 a 2 b inf c', 'ZRANGE jobs 0 -1 WITHSCORES'],
  ['BZMPOP 0 1 jobs MAX COUNT 2', 'ZADD jobs 1.5 a 2 b inf c', 'ZRANGE jobs 0 -1 WITHSCORES'],
]

/** A worker closes or resets its connection, and jobs are pushed in the same moment. */
const leavingWorkers: Race = async (open) => {
  const [neighbour, producer] = [await open(1), await open(2)]
  const left: string[] = []
  for (const [i, [pop, push, read]] of [...POPS, ...POPS, ...POPS, ...POPS].entries()) {
    const worker = await open(1)
    await worker.call('HELLO', i < 2 * POPS.length ? 2 : 3)
    worker.write(encodeCommand(pop.split(' ')))
    await waitFor('the worker is blocked', async () => / flags=b /.test(await neighbour.call('CLIENT', 'LIST')))
    // An entry node lists it a moment before the master has the request.
    await sleep(5)
    if (Math.floor(i / POPS.length) % 2 === 0) worker.close()
    else worker.socket.resetAndDestroy()
    await producer.call(...push.split(' '))
    const isWhole = (reply: string): boolean => ['a', 'b', 'c'].every((job) => reply.includes(`\n${job}\r`))
    const readJobs = (): Promise<string> => producer.call(...read.split(' '))
    await waitFor('all jobs', async () => isWhole(await readJobs()), {timeoutMs: 1000}).catch(() => undefined)
    left.push(await readJobs())
    await producer.call('DEL', 'jobs')
  }
  return left
}

const sharedQueue: Race = async (open) => {
  const taking = onEach(open, async (worker) => {
    const jobs: number[] = []
    while (jobs.length < ROUNDS) jobs.push(Number(last(await worker.call('BRPOP', 'jobs', 0))))
    return jobs
  })
  await onEach(open, async (producer, number) => {
    for (let i = 0; i < ROUNDS; i++) await producer.call('LPUSH', 'jobs', number * ROUNDS + i)
  })
  return (await taking).flat().sort((a, b) => a - b)
}

const watchedCounter: Race = async (open) => {
  await onEach(open, async (client) => {
    for (let done = 0; done < ROUNDS / 5;) {
      await client.call('WATCH', 'count')
      const count = Number(last(await client.call('GET', 'count'))) || 0
      await client.call('MULTI')
      await client.call('SET', 'count', count + 1)
      if ((await client.call('EXEC')).includes('OK')) done++
    }
  })
  return onEach(open, (client) => client.call('GET', 'count'))
}

const clientIds: Race = async (open) => {
  const clients = await Promise.all(times(12, (i) => open((i % ALL.length) + 1)))
  const ids: string[] = []
  let changed = 0
  for (const client of clients) {
    ids.push(last(await client.call('CLIENT', 'ID')))
    for (const request of [['MULTI'], ['GET', 'k'], ['CLIENT', 'ID']]) await client.call(...request)
    if (last(await client.call('EXEC')) !== ids.at(-1)) changed++
  }
  const lists = await onEach(open, (client) => client.call('CLIENT', 'LIST', 'ID', ...ids))
  return {different: new Set(ids).size, changed, listed: lists.map((list) => list.match(/\bid=/g)?.length)}
}

/** Each client may use a script as soon as its own SCRIPT LOAD is answered, whoever loaded it first. */
const loadedScripts: Race = async (open) => {
  const callers = await Promise.all(ALL.map(open))
  return onEach(open, async (client, number) => {
    let unknown = 0
    for (let i = 0; i < ROUNDS / 5; i++) {
      const sha = last(await client.call('SCRIPT', 'LOAD', `return ${i}`))
      if ((await callers[number % ALL.length]!.call('EVALSHA', sha, 0)).startsWith('-')) unknown++
    }
    return {unknown}
  })
}

const competingSettings: Race = async (open) => {
  const agreed: boolean[] = []
  for (let i = 0; i < 5; i++) {
    await onEach(open, (client, number) => client.call('CONFIG', 'SET', 'timeout', 1000 * number + i))
    agreed.push(new Set(await onEach(open, (client) => client.call('CONFIG', 'GET', 'timeout'))).size === 1)
  }
  return [agreed, await (await open(1)).call('CONFIG', 'SET', 'timeout', 0)]
}

export const RACES: Readonly<Record<string, Race>> = {
  'tracking clients write what they have read': ownWrites,
  'connections publish directly, by script and in transactions': messageOrder(false),
  'the same in pipelines': messageOrder(true),
  'workers disconnect while jobs are pushed': leavingWorkers,
  'workers share a queue': sharedQueue,
  'clients increment a watched key': watchedCounter,
  'clients compare their ids': clientIds,
  'clients load the same scripts': loadedScripts,
  'clients change the same setting': competingSettings,
}
