/** Runs the processes of a stored cluster (stored-cluster.ts), each with this version or a released one. */
import {join} from 'node:path'
import {expect, onTestFinished} from 'vitest'
import {ProcessCluster} from '../e2e/support/processes.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {VersionedNode} from './program.ts'
import {HAS, contentOf, unpackCluster, type Place, type StoredCluster} from './stored-cluster.ts'

export const NOW = join(REPO_ROOT, 'bin/kv')

export class RunningCluster {
  readonly stored: StoredCluster & {readonly path: string}
  readonly nodes: readonly VersionedNode[]
  /** The data nodes, and then the data log. */
  readonly all: readonly VersionedNode[]
  readonly #processes = new ProcessCluster()

  private constructor(stored: RunningCluster['stored']) {
    const processOf = ({port, peerPort}: Place, ...command: string[]): VersionedNode =>
      new VersionedNode(port, NOW, [...command, '--peer-port', `${peerPort}`])
    const {nodes, log, level} = stored
    this.stored = stored
    this.nodes = nodes.map((place) => {
      const saveFile = level < HAS.journals ? ['--save-file', `${place.dir}.save`] : []
      const flags = ['--data-dir', place.dir, '--standalone-port', `${place.standalonePort}`, ...saveFile]
      return processOf(place, 'node', 'start', ...flags)
    })
    this.all = [...this.nodes, ...(log ? [processOf(log, 'log', 'start', '--dir', log.dir, '--log-ack', 'sync')] : [])]
    this.#processes.nodes.push(...this.all)
    onTestFinished(() => this.kill())
  }

  /** Unpacks the cluster, and starts nothing. Its processes are killed at the end of the test. */
  static async of(fixture: string, name: string): Promise<RunningCluster> {
    return new RunningCluster(await unpackCluster(fixture, name))
  }

  /** Starts these processes together with the program `kv`, and with no `--join`. */
  async start(kv = NOW, some = this.all): Promise<void> {
    for (const node of some) node.kv = kv
    await Promise.all(some.map((node) => node.start([])))
  }

  kill(): Promise<void> {
    return this.#processes.stop()
  }

  /** Runs a command of the program `kv` on the first node, and returns its output. It must exit 0. */
  async operate(words: readonly string[], kv = NOW): Promise<string> {
    const {exit, stdout, stderr} = await run(kv, [...words, '--node', `127.0.0.1:${this.nodes[0]!.port}`], {
      cwd: this.stored.path,
      timeoutMs: 90_000,
    })
    expect(exit, `${words.join(' ')}: ${stdout}${stderr}`).toBe(0)
    return stdout
  }

  /** Waits until all processes are members and nothing moves. They must then have this level and the stored content. */
  async expectWhole(level: number): Promise<void> {
    const {nodes, content} = this.stored
    await this.#processes.settled(Math.min(nodes.length, 2), 90_000)
    expect((await this.#processes.linked((link) => link.state())).level).toBe(level)
    expect(await contentOf(nodes, this.stored.level)).toEqual(content)
  }
}
