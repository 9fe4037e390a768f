/** Three nodes with data dirs and a proxy, started with the `kv` of a built checkout, and the planned work on them. */
import {writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {bucketOf} from '../../../src/client/routing/key-bucket.ts'
import {BucketTable} from '../../../src/tools/cluster/cluster-state.ts'
import {moveTo} from '../../e2e/support/moves.ts'
import {ProcessCluster, type NodeProcess} from '../../e2e/support/processes.ts'
import {ProxyProcess} from '../../proxy/proxy-process.ts'
import {VersionedNode} from '../../released/program.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {sleep, waitFor, within} from '../../support/wait.ts'
import {TAGS} from './names.ts'
import {OPERATOR, Operator} from './operator.ts'
import {ORDINARY_DATABASE, SIDE_DATABASE, SPREAD_DATABASE, type Situation} from './routes.ts'
import type {Random} from '../../support/random.ts'
import type {Subject} from './conversation.ts'

const COPIES = 2
/** The proxy lets a client follow its database after a second, so the moves of a conversation span more than that. */
const MOVE_PAUSES_MS = [0, 100, 1_100]
const PATIENCE_MS = 180_000

type Note = (text: string) => void

export class Deployment {
  readonly #cluster = new ProcessCluster()
  readonly #folder = tempDir('conversations')
  readonly #operators = new Map<NodeProcess, Operator>()
  /** Buckets that the test has moved by hand since the last restart. */
  readonly #pinned = new Set<number>()
  #proxy: ProxyProcess | undefined
  #restarting: NodeProcess | undefined

  static async start(checkout: string): Promise<Deployment> {
    const deployment = new Deployment()
    try {
      await deployment.#start(join(checkout, 'bin/kv'))
    } catch (error) {
      await deployment.stop()
      throw error
    }
    return deployment
  }

  /** Puts the data in its starting place, where the first node is the master. */
  async subject({route, work}: Situation): Promise<Subject> {
    const {nodes} = this.#cluster
    const buckets = route.database === SPREAD_DATABASE ? TAGS.map(bucketOf) : [tagBucket(ORDINARY_DATABASE)]
    await this.#place([...buckets, tagBucket(SIDE_DATABASE)])
    const used = route.through === 'proxy' ? [] : route.through === 'master' ? nodes.slice(0, 1) : nodes.slice(1)
    // A node that stops closes its own clients, as Valkey does. So only the proxy's clients lose their node.
    const stoppable = route.through === 'master' ? nodes.slice(1) : nodes.slice(0, 1)
    return {
      ports: route.through === 'proxy' ? [this.#proxy!.port] : used.map((node) => this.#operators.get(node)!.port),
      operators: () => nodes.filter((node) => node !== this.#restarting).map((node) => this.#operators.get(node)!),
      ...(work === 'moves' && {work: (random, note) => this.#move(buckets, random, note)}),
      ...(work === 'restarts' && {work: (random, note) => this.#restart(random.pick(stoppable), note)}),
    }
  }

  /** Throws if a process has ended. */
  assertRunning(): void {
    for (const {child} of [...this.#cluster.nodes, this.#proxy!]) {
      const exit = child!.process.exitCode ?? child!.process.signalCode
      if (exit !== null) throw new Error(`a process has ended with ${exit}:\n${child!.stderr().slice(-2_000)}`)
    }
  }

  /** The warnings and errors that the processes have logged since this Unix time. */
  warningsSince(sinceMs: number): string[] {
    return [...this.#cluster.nodes, this.#proxy!].flatMap(({child}, i) =>
      (child!.stderr().match(/^\{.*\}$/gm) ?? [])
        .filter((line) => /^\{"level":"?(warn|error|fatal|[456]0)/.test(line))
        .map((line) => JSON.parse(line) as {time: string | number; msg: string})
        .filter(({time}) => new Date(time).getTime() >= sinceMs)
        .map(({msg}) => `${i < this.#cluster.nodes.length ? `node ${i + 1}` : 'the proxy'} logged: ${msg}`),
    )
  }

  async stop(): Promise<void> {
    for (const operator of this.#operators.values()) operator.close()
    await Promise.all([this.#proxy?.stop(), this.#cluster.stop()])
    this.#folder.remove()
  }

  async #start(kv: string): Promise<void> {
    const cluster = this.#cluster
    const [passwordFile, secretFile] = [join(this.#folder.path, 'password'), join(this.#folder.path, 'secret')]
    writeFileSync(passwordFile, OPERATOR.password, {mode: 0o600})
    writeFileSync(secretFile, 'the secret of a cluster under test', {mode: 0o600})
    const common = ['--spread', `${SPREAD_DATABASE}`, '--on-stop', 'restart', '--secret-file', secretFile]
    for (const name of ['n1', 'n2', 'n3']) {
      const port = await freePort()
      const own = ['--standalone-port', `${port}`, '--data-dir', join(this.#folder.path, name)]
      const node = new VersionedNode(await freePort(), kv, ['node', 'start', ...own, ...common])
      this.#operators.set(node, new Operator(port))
      cluster.nodes.push(node)
    }
    const [first, ...others] = cluster.nodes
    await first!.start([])
    await Promise.all(others.map((node) => node.start([first!.port], PATIENCE_MS)))
    await cluster.settled(COPIES, PATIENCE_MS)
    const operators = [...this.#operators.values()]
    await operators[0]!.createUser()
    // On a busy machine the default lease runs out now and then, which invalidates client-side caches.
    await operators[0]!.ask(['CONFIG', 'SET', 'lease-ms', 800])
    cluster.access = {user: OPERATOR.user, 'password-file': passwordFile}
    const login = ['--user', OPERATOR.user, '--password-file', passwordFile]
    this.#proxy = await ProxyProcess.startWith(
      kv,
      operators.map(({port}) => port),
      login,
    )
    await this.#untilProxyHasAllNodes()
  }

  async #untilProxyHasAllNodes(): Promise<void> {
    for (const {port} of this.#operators.values()) {
      const series = `kv_proxy_node_up{node="127.0.0.1:${port}"}`
      await waitFor('the proxy reaches all nodes', async () => (await this.#proxy!.metric(series)) === 1)
    }
  }

  /** Gives the buckets to the nodes in turn. The order also keeps a database from following its clients. */
  async #place(buckets: readonly number[]): Promise<void> {
    const {nodes} = this.#cluster
    const state = await this.#cluster.linked((link) => link.state())
    const {master} = new BucketTable(state)
    let hasMoved = false
    for (const [i, bucket] of buckets.entries()) {
      const node = nodes[i === buckets.length - 1 ? 2 : i]!
      const isThere = state.members.some(({port, slot}) => port === node.port && slot === master[bucket])
      if (isThere && this.#pinned.has(bucket)) continue
      if (isThere)
        await moveTo(
          this.#cluster,
          [bucket],
          nodes.find((other) => other !== node)!,
        )
      await moveTo(this.#cluster, [bucket], node)
      this.#pinned.add(bucket)
      hasMoved = true
    }
    if (hasMoved) await this.#cluster.settled(COPIES, PATIENCE_MS)
  }

  async #move(buckets: readonly number[], random: Random, note: Note): Promise<void> {
    const {nodes} = this.#cluster
    let at = 0
    for (const pauseMs of MOVE_PAUSES_MS) {
      await sleep(pauseMs)
      at = (at + 1 + random.below(2)) % nodes.length
      note(`the data starts to move to node ${at + 1}`)
      await moveTo(
        this.#cluster,
        buckets.toSorted((a, b) => a - b),
        nodes[at]!,
      )
    }
    await this.#cluster.settled(COPIES, PATIENCE_MS)
    note('the moves are over')
  }

  async #restart(node: NodeProcess, note: Note): Promise<void> {
    const name = `node ${this.#cluster.nodes.indexOf(node) + 1}`
    this.#restarting = node
    this.#pinned.clear()
    note(`${name} begins to stop`)
    const exit = await within(node.stop(), PATIENCE_MS, `${name} stops`)
    if (exit !== 0) throw new Error(`${name} has stopped with ${exit}`)
    note(`${name} starts again`)
    await node.start(this.#cluster.ports, PATIENCE_MS)
    this.#restarting = undefined
    await this.#cluster.settled(COPIES, PATIENCE_MS)
    await this.#untilProxyHasAllNodes()
    note(`${name} has its buckets back`)
  }
}
