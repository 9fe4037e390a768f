/**
 * Three processes with the same `--bootstrap-expect 3` line: whatever the order, the crashes and the wiped disks, there is one cluster.
 *
 * @module-tag release
 */
import {rmSync} from 'node:fs'
import {expect, onTestFinished, test} from 'vitest'
import {Prng} from '../../src/base/prng.ts'
import {kv, startKv} from '../cli/kv-command.ts'
import {callOnce} from '../support/database-nodes.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {sleep, waitFor} from '../support/wait.ts'
import type {Child} from '../support/child.ts'

const TIMEOUT_MS = 180_000
const ALL = [0, 1, 2]

class Trio {
  /** Every cluster id that any node has reported. */
  readonly clusterIds = new Set<string>()
  readonly ports: readonly number[]
  readonly #folder = tempDir('bootstrap')
  readonly #flags: readonly string[]
  readonly #children = new Map<number, Child>()

  static async make(...flags: string[]): Promise<Trio> {
    const ports = []
    // With two cores each node also takes the next port.
    for (const _ of ALL) ports.push((await Promise.all([freePort(), freePort()]))[0])
    return new Trio(ports, flags)
  }

  private constructor(ports: readonly number[], flags: readonly string[]) {
    this.ports = ports
    this.#flags = flags
    onTestFinished(async () => {
      await Promise.all(ALL.map((i) => this.signal(i, 'SIGKILL')))
      this.#folder.remove()
    })
  }

  start(i: number): void {
    const own = ['--port', String(this.ports[i]), '--data-dir', `${this.#folder.path}/${i}`]
    const common = ['--bootstrap-expect', '3', '--join', this.ports.map((port) => `127.0.0.1:${port}`).join()]
    this.#children.set(i, startKv(['node', 'start', ...own, ...common, ...this.#flags]))
  }

  async signal(i: number, signal: NodeJS.Signals): Promise<void> {
    const child = this.#children.get(i)
    child?.process.kill(signal)
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await child?.exited
  }

  async wipe(i: number): Promise<void> {
    await this.signal(i, 'SIGKILL')
    rmSync(`${this.#folder.path}/${i}`, {recursive: true})
  }

  /** Resolves when the node says that it waits for this reason. */
  async untilWaiting(i: number, reason: string): Promise<void> {
    const ask = (): Promise<string> => callOnce(this.ports[i]!, 'GET', 'k').catch(() => '')
    await waitFor(`node ${i} waits: ${reason}`, async () => (await ask()).includes(reason), {intervalMs: 100})
  }

  async untilAllAdmitted(): Promise<void> {
    const isAdmitted = async (i: number): Promise<boolean> => {
      const child = this.#children.get(i)!
      if (child.process.exitCode !== null) throw new Error(`node ${i} has exited:\n${child.stderr()}`)
      const text = await callOnce(this.ports[i]!, 'CLUSTER', 'PEERS').catch(() => '')
      const id = /"clusterId":"(\w+)"/.exec(text)?.[1]
      if (id) this.clusterIds.add(id)
      return text.includes('"isAdmitted":true') && child.stderr().includes('"serving"')
    }
    const options = {timeoutMs: 60_000, intervalMs: 100}
    await waitFor('all are members', async () => (await Promise.all(ALL.map(isAdmitted))).every(Boolean), options)
  }

  async kv(...args: string[]): Promise<string> {
    const {exit, stdout, stderr} = await kv(args, {env: {KV_NODE: `127.0.0.1:${this.ports[0]}`}})
    expect(exit, stdout + stderr).toBe(0)
    return stdout
  }
}

const ROUNDS = Array.from({length: 50}, (_, i) => String(i + 1).padStart(2, '0'))

test.each(ROUNDS)('round %s', {timeout: TIMEOUT_MS}, async (round) => {
  const random = new Prng(Number(round))
  const trio = await Trio.make()
  await Promise.all(ALL.map((i) => sleep(random.below(300)).then(() => trio.start(i))))
  await trio.untilAllAdmitted()
  const victim = random.below(3)
  const others = ALL.filter((i) => i !== victim)
  const fault = (['none', 'wiped', 'none', 'wiped, others slow', 'wiped, others down'] as const)[Number(round) % 5]
  if (fault !== 'none') {
    // Until then the first node is the only voter, and the cluster needs its disk.
    await waitFor(
      'all vote',
      async () => (await callOnce(trio.ports[others[0]!]!, 'CLUSTER', 'STATE')).split('"isVoter":true').length === 4,
    )
    await sleep(200)
    if (fault !== 'wiped')
      for (const i of others) await trio.signal(i, fault === 'wiped, others down' ? 'SIGKILL' : 'SIGSTOP')
    await trio.wipe(victim)
    trio.start(victim)
    if (fault !== 'wiped') await trio.untilWaiting(victim, 'found 1 of 3 nodes')
    for (const i of others) {
      if (fault === 'wiped, others down') trio.start(i)
      else await trio.signal(i, 'SIGCONT')
    }
    await trio.untilAllAdmitted()
  }
  expect(trio.clusterIds.size).toBe(1)
})

test('two wiped nodes do not outvote the third', {timeout: TIMEOUT_MS}, async () => {
  const trio = await Trio.make()
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  await trio.signal(0, 'SIGKILL')
  for (const i of [1, 2]) await trio.wipe(i)
  for (const i of [1, 2]) trio.start(i)
  await trio.untilWaiting(1, 'found 2 of 3 nodes')
  expect((await kv(['cluster', 'check', '-n', `127.0.0.1:${trio.ports[1]}`])).stderr).toContain('is waiting to create')
  trio.start(0)
  for (const i of [1, 2]) await trio.untilWaiting(i, 'belongs to a cluster that has no majority')
})

test.each([
  ['keeps its data', [], 1, '"v"'],
  ['keeps its data with two cores on each machine', ['--cores', '2'], 1, '"v"'],
  ['starts empty with --fsync no', ['--fsync', 'no'], 2, '(nil)'],
])('a cluster that is stopped as a whole %s', {timeout: TIMEOUT_MS}, async (_, flags, clusters, value) => {
  const trio = await Trio.make(...flags)
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  await trio.kv('exec', 'SET', 'k', 'v')
  await Promise.all(ALL.map((i) => trio.signal(i, 'SIGTERM')))
  for (const i of ALL) trio.start(i)
  await trio.untilAllAdmitted()
  await trio.kv('cluster', 'check', '--wait')
  expect((await trio.kv('exec', '--no-raw', 'GET', 'k')).trim()).toBe(value)
  expect(trio.clusterIds.size).toBe(clusters)
})
