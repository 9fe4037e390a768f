/**
 * Libraries that are built on scripts, as they come, on one node and on a cluster.
 *
 * @module-tag release
 */
import {createRequire} from 'node:module'
import {Queue} from 'bullmq'
import {RedisStore, type RedisReply} from 'rate-limit-redis'
import {RateLimiterRedis} from 'rate-limiter-flexible'
import {afterAll, beforeAll, describe, expect, onTestFinished, test} from 'vitest'
import {send} from '../released/content.ts'
import {startChild, type Child} from '../support/child.ts'
import {waitFor} from '../support/wait.ts'
import {patientClient, QUEUE} from './support/bullmq-worker.ts'
import {ProcessCluster} from './support/processes.ts'

interface Lock {
  extend(ms: number): Promise<Lock>
  unlock(): Promise<void>
}

/** It has no types. */
const Redlock = createRequire(import.meta.url)('redlock') as new (
  clients: unknown[],
  options: object,
) => {lock(key: string, ms: number): Promise<Lock>}

const JOBS = 400
const PATIENCE = {timeoutMs: 120_000}

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({length: count}, (_, i) => make(i))

describe('with 1 node', () => testsOf(1))
describe('with 3 nodes', () => testsOf(3))

function testsOf(count: number): void {
  let cluster: ProcessCluster
  let client: ReturnType<typeof patientClient>
  beforeAll(async () => {
    cluster = await ProcessCluster.start(count)
    await cluster.settled(Math.min(count, 2))
    client = patientClient(cluster.ports)
    await client.ping()
  }, PATIENCE.timeoutMs)
  afterAll(async () => {
    client?.disconnect()
    await cluster?.stop()
  })

  test('redlock lets one in at a time', async () => {
    const redlock = new Redlock([client], {retryCount: -1, retryDelay: 10, retryJitter: 10})
    await client.del('guarded')
    await Promise.all(
      times(20, async () => {
        const lock = await redlock.lock('lock', 30_000)
        const seen = Number(await client.get('guarded'))
        await lock.extend(30_000)
        await client.set('guarded', seen + 1)
        await lock.unlock()
      }),
    )
    expect(await client.get('guarded')).toBe('20')
  })

  test('rate-limiter-flexible lets so many through', async () => {
    const limiter = new RateLimiterRedis({storeClient: client, points: 7, duration: 600})
    const ends = await Promise.allSettled(times(100, (i) => limiter.consume(`user${i % 5}`)))
    expect(ends.filter(({status}) => status === 'fulfilled')).toHaveLength(35)
  })

  test('rate-limit-redis counts on every node, though it loads its scripts on one', async () => {
    const store = new RedisStore({
      sendCommand: (name: string, ...args: string[]) => client.call(name, ...args) as Promise<RedisReply>,
    })
    await store.init({windowMs: 600_000} as Parameters<RedisStore['init']>[0])
    await Promise.all(times(60, (i) => store.increment(`user${i % 20}`)))
    expect(await Promise.all(times(20, async (i) => (await store.get(`user${i}`))?.totalHits))).toEqual(
      times(20, () => 3),
    )
  })

  test('bullmq loses no job when workers and the server are killed, and does none twice without its stalled mark', async () => {
    const {ports} = cluster
    const queue = new Queue(QUEUE, {connection: client}).on('error', () => undefined)
    const startWorker = (): Child =>
      startChild(process.execPath, [`${import.meta.dirname}/support/bullmq-worker.ts`, ...ports.map(String)])
    const workers = times(2, startWorker)
    onTestFinished(async () => void (await Promise.all([queue.close(), ...workers.map((worker) => worker.stop())])))
    const begun = (some = workers): string[] => some.flatMap((worker) => worker.stdout().match(/.+/g) ?? [])
    const add = async (from: number): Promise<void> => {
      for (let i = from; i < from + JOBS / 2; i++)
        await queue.add('mail', {to: i}, {jobId: `job${i}`, priority: i % 3, delay: i % 7 === 0 ? 300 : 0})
    }
    await queue.obliterate({force: true})
    await add(0)
    const busy = await waitFor(
      'a worker is at work',
      () => workers.find((worker) => begun([worker]).length >= 20),
      PATIENCE,
    )
    busy.process.kill('SIGKILL')
    workers.push(startWorker())

    const replies = await Promise.all(ports.map((port) => send(port, [['EXISTS', QUEUE]])))
    const master = cluster.nodes[replies.findIndex(([reply]) => reply!.startsWith(':'))]!
    await Promise.all([add(JOBS / 2), master.kill().then(() => master.start(ports, PATIENCE.timeoutMs))])
    await waitFor('all jobs are done', async () => (await queue.getCompletedCount()) === JOBS, PATIENCE)

    const runs = Map.groupBy(begun(), (id) => id)
    const jobs = await queue.getCompleted()
    expect(runs.size).toBe(JOBS)
    expect(
      jobs.filter(({id, stalledCounter}) => runs.get(id!)!.length > 1 + stalledCounter),
      'a violation',
    ).toEqual([])
    expect(jobs.some(({stalledCounter}) => stalledCounter > 0)).toBe(true)
  })
}
