/**
 * Applications that work through a migration, with ioredis' defaults, and what must be true of their data afterwards.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {Queue, Worker} from 'bullmq'
import {Redis, type Cluster} from 'ioredis'
import {expect, onTestFinished} from 'vitest'
import {waitFor} from '../../support/wait.ts'

export type Client = Redis | Cluster
/** A server, or its sentinels. */
export type Place = {host: string; port: number} | {name: string; sentinels: {host: string; port: number}[]}
const PAUSE_MS = 8

/** Work that can be stopped. It reports to its `Application`. */
type Start<Where> = (where: Where, own: Application<Where>) => {step(id: number): Promise<unknown>; close(): unknown}

export function clientOf(options: Place & {db?: number}): Redis {
  const client = new Redis(options).on('error', () => undefined)
  onTestFinished(() => client.disconnect())
  return client
}

/** Does one numbered step after the other. */
export class Application<Where = Place> {
  /** The steps that were acknowledged, the errors, and the longest step, since `forget`. */
  acknowledged: number[] = []
  errors: string[] = []
  longestMs = 0
  readonly #start: Start<Where>
  #nextId = 0
  #stop = (): Promise<unknown> => Promise.resolve()

  constructor(start: Start<Where>) {
    this.#start = start
    onTestFinished(() => void this.stop())
  }

