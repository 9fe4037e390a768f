/**
 * `kv migrate` as it is deployed: applications keep working while the follower is killed, a kv node is killed and the
 * source fails over. The source is the server that VALKEY_SERVER names, or else Redis.
 *
 * @module-tag release
 */
import {Cluster} from 'ioredis'
import {expect, onTestFinished, test} from 'vitest'
import {oldCluster, oldGroup, urlOf} from '../tools/migrate/support.ts'
import {runAll} from '../redis-files/content.ts'
import {newPath} from '../redis-files/support.ts'
import {startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'
import {PATIENT, killMachines, kv, settled, startMachine, type Machine} from './support/machine.ts'
import * as apps from './support/moving-applications.ts'
import {callOnce} from '../support/raw-connection.ts'
import type {Status} from '../../src/cli/migrate/status.ts'

const PROGRAM = process.env['VALKEY_SERVER']
const host = '127.0.0.1'
const LONG = {timeout: 400_000}
/** Before the applications start, so that the snapshot is not trivial. */
const FILLER_KEYS = 40_000

const viaSentinels = (...ports: number[]): apps.Place => ({
  name: 'mymaster',
  sentinels: ports.map((port) => ({host, port})),
})

/** Three nodes with data dirs, and a follower. */
class NewCluster {
  readonly nodes: Machine[] = []
  readonly #flags: (string | number)[][] = []
  readonly #dir = newPath('follower')
  #follower: Child | null = null

  static async start(): Promise<NewCluster> {
    const cluster = new NewCluster()
    for (let i = 0; i < 3; i++) {
      const ports = ['--port', await freePort(), '--standalone-port', await freePort()]
      const join = i === 0 ? [] : ['--join', cluster.nodes[0]!.address]
      cluster.#flags.push([...ports, '--sentinel-port', await freePort(), '--data-dir', newPath('n'), ...join])
      cluster.nodes.push(await startMachine(cluster.#flags[i]!))
    }
    onTestFinished(killMachines)
    await settled(cluster.nodes[0]!, 3)
    return cluster
  }

  async migrate<T>(...words: string[]): Promise<T> {
    const {exit, stdout, stderr} = await kv('migrate', ...words, '--json', '--node', this.nodes[2]!.address)
    if (exit !== 0) throw new Error(`kv migrate ${words[0]}: ${stdout}${stderr}\nfollower: ${this.#follower?.stderr()}`)
    return JSON.parse(stdout) as T
  }

  /** Kills the follower, if there is one. */
  async startFollower(url: string): Promise<void> {
    this.#follower?.process.kill('SIGKILL')
    await this.#follower?.exited
    const words = ['migrate', 'start', url, '--dir', this.#dir, '--node', this.nodes[0]!.address]
    const child = (this.#follower = startChild(`${REPO_ROOT}/bin/kv`, words))
    onTestFinished(async () => void (await child.stop()))
    await waitFor('it follows', () => child.stderr().includes('Following') || child.process.exitCode !== null, PATIENT)
    await this.follows()
  }

  follows(): Promise<Status> {
    return this.migrate('status', '--wait', '--timeout', '90s')
  }

  /** Kills the master of database 0, and starts it again when the applications work without it. */
  async killNode(meanwhile: () => Promise<unknown>): Promise<void> {
    const named = await callOnce(this.nodes[0]!.sentinelPort!, 'SENTINEL', 'get-master-addr-by-name', 'mymaster')
    const i = this.nodes.findIndex(({standalonePort}) => named.endsWith(`\n${standalonePort}\r\n`))
    this.nodes[i]!.child.process.kill('SIGKILL')
    await this.nodes[i]!.child.exited
    await meanwhile()
    this.nodes[i] = await startMachine(this.#flags[i]!)
    await settled(this.nodes[i], 3)
  }

  /** Verifies first. Returns the pause in ms. */
  async cutOver(...flags: string[]): Promise<number> {
    await this.follows()
    expect(await this.migrate('verify')).toMatchObject({differences: 0, examples: []})
    const {pauseMs} = await this.migrate<{pauseMs: number}>('cutover', ...flags)
    expect(await this.#follower!.exited).toBe(0)
    return pauseMs
  }
}

test('applications move from Sentinel to kv one by one, and the cutover costs them no error', LONG, async () => {
  const [old, cluster] = await Promise.all([oldGroup(PROGRAM), NewCluster.start()])
  await runAll(
    old.master.port,
    Array.from({length: FILLER_KEYS}, (_, i) => ['HSET', `user:${i}`, 'name', `name ${i}`]),
  )
  const runs: string[] = []
  const all = [apps.counters(), apps.jobs(runs), apps.expiringKeys()] as const
  const [counters, jobs, expiring] = all
  const allWork = (): Promise<unknown> => Promise.all(all.map((one) => one.works()))
  await Promise.all(all.map((one) => one.moveTo(viaSentinels(old.sentinel))))
  const url = `redis+sentinel://${host}:${old.sentinel}/mymaster`
  const ofKv = viaSentinels(...cluster.nodes.map(({sentinelPort}) => sentinelPort!))

  await cluster.startFollower(url)
  await counters.moveTo(ofKv)
  await cluster.startFollower(url)
  expect(counters.errors).toEqual([])
  await jobs.moveTo(ofKv)
  await cluster.killNode(allWork)
  process.kill(old.master.pid, 'SIGKILL')
  await waitFor(
    'the replica is promoted',
    async () => (await callOnce(old.replica.port, 'ROLE').catch(() => '')).includes('master'),
    PATIENT,
  )
  await allWork()
  await expiring.moveTo({host, port: cluster.nodes[1]!.standalonePort!})
  await allWork()

  for (const one of all) one.forget()
  await allWork()
  const pauseMs = await cluster.cutOver()
  await allWork()
  const longestMs = Math.round(Math.max(...all.map((one) => one.longestMs)))
  console.log(`The cutover paused for ${pauseMs} ms. The longest request around it took ${longestMs} ms.`)
  expect(all.flatMap(({errors}) => errors)).toEqual([])

  const sides = (db: number) =>
    [apps.clientOf({...ofKv, db}), apps.clientOf({host, port: old.replica.port, db})] as const
  await Promise.all([counters.stop(), expiring.stop()])
  await apps.expectCounters(...sides(0), counters.acknowledged)
  await apps.expectJobs(...sides(1), runs, [...jobs.acknowledged])
  await apps.expectExpiring(...sides(2), await sides(2)[1].keys('*'), expiring.acknowledged)
  expect(await sides(0)[0].dbsize()).toBe(await sides(0)[1].dbsize())
  await jobs.stop()
})

test('a cluster of three masters arrives with nothing lost or doubled', LONG, async () => {
  const [old, cluster] = await Promise.all([oldCluster(PROGRAM), NewCluster.start()])
  const clientOf = (port: number): Cluster => {
    const client = new Cluster([{host, port}]).on('error', () => undefined)
    onTestFinished(() => client.disconnect())
    return client
  }
  const all = [apps.count, apps.setExpiring].map(
    (step) =>
      new apps.Application<number>((port) => {
        const client = clientOf(port)
        return {step: (id) => step(client, id), close: () => client.disconnect()}
      }),
  )
  const allWork = (): Promise<unknown> => Promise.all(all.map((one) => one.works()))
  const source = clientOf(old[1]!.port)
  await Promise.all(Array.from({length: FILLER_KEYS / 4}, (_, i) => source.hset(`user:${i}`, 'name', `name ${i}`)))
  await Promise.all(all.map((one) => one.moveTo(old[1]!.port)))

  await cluster.startFollower(urlOf(old[1]!.port))
  await cluster.startFollower(urlOf(old[1]!.port))
  await cluster.killNode(allWork)
  old[0]!.child.process.kill('SIGKILL')
  const isWhole = async (): Promise<boolean> =>
    (await callOnce(old[1]!.port, 'CLUSTER', 'NODES')).match(/master - .* connected \d/g)?.length === 3
  await waitFor('a replica is promoted', isWhole, PATIENT)
  await allWork()

  for (const one of all) one.forget()
  await allWork()
  console.log(`The cutover of a cluster took ${await cluster.cutOver('--yes')} ms.`)
  await Promise.all(all.map((one) => one.moveTo(cluster.nodes[1]!.port)))
  await Promise.all(all.map((one) => one.stop()))

  const [ours, theirs] = [clientOf(cluster.nodes[0]!.port), clientOf(old[1]!.port)]
  await apps.expectCounters(ours, theirs, all[0]!.acknowledged)
  const up = theirs.nodes('master').filter(({options}) => options.port !== old[0]!.port)
  const oldKeys = (await Promise.all(up.map((master) => master.keys('*')))).flat()
  await apps.expectExpiring(ours, theirs, oldKeys, all[1]!.acknowledged)
})
