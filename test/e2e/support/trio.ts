/**
 * Three `kv node start` processes with data dirs and the same `--bootstrap-expect 3` line, as the deployment files run
 * them on three machines.
 */
import {rmSync} from 'node:fs'
import {expect, onTestFinished} from 'vitest'
import {kv, startKv} from '../../cli/kv-command.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {STARTED} from '../../support/cluster.ts'
import type {Child} from '../../support/child.ts'

export const ALL = [0, 1, 2]
const LOG_SHOWN_CHARS = 4_000

export class Trio {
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

  dir(i: number): string {
    return `${this.#folder.path}/${i}`
  }

  exited(i: number): Promise<number | string> {
    return this.#children.get(i)!.exited
  }

  start(i: number): void {
    const own = ['--port', String(this.ports[i]), '--data-dir', this.dir(i), '--zone', `machine-${i}`]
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
    rmSync(this.dir(i), {recursive: true})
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
      return text.includes('"isAdmitted":true') && STARTED.test(child.stderr())
    }
    const options = {timeoutMs: 60_000, intervalMs: 100}
    await waitFor(
      'all are members',
      async () => (await Promise.all(ALL.map(isAdmitted))).every(Boolean),
      options,
    ).catch((error: Error) => {
      const logs = ALL.map((i) => `node ${i}:\n${this.#children.get(i)!.stderr().slice(-LOG_SHOWN_CHARS)}`)
      throw new Error([error.message, ...logs].join('\n'))
    })
  }

  async kv(...args: string[]): Promise<string> {
    const {exit, stdout, stderr} = await kv(args, {env: {KV_NODE: `127.0.0.1:${this.ports[0]}`}})
    expect(exit, stdout + stderr).toBe(0)
    return stdout
  }
}
