/** `kv proxy` as a process, and a load that notices any error and any write that is lost or doubled. */
import {ProcessCluster, type NodeProcess} from '../e2e/support/processes.ts'
import {startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {plainReply, type PlainReply} from '../support/plain-reply.ts'
import {encodeCommand, rawConnection, type Arg, type RawConnection} from '../support/raw-connection.ts'
import {waitFor, sleep} from '../support/wait.ts'

const REPLY_MS = 30_000
/** Between two rounds of a client. Without it the load would take all CPU time from the nodes' copying. */
const PAUSE_MS = 5

export class ProxyProcess {
  readonly child: Child
  readonly port: number
  readonly adminPort: number
  readonly #connections: RawConnection[] = []

  private constructor(child: Child) {
    const started = JSON.parse(child.stdout().split('\n')[0]!) as {port: number; adminPort: number}
    this.child = child
    this.port = started.port
    this.adminPort = started.adminPort
  }

  static start(ports: readonly number[], ...flags: string[]): Promise<ProxyProcess> {
    return ProxyProcess.startWith(`${REPO_ROOT}bin/kv`, ports, flags)
  }

  /** `kv`: the program, which may belong to another checkout. */
  static async startWith(kv: string, ports: readonly number[], flags: readonly string[]): Promise<ProxyProcess> {
    const nodes = ports.flatMap((port) => ['--node', `127.0.0.1:${port}`])
    const child = startChild(kv, ['proxy', ...nodes, '--port', '0', '--admin-port', '0', '--json', ...flags])
    await waitFor('the proxy serves', () => {
      if (child.process.exitCode !== null) throw new Error(`the proxy ended: ${child.stdout()}${child.stderr()}`)
      return child.stdout().includes('"started"')
    })
    return new ProxyProcess(child)
  }

  /** A connection on which these requests have succeeded. */
  async client(...requests: string[]): Promise<RawConnection> {
    const connection = await rawConnection(this.port)
    this.#connections.push(connection)
    await pipeline(connection, ...requests)
    return connection
  }

  /** `series`: a name, with its labels if it has any. 0 if there is no such series. */
  async metric(series: string): Promise<number> {
    const text = await (await fetch(`http://127.0.0.1:${this.adminPort}/metrics`)).text()
    return Number(
      text
        .split('\n')
        .find((line) => line.startsWith(`${series} `))
        ?.split(' ')
        .at(-1) ?? 0,
    )
  }

  async stop(): Promise<void> {
    for (const connection of this.#connections) connection.close()
    this.child.process.kill('SIGKILL')
    await this.child.exited
  }
}

/** Sends the requests at once. An error reply is thrown. */
export async function pipeline(
  connection: RawConnection,
  ...requests: (string | readonly Arg[])[]
): Promise<PlainReply[]> {
  connection.write(Buffer.concat(requests.map((one) => encodeCommand(typeof one === 'string' ? one.split(' ') : one))))
  const replies = (await connection.replies(requests.length, REPLY_MS)).map((raw) => plainReply(raw.toString('latin1')))
  const error = replies.flat().find((reply) => reply instanceof Error)
  if (error) throw error
  return replies
}

export async function startNodes(
  count: number,
  options: Parameters<typeof ProcessCluster.start>[1] = {},
): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start(count, {standalonePort: 0, ...options})
  await cluster.settled((options.replicas ?? 1) + 1)
  return cluster
}

/** As a node that runs sees it. */
export async function masterOf(cluster: ProcessCluster, database: number, ...login: string[]): Promise<NodeProcess> {
  const running = cluster.nodes.filter(({isRunning}) => isRunning)
  const connection = await rawConnection(running[0]!.standalonePort)
  try {
    return await waitFor(`database ${database} has a master`, async () => {
      const rows = (await pipeline(connection, ...login, 'KVBATCH NODES').catch(() => [[]])).at(-1) as string[][]
      const port = rows.find((row) => row[4]!.includes(String(database)))?.[2]
      return running.find(({standalonePort}) => String(standalonePort) === port)
    })
  } finally {
    connection.close()
  }
}

type Round = (connection: RawConnection, key: string, count: number) => Promise<number>

function expectCount(key: string, got: unknown, wanted: number): number {
  if (Number(got) !== wanted) throw new Error(`${key} is ${String(got)}, and should be ${wanted}`)
  return wanted
}

/** Each raises a counter of its own from `count`, checks every reply, and returns the new count. */
const ROUNDS: Readonly<Record<string, Round>> = {
  single: async (connection, key, count) => expectCount(key, (await pipeline(connection, `INCR ${key}`))[0], count + 1),
  pipelined: async (connection, key, count) => {
    const replies = await pipeline(connection, ...Array.from({length: 20}, () => [`GET ${key}`, `INCR ${key}`]).flat())
    replies.forEach((reply, i) => expectCount(key, reply, count + Math.ceil(i / 2)))
    return count + 20
  },
  transaction: async (connection, key, count) => {
    const replies = await pipeline(connection, 'MULTI', `INCR ${key}`, `INCR ${key}`, 'EXEC')
    return expectCount(key, (replies[3] as string[])[1], count + 2)
  },
  watched: async (connection, key, count) => {
    expectCount(key, (await pipeline(connection, `WATCH ${key}`, `GET ${key}`))[1], count)
    await pipeline(connection, 'MULTI', `INCR ${key}`)
    const [result] = await pipeline(connection, 'EXEC')
    return result === null ? count : expectCount(key, (result as string[])[0], count + 1)
  },
  script: async (connection, key, count) =>
    expectCount(
      key,
      (await pipeline(connection, ['EVAL', 'return redis.call("INCR", KEYS[1])', 1, key]))[0],
      count + 1,
    ),
  queue: async (connection, key, count) => {
    const replies = await pipeline(
      connection,
      `RPUSH ${key} ${count} ${count + 1}`,
      `BLPOP ${key} 0`,
      `BLPOP ${key} 0`,
      `LLEN ${key}`,
    )
    for (const i of [0, 1]) expectCount(key, (replies[i + 1] as string[])[1], count + i)
    return count + 2 + expectCount(key, replies[3], 0)
  },
}

export class CountingLoad {
  readonly #rounds: number[] = []
  readonly #loops: Promise<void>[] = []
  #failure: Error | null = null
  #isStopping = false

  /** `setups`: for each set of clients, the requests that begin its connections. */
  static async start(proxy: ProxyProcess, prefix: string, ...setups: (readonly string[])[]): Promise<CountingLoad> {
    const load = new CountingLoad()
    for (const [i, setup] of setups.entries())
      for (const [name, round] of Object.entries(ROUNDS))
        load.#loops.push(load.#loop(await proxy.client(...setup), `${prefix}:${i}:${name}`, round))
    await load.progress()
    return load
  }

  /** Resolves when every client has finished some more rounds. */
  async progress(): Promise<void> {
    const before = [...this.#rounds]
    await waitFor('every client goes on', () => {
      if (this.#failure) throw this.#failure
      return this.#rounds.every((rounds, i) => rounds > before[i]! + 5)
    })
  }

  async stop(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#loops)
    if (this.#failure) throw this.#failure
  }

  async #loop(connection: RawConnection, key: string, round: Round): Promise<void> {
    const index = this.#rounds.push(0) - 1
    try {
      for (let count = 0; !this.#isStopping; this.#rounds[index]!++) {
        count = await round(connection, key, count)
        await sleep(PAUSE_MS)
      }
    } catch (error) {
      this.#failure ??= new Error(`${key}: ${String(error)}`)
    }
  }
}
