/**
 * Job queues with a backlog, whose scripts run for a long time. The client's node is not the master of its database,
 * and no node may fail over.
 *
 * @module-tag release
 * @module-tag scaled
 */
import {once} from 'node:events'
import {Queue, Worker} from 'bullmq'
import {Redis} from 'ioredis'
import {afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test} from 'vitest'
import {startChild} from '../../support/child.ts'
import {needsPrograms} from '../../support/programs.ts'
import {rounds} from '../../support/scale.ts'
import {clusterWithRemoteMaster} from '../support/remote-master.ts'
import type {ProcessCluster} from '../support/processes.ts'

const JOBS = rounds(10_000, 30_000)
const BATCH = 1000

let cluster: ProcessCluster | undefined
let port: number
let revision: number

async function mapRevision(): Promise<number> {
  return (await cluster!.linked((link) => link.state())).revision
}

beforeAll(async () => {
  const nodes = await clusterWithRemoteMaster([0])
  cluster = nodes.cluster
  port = nodes.entry.standalonePort
  revision = await mapRevision()
}, 120_000)

afterEach(async () => expect(await mapRevision(), 'the revision of the cluster map').toBe(revision))
afterAll(() => cluster?.stop())

describe('BullMQ', () => {
  function open(name: string): {queue: Queue; redis: Redis} {
    const redis = new Redis({host: '127.0.0.1', port, maxRetriesPerRequest: null})
    const queue = new Queue(name, {connection: redis})
    onTestFinished(async () => {
      await queue.close()
      redis.disconnect()
    })
    return {queue, redis}
  }

  /** Adds a job and lets a worker complete it; rejects if the worker reports an error. */
  async function complete(queue: Queue, jobId: string, removeOnComplete: number | false): Promise<void> {
    await queue.add('mail', {to: 'someone@example.com'}, {jobId, removeOnComplete})
    const worker = new Worker(queue.name, () => Promise.resolve('sent'), {connection: {host: '127.0.0.1', port}})
    try {
      await once(worker, 'completed')
    } finally {
      await worker.close()
    }
  }

  /** Makes the job `old0` a backlog of JOBS. Copies are much faster than sending each job through BullMQ. */
  async function multiply(queue: Queue, redis: Redis, state: 'completed' | 'wait'): Promise<void> {
    for (let first = 1; first < JOBS; first += BATCH) {
      const ids = Array.from({length: Math.min(BATCH, JOBS - first)}, (_, i) => `old${first + i}`)
      const pipeline = redis.pipeline()
      for (const id of ids) pipeline.copy(queue.toKey('old0'), queue.toKey(id))
      if (state === 'wait') pipeline.lpush(queue.toKey(state), ...ids)
      else pipeline.zadd(queue.toKey(state), ...ids.flatMap((id, i) => [first + i, id]))
      await pipeline.exec()
    }
    expect([await queue.getJobCountByTypes(state), await oldJobs(queue, redis)]).toEqual([JOBS, JOBS])
  }

  async function oldJobs(queue: Queue, redis: Redis): Promise<number> {
    return (await redis.keys(queue.toKey('old*'))).length
  }

  test(`trims ${JOBS} completed jobs when the next one completes`, async () => {
    const {queue, redis} = open('trimmed')
    await complete(queue, 'old0', false)
    await multiply(queue, redis, 'completed')
    await complete(queue, 'new', 100)
    expect(await queue.getJobCounts('completed', 'failed', 'active')).toEqual({completed: 100, failed: 0, active: 0})
    expect([await queue.getJobState('new'), await oldJobs(queue, redis)]).toEqual(['completed', 99])
  })

  test(`cleans ${JOBS} completed jobs`, async () => {
    const {queue, redis} = open('cleaned')
    await complete(queue, 'old0', false)
    await multiply(queue, redis, 'completed')
    expect(await queue.clean(0, 0, 'completed')).toHaveLength(JOBS)
    expect([await queue.getCompletedCount(), await oldJobs(queue, redis)]).toEqual([0, 0])
  })

  test(`drains ${JOBS} waiting jobs`, async () => {
    const {queue, redis} = open('drained')
    await queue.add('mail', {to: 'someone@example.com'}, {jobId: 'old0'})
    await multiply(queue, redis, 'wait')
    await queue.drain()
    expect([await queue.getWaitingCount(), await oldJobs(queue, redis)]).toEqual([0, 0])
  })
})

describe("Laravel's queue", () => {
  async function laravel(scenario: string, size: number): Promise<unknown> {
    needsPrograms('php', 'php-illuminate-queue', 'php-illuminate-redis', 'php-redis')
    const child = startChild('php', ['laravel_queue.php', `${port}`, scenario, `${size}`], {cwd: import.meta.dirname})
    expect(await child.exited, (child.stdout() + child.stderr()).slice(-2000)).toBe(0)
    return JSON.parse(child.stdout())
  }

  test(`migrates ${JOBS} due jobs in one pop`, async () => {
    expect(await laravel('backlog', JOBS)).toEqual({
      before: {delayed: JOBS, ready: 0, reserved: 0},
      popped: {delayed: 0, ready: JOBS - 1, reserved: 1},
      deleted: {delayed: 0, ready: JOBS - 1, reserved: 0},
      isFirstJob: true,
      attempts: 1,
    })
  })

  test('pops a job of 5 MB', async () => {
    expect(await laravel('large', 5_000_000)).toEqual({
      before: {delayed: 0, ready: 1, reserved: 0},
      popped: {delayed: 0, ready: 0, reserved: 1},
      deleted: {delayed: 0, ready: 0, reserved: 0},
      isFirstJob: true,
      attempts: 1,
    })
  })
})
