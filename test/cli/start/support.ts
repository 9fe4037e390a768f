/** `kv start` in a folder of its own. */
import {expect, onTestFinished} from 'vitest'
import {waitFor} from '../../support/wait.ts'
import {startKv} from '../kv-command.ts'
import type {ServerEvent, ServerStarted} from '../../../src/cli/start/run-server.ts'
import type {Child} from '../../support/child.ts'
import {callOnce, type Arg} from '../../support/raw-connection.ts'

export class Server {
  readonly child: Child
  started!: ServerStarted

  /** Resolves when it is ready. It takes a free port. */
  static async start(cwd: string, flags: readonly string[] = [], env: Record<string, string> = {}): Promise<Server> {
    const server = new Server(cwd, flags, env)
    const {child} = server
    await waitFor('kv start is ready or fails', () => child.stdout().includes('\n'), {timeoutMs: 120_000})
    expect(child.stdout(), child.stderr()).toContain('"started"')
    server.started = server.events[0] as ServerStarted
    return server
  }

  constructor(cwd: string, flags: readonly string[], env: Record<string, string> = {}) {
    this.child = startKv(['start', '--port', '0', '--json', ...flags], {cwd, env})
    onTestFinished(async () => void (await this.child.stop()))
  }

  get events(): ServerEvent[] {
    const lines = this.child.stdout().split('\n').slice(0, -1)
    return lines.map((line) => JSON.parse(line) as ServerEvent)
  }

  /** The latest pid of each process, by its name. */
  get pids(): Map<string, number> {
    const lines = this.events.flatMap((one) =>
      one.event === 'started' ? one.processes : one.event === 'restarted' ? one : [],
    )
    return new Map(lines.map(({name, pid}) => [name, pid]))
  }

  call(...args: Arg[]): Promise<string> {
    return callOnce(this.started.port, ...args)
  }

  /** Kills the process, and resolves when the next one runs. */
  async kill(name: string): Promise<void> {
    const pid = this.pids.get(name)!
    process.kill(pid, 'SIGKILL')
    await waitFor(`${name} runs again`, () => this.pids.get(name) !== pid)
  }

  async pressCtrlC(): Promise<void> {
    this.child.process.kill('SIGINT')
    await this.expectEnd()
  }

  async expectEnd(): Promise<void> {
    expect(await this.child.exited, this.child.stderr()).toBe(0)
    expect([...this.pids.values()].filter(isAlive)).toEqual([])
  }
}

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
