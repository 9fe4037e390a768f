/**
 * `node test/released/record-cluster.ts RELEASE LEVEL` runs three nodes and a data log with the program in the folder
 * RELEASE, and writes `cluster.files.zst` beside it. That has the cluster twice (stored-cluster.ts): `crash` as a kill
 * of all processes leaves it, and `stop` after a graceful stop.
 */
import {cpSync, mkdirSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {run, startChild, type Child} from '../support/child.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {sleep, waitFor} from '../support/wait.ts'
import {packBinary} from './binary-bundle.ts'
import {WRITES, send} from './content.ts'
import {unpackProgram} from './program.ts'
import {HAS, askMasters, contentOf, type Place, type StoredCluster} from './stored-cluster.ts'
import {CODE, TYPE_WRITES, requestsOf} from './types.ts'

const PATIENT = {timeoutMs: 60_000, intervalMs: 200}
/** With `everysec`, a change is on all disks after this time. */
const SYNCED_MS = 2_000
const LEVEL_CLUSTER_STOP = 8

async function placeOf(dir: string): Promise<Place> {
  return {dir, port: await freePort(), peerPort: await freePort(), standalonePort: await freePort()}
}

/** A cluster of a released program, in the folder `path`. */
export class Recording {
  readonly path: string
  readonly nodes: readonly Place[]
  readonly log: Place | undefined
  /** The program of the next start, and the highest feature level that it supports. */
  program = {kv: '', level: 0}
  children: Child[] = []

  private constructor(path: string, nodes: readonly Place[], log: Place | undefined) {
    this.path = path
    this.nodes = nodes
    this.log = log
  }

  /** A cluster of several nodes also gets a data log. */
  static async in(path: string, count: number): Promise<Recording> {
    mkdirSync(path, {recursive: true})
    const nodes: Place[] = []
    for (let i = 1; i <= count; i++) nodes.push(await placeOf(`n${i}`))
    return new Recording(path, nodes, count > 1 ? await placeOf('log') : undefined)
  }

  /** Starts all processes, and waits until the cluster is healthy. `flags` are for the data nodes. */
  async start(isNew: boolean, flags: readonly string[] = []): Promise<void> {
    const {kv, level} = this.program
    this.children = []
    for (const place of [...this.nodes, ...(this.log ? [this.log] : [])]) {
      const {dir, port, peerPort, standalonePort} = place
      const ofNode = [
        ...['node', 'start', '--data-dir', dir, ...flags],
        ...(level < HAS.journals ? ['--save-file', `${dir}.save`] : []),
        ...(level >= HAS.types ? ['--standalone-port', `${standalonePort}`] : []),
      ]
      const command = place === this.log ? ['log', 'start', '--dir', dir, '--log-ack', 'sync'] : ofNode
      const seed = isNew && place !== this.nodes[0] ? ['--join', `127.0.0.1:${this.nodes[0]!.port}`] : []
      const ports = ['--port', `${port}`, '--peer-port', `${peerPort}`]
      const child = startChild(kv, [...command, ...ports, ...seed, '--json'], {cwd: this.path})
      this.children.push(child)
      if (isNew) await waitFor(`${dir} serves`, () => child.stdout().includes('"port"'), PATIENT)
    }
    await waitFor('the cluster is healthy and at rest', () => this.#isAtRest(), PATIENT)
  }

  async #isAtRest(): Promise<boolean> {
    if (!this.children.every((child) => child.stdout().includes('"port"'))) return false
    const [state] = await send(this.nodes[0]!.port, [['CLUSTER', 'STATE']])
    const parts = ['"lost":""', '"underReplicated":""', '"moves":[]', '"isBalancing":false']
    if (this.log) parts.push('"isLogOn":true')
    return parts.every((part) => state!.includes(part)) && !state!.includes('"isDown":true')
  }

  /** The arguments of a `kv` command for this cluster. */
  words(...words: readonly string[]): string[] {
    return [...words, '--node', `127.0.0.1:${this.nodes[0]!.port}`]
  }

  async operate(...words: readonly string[]): Promise<void> {
    const {exit, stdout, stderr} = await run(this.program.kv, this.words(...words), {cwd: this.path})
    if (exit !== 0) throw new Error(`kv ${words.join(' ')}: ${stdout}${stderr}`)
  }

  /** Writes what feature level `level` can store and level `above` could not. */
  async write(level: number, above = 0): Promise<void> {
    const ports = this.nodes.map(({port}) => port)
    const isDue = (since: number): boolean => above < since && since <= level
    if (isDue(1)) await askMasters(ports, WRITES)
    if (isDue(HAS.types)) {
      await askMasters(ports, TYPE_WRITES)
      await send(ports[0]!, CODE)
      await send(this.nodes[0]!.standalonePort, requestsOf('SELECT 1; SET cart lamp'))
    }
    if (isDue(HAS.users)) await send(ports[0]!, requestsOf('ACL SETUSER shop on >pw ~shop:* +@read'))
    if (isDue(HAS.settings)) await this.operate('config', 'set', 'maxmemory-policy', 'volatile-lru')
    await sleep(SYNCED_MS)
  }

  /** Writes `cluster.json`. */
  describe(facts: Pick<StoredCluster, 'content' | 'sourcePort'>): void {
    const error = facts.content.find((reply) => /^(-|nobody)/.test(reply))
    if (error !== undefined) throw new Error(`the release answered ${error}`)
    const stored = {level: this.program.level, nodes: this.nodes, log: this.log, ...facts}
    writeFileSync(join(this.path, 'cluster.json'), JSON.stringify(stored))
  }

  signal(name: NodeJS.Signals): void {
    for (const child of this.children) child.process.kill(name)
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL')
    await Promise.all(this.children.map(({exited}) => exited))
  }

  /** Without `kv cluster stop`, the data nodes stop in turn at odd levels, and together at even ones. */
  async stop(): Promise<void> {
    const {level} = this.program
    if (level >= LEVEL_CLUSTER_STOP) await this.operate('cluster', 'stop', '--yes')
    else {
      const data = this.children.slice(0, this.nodes.length)
      const groups = level % 2 === 0 ? [data] : data.map((child) => [child])
      for (const group of [...groups, this.children.slice(data.length)])
        await Promise.all(group.map((child) => child.stop(PATIENT.timeoutMs)))
    }
    for (const child of this.children)
      if ((await child.exited) !== 0) throw new Error(`a process did not stop gracefully: ${child.stderr()}`)
  }
}

if (import.meta.main) {
  const [release, level] = [process.argv[2]!, Number(process.argv[3])]
  const {path} = tempDir('release')
  const cluster = await Recording.in(join(path, 'stop'), 3)
  cluster.program = {kv: unpackProgram(release), level}
  await cluster.start(true)
  await cluster.write(level)
  cluster.describe({content: await contentOf(cluster.nodes, level)})
  // The files of frozen processes are those that a kill would leave.
  cluster.signal('SIGSTOP')
  await sleep(20)
  cpSync(cluster.path, join(path, 'crash'), {recursive: true})
  cluster.signal('SIGCONT')
  await sleep(SYNCED_MS)
  await cluster.stop()
  packBinary(path, join(import.meta.dirname, release, 'cluster.files.zst'))
}
