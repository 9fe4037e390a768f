/**
 * The library on three real processes, as a limited user on both ports, while a master is killed and while one hangs:
 * no error, and every count is exact.
 *
 * @module-tag release
 */
import {afterAll, afterEach, beforeAll, expect, test} from 'vitest'
import {connect, type KvClient} from '../../src/client/index.ts'
import {ProcessCluster, type NodeProcess} from '../e2e/support/processes.ts'
import {waitFor, within} from '../support/wait.ts'
import {bucketOf, client, closeAll} from './library.ts'

const DB = 1
/** On the cluster port, keys with this tag are in the database's bucket, so one fault hits both ports. */
const TAG = `{${DB}}`
/** Without a reply timeout, only the cluster's verdict makes a client leave a node that hangs. */
const OPTIONS = {user: 'app', password: 'secret', replyTimeoutMs: 0}
const RIGHTS = '~* +@read +@write +@transaction +@scripting +select +cluster|slots +cluster|state +kvbatch|nodes'

let cluster: ProcessCluster

beforeAll(async () => {
  cluster = await ProcessCluster.start(3, {standalonePort: 0})
  await cluster.settled(2)
  await using admin = await connect(addresses())
  await admin.send(['ACL', 'SETUSER', OPTIONS.user, 'on', `>${OPTIONS.password}`, ...RIGHTS.split(' ')])
})
afterEach(closeAll)
afterAll(() => cluster?.stop())

function addresses(): {host: string; port: number}[] {
  return cluster.ports.map((port) => ({host: '127.0.0.1', port}))
}

async function masterOfDatabase(kv: KvClient): Promise<NodeProcess> {
  const bucket = bucketOf(TAG)
  const ranges = (await kv.send(['CLUSTER', 'SLOTS'])) as unknown as [number, number, [string, number]][]
  const [, , [, port]] = ranges.find(([first, last]) => first <= bucket && bucket <= last)!
  return cluster.nodes.find((node) => node.port === port)!
}

/** One round of a worker. It checks that its replies are those of exactly `round` earlier rounds. */
type Work = (round: number) => Promise<void>

function workOf(kv: KvClient, name: string): Work[] {
  const script = kv.script("return redis.call('INCR', KEYS[1])")
  const spread = Array.from({length: 20}, (_, i) => `${name}:spread:${i}`)
  const key = (word: string): string => `${TAG}${name}:${word}`
  const jobs = kv.list(key('jobs'))
  return [
    async (round) => {
      const pipeline = kv.pipeline().get(key('piped'))
      for (let i = 0; i < 10; i++) pipeline.increment(key('piped'))
      const [before, ...counts] = await pipeline.runAll()
      expect([Number(before), ...counts]).toEqual(Array.from({length: 11}, (_, i) => round * 10 + i))
    },
    async (round) => {
      expect(await Promise.all(spread.map((one) => kv.increment(one)))).toEqual(spread.map(() => round + 1))
    },
    async (round) => expect(await script.run(key('script'))).toBe(round + 1),
    async (round) => {
      const {value, replies} = await kv.transaction(key('tx'), async (tx) => {
        const count = Number(await tx.get(key('tx')))
        tx.send(['INCR', key('tx')])
        return count
      })
      expect([value, ...replies]).toEqual([round, round + 1])
    },
    async (round) => {
      const popped = kv.send(['BLPOP', key('jobs'), 0])
      await jobs.push(round)
      expect([await popped, await jobs.size()]).toEqual([[key('jobs'), String(round)], 0])
    },
  ]
}

test.each([
  ['hangs', async (node: NodeProcess): Promise<void> => node.signal('SIGSTOP')],
  ['is killed', (node: NodeProcess): Promise<void> => node.kill()],
])('the master %s', async (what, fail) => {
  await cluster.settled(2)
  const admin = await client(addresses())
  const master = await masterOfDatabase(admin)
  const others = cluster.nodes.filter((node) => node !== master)
  const through = (nodes: readonly NodeProcess[]): Promise<KvClient> =>
    client(
      nodes.map(({standalonePort: port}) => ({host: '127.0.0.1', port})),
      {...OPTIONS, db: DB},
    )
  const open = (): Promise<KvClient>[] => [client(addresses(), OPTIONS), through([master, ...others]), through(others)]
  const work = (await Promise.all(open())).flatMap((kv, i) => workOf(kv, `${what}:${i}`))
  // These clients do nothing but wait, so no other call notices the fault for them.
  const idleKeys = [0, 1, 2].map((i) => `${TAG}${what}:idle:${i}`)
  const idle = Promise.all((await Promise.all(open())).map((kv, i) => kv.list(idleKeys[i]!).shift({waitMs: 0})))
  const rounds = work.map(() => 0)
  let isOver = false
  const workers = Promise.all(
    work.map(async (once, i) => {
      for (; !isOver; rounds[i]!++) await once(rounds[i]!)
    }),
  )
  const untilAllAdvance = (before = [...rounds]): Promise<unknown> =>
    Promise.race([workers, waitFor('all workers advance', () => rounds.every((count, i) => count > before[i]! + 20))])
  try {
    await untilAllAdvance()
    await fail(master)
    await untilAllAdvance()
    isOver = true
    await workers
    for (const [i, key] of idleKeys.entries()) await admin.list(i === 0 ? key : TAG + key).push(i)
    expect(await within(idle, 10_000, 'the idle clients get their values')).toEqual(['0', '1', '2'])
  } finally {
    isOver = true
    if (master.isRunning) master.signal('SIGCONT')
  }
})
