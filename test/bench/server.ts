/**
 * Starts the servers of benchmarks: kv through `kv node start`, Valkey and Redis. None of them outlives this process.
 */
import {spawn, type ChildProcess} from 'node:child_process'
import {once} from 'node:events'
import {closeSync, openSync, readFileSync, readdirSync, statSync} from 'node:fs'
import {join} from 'node:path'
import {freePort} from '../support/ports.ts'
import {withConnection, type Arg} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {onLoadCore, SERVER_CORE} from './processes.ts'
import {kvProgram, requirePeer, type Program} from './programs.ts'

/** Long enough for a restart with many millions of keys. */
export const PATIENCE = {timeoutMs: 1_800_000}

const OUTPUT_FILE = 'output.txt'

export interface ServerOptions {
  /** kv gets a data dir, and a peer `appendonly yes`. Otherwise neither writes to disk. */
  readonly hasLog?: boolean
  /** The cores that it may use, as taskset takes them. */
  readonly cores?: string
  readonly flags?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

const running = new Set<ChildProcess>()
// Before the hook that removes the servers' folders.
process.prependOnceListener('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

/** One request on a connection of its own. Returns the raw reply. */
export function ask(port: number, ...args: Arg[]): Promise<string> {
  return withConnection(port, (connection) => connection.call(...args))
}

export class Server {
  readonly program: Program
  /** For kv, the standalone port. */
  readonly port: number
  /** The port for cluster clients. A peer has only one. */
  readonly clusterPort: number
  readonly #options: ServerOptions
  readonly #folder = tempDir('bench')
  #child!: ChildProcess

  private constructor(program: Program, port: number, clusterPort: number, options: ServerOptions) {
    this.program = program
    this.port = port
    this.clusterPort = clusterPort
    this.#options = options
  }

  /** Resolves when the server answers. */
  static async start(program: Program, options: ServerOptions = {}): Promise<Server> {
    const port = await freePort()
    const server = new Server(program, port, program.isKv ? await freePort() : port, options)
    await server.#launch(['PING'], (reply) => reply === '+PONG\r\n')
    return server
  }

  get name(): string {
    return this.program.name
  }

  get pid(): number {
    return this.#child.pid!
  }

  get #dataDir(): string {
    return join(this.#folder.path, 'data')
  }

  #args(): string[] {
    const {hasLog = false, flags = []} = this.#options
    if (this.program.isKv) {
      const ports = ['--port', `${this.clusterPort}`, '--standalone-port', `${this.port}`]
      return ['node', 'start', ...ports, ...(hasLog ? ['--data-dir', this.#dataDir] : []), ...flags]
    }
    const disk = ['--dir', this.#folder.path, '--save', '', ...(hasLog ? ['--appendonly', 'yes'] : [])]
    return ['--port', `${this.port}`, '--bind', '127.0.0.1', ...disk, ...flags]
  }

  async #launch(request: readonly Arg[], isReady: (reply: string) => boolean): Promise<void> {
    // A file, because a pipe would stop the server while this process waits for a load generator.
    const outputPath = join(this.#folder.path, OUTPUT_FILE)
    const output = openSync(outputPath, 'w')
    const words = ['-c', this.#options.cores ?? SERVER_CORE, this.program.path, ...this.#args()]
    // An older kv has no such flag, and needs none.
    const env = {...process.env, ...(!this.#options.hasLog && {KV_MEMORY_ONLY: 'yes'}), ...this.#options.env}
    const child = (this.#child = spawn('taskset', words, {env, stdio: ['ignore', output, output]}))
    closeSync(output)
    running.add(child)
    child.once('exit', () => running.delete(child))
    const answers = async (): Promise<boolean> => {
      if (!running.has(child)) throw new Error(`${this.name} exited:\n${readFileSync(outputPath, 'utf8').slice(-2000)}`)
      return ask(this.port, ...request).then(isReady, () => false)
    }
    await waitFor(`${this.name} answers`, answers, PATIENCE)
  }

  async #kill(): Promise<void> {
    if (!running.has(this.#child)) return
    this.#child.kill('SIGKILL')
    await once(this.#child, 'exit')
  }

  /**
   * Kills the server and starts it again. Returns the seconds from the start until it answers this read without an
   * error.
   */
  async restart(read: readonly Arg[]): Promise<number> {
    await this.#kill()
    const startedMs = performance.now()
    await this.#launch(read, (reply) => !reply.startsWith('-'))
    return (performance.now() - startedMs) / 1000
  }

  /** The size of all files that the server keeps. */
  diskBytes(): number {
    let bytes = 0
    for (const entry of filesIn(this.#folder.path)) bytes += statSync(entry, {throwIfNoEntry: false})?.size ?? 0
    return bytes
  }

  /** Whether it is rewriting its journal. A peer does that in a child process. */
  async isRewriting(): Promise<boolean> {
    const info = await ask(this.port, 'INFO', 'persistence').catch((error: unknown) => {
      if (!running.has(this.#child)) throw error
      // A slow disk can hold a server for longer than a request waits.
      return null
    })
    return info === null || /aof_rewrite_(in_progress|scheduled):1/.test(info)
  }

  async stop(): Promise<void> {
    // A peer's child process would survive a kill of its parent.
    if (!this.program.isKv && this.#options.hasLog) await ask(this.port, 'SHUTDOWN', 'NOSAVE', 'NOW').catch(() => null)
    await this.#kill()
    this.#folder.remove()
  }
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, {recursive: true, withFileTypes: true})
    .filter((entry) => entry.isFile() && entry.name !== OUTPUT_FILE)
    .map((entry) => join(entry.parentPath, entry.name))
}

/** Gives `work` a function that starts servers, and stops them all when `work` ends. */
export async function withServers<T>(work: (start: typeof Server.start) => Promise<T>): Promise<T> {
  const servers: Server[] = []
  try {
    return await work(async (program, options) => {
      const server = await Server.start(program, options)
      servers.push(server)
      return server
    })
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
  }
}

/** Gives `work` Redis and kv, in that order, both in memory. This process stays on the other core meanwhile. */
export function withRedisAndKv(work: (servers: readonly Server[]) => Promise<void>): Promise<void> {
  return withServers(async (start) => {
    const servers = [await start(requirePeer('Redis')), await start(kvProgram())]
    await onLoadCore(() => work(servers))
  })
}