  /** As a deployment does: the old process ends, and a new one starts with the new address. */
  async moveTo(where: Where): Promise<void> {
    await this.stop()
    const work = this.#start(where, this)
    const stopping = new AbortController()
    const running = (async () => {
      for (; !stopping.signal.aborted; await sleep(PAUSE_MS)) {
        const [id, beganMs] = [this.#nextId++, performance.now()]
        await work.step(id).then(
          () => this.acknowledged.push(id),
          (error: unknown) => this.errors.push(String(error)),
        )
        this.longestMs = Math.max(this.longestMs, performance.now() - beganMs)
      }
      await work.close()
    })()
    this.#stop = () => (stopping.abort(), running)
    await this.works()
  }

  /** Resolves after some more steps were acknowledged. */
  async works(): Promise<void> {
    const wanted = this.acknowledged.length + 50
    const isWorking = (): boolean => this.acknowledged.length >= wanted
    await waitFor('the application works', isWorking, {timeoutMs: 60_000}).catch((error: unknown) => {
      throw new Error(`${String(error)}: ${this.errors.slice(-3).join('; ')}`)
    })
  }

  forget(): void {
    this.acknowledged = []
    this.errors = []
    this.longestMs = 0
  }

  stop(): Promise<unknown> {
    return this.#stop()
  }
}

/** Each counter has a list of the steps that have raised it. Their tags are in different slots. */
const COUNTERS = Array.from({length: 12}, (_, i) => `{counter${i}}`)

export async function count(client: Client, id: number): Promise<void> {
  const tag = COUNTERS[id % COUNTERS.length]!
  const replies = await client.multi().incr(tag).rpush(`${tag}steps`, id).exec()
  for (const [error] of replies!) if (error) throw error
}

export function counters(): Application {
  return new Application((options) => {
    const client = clientOf(options)
    return {step: (id) => count(client, id), close: () => client.disconnect()}
  })
}

/** kv has the steps that the fenced source has, in their order, and behind them each later one once. */
export async function expectCounters(kv: Client, old: Client, acknowledged: readonly number[]): Promise<void> {
  const all: string[] = []
  for (const tag of COUNTERS) {
    const [ours, theirs] = await Promise.all([kv.lrange(`${tag}steps`, 0, -1), old.lrange(`${tag}steps`, 0, -1)])
    expect(theirs.length).toBeGreaterThan(0)
    expect(ours.slice(0, theirs.length)).toEqual(theirs)
    expect(Number(await kv.get(tag))).toBe(ours.length)
    all.push(...ours)
  }
  const times = Map.groupBy(all, Number)
  expect(acknowledged.filter((id) => times.get(id)?.length !== 1)).toEqual([])
}

/** Of three keys one expires soon, one would but is kept in time, and one lasts an hour. */
export async function setExpiring(client: Client, id: number): Promise<void> {
  const key = `${['soon', 'kept', 'hour'][id % 3]}:${id}`
  const transaction = client
    .multi()
    .set(key, 5, 'PX', id % 3 === 2 ? 3_600_000 : 200)
    .incr(key)
  const replies = await (id % 3 === 1 ? transaction.persist(key) : transaction).exec()
  for (const [error] of replies!) if (error) throw error
}

export function expiringKeys(): Application {
  return new Application((options) => {
    const client = clientOf({...options, db: 2})
    return {step: (id) => setExpiring(client, id), close: () => client.disconnect()}
  })
}

/** `oldKeys`: all that the fenced source has. */
export async function expectExpiring(kv: Client, old: Client, oldKeys: string[], ids: number[]): Promise<void> {
  const factsOf = (client: Client, keys: readonly string[]): Promise<unknown[]> =>
    Promise.all(keys.map(async (key) => [key, await client.get(key), await client.pexpiretime(key)]))
  const lasting = oldKeys.filter((key) => /^(kept|hour):/.test(key))
  expect(lasting.length).toBeGreaterThan(0)
  expect(await factsOf(kv, lasting)).toEqual(await factsOf(old, lasting))
  const valuesOf = async (name: string, rest: number): Promise<unknown[]> => [
    ...new Set(await Promise.all(ids.filter((id) => id % 3 === rest).map((id) => kv.get(`${name}:${id}`)))),
  ]
  expect([await valuesOf('kept', 1), await valuesOf('hour', 2)]).toEqual([['6'], ['6']])
  await expect.poll(() => valuesOf('soon', 0)).toEqual([null])
}

const QUEUE = 'mail'

/** A producer and a worker. `runs` gets the id of each job that the worker runs. */
export function jobs(runs: string[]): Application {
  return new Application((options, own) => {
    const connection = {...options, db: 1}
    const fail = (error: Error): void => void own.errors.push(error.message)
    const queue = new Queue(QUEUE, {connection}).on('error', fail)
    const settings = {connection, concurrency: 5, lockDuration: 5_000, stalledInterval: 1_000, maxStalledCount: 9}
    const worker = new Worker(QUEUE, ({id}) => Promise.resolve(runs.push(id!)), settings).on('error', fail)
    return {
      step: (id) => queue.add('send', {}, {jobId: `job-${id}`, delay: id % 10 === 0 ? 300 : 0}),
      close: () => Promise.all([worker.close(), queue.close()]),
    }
  })
}

/**
 * All jobs that the fenced source has are completed, none has failed, and each acknowledged one has run once. The
 * worker must still run.
 */
export async function expectJobs(kv: Client, old: Client, runs: string[], ids: readonly number[]): Promise<void> {
  const kept = (await old.keys(`bull:${QUEUE}:job-*`)).map((key) => key.split(':')[2]!)
  const added = ids.map((id) => `job-${id}`)
  expect(kept.length).toBeGreaterThan(0)
  const failed = await kv.zrange(`bull:${QUEUE}:failed`, '0', '-1')
  const reasons = await Promise.all(failed.map((id) => kv.hget(`bull:${QUEUE}:${id}`, 'failedReason')))
  expect(reasons, 'why jobs have failed').toEqual([])
  const unfinished = async (): Promise<string[]> => {
    const completed = new Set(await kv.zrange(`bull:${QUEUE}:completed`, '0', '-1'))
    return [...kept, ...added].filter((id) => !completed.has(id))
  }
  await expect.poll(unfinished, {timeout: 60_000}).toEqual([])
  const times = Map.groupBy(runs, (id) => id)
  expect(added.filter((id) => times.get(id)?.length !== 1)).toEqual([])
}
