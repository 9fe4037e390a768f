/**
 * One primary, two replicas and three sentinels. Where there is a choice, it favours them:
 *
 * - `down-after-milliseconds` is 2 s, and not the default of 30 s. That is two of Sentinel's ping periods. With one
 *   period or less, a sentinel that only reconnects takes a live server for dead.
 * - A failed election is repeated after seconds, and not after minutes.
 * - No sentinel is killed, although a kv node is also a voter.
 * - A killed server stays down until the failover is over, and returns as a replica. So it never takes writes as a
 *   second primary.
 *
 * The servers have an append-only file that is synced every second, as kv's log is.
 */
import {mkdirSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {startChild, type Child} from '../../support/child.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {ask} from '../server.ts'
import {HOST, MASTER_NAME, SERVER_COUNT, type Deployment} from './deployment.ts'

export const DOWN_AFTER_MS = 2_000
const FAILOVER_TIMEOUT_MS = 5_000
const QUORUM = 2
const PATIENCE = {timeoutMs: 120_000, intervalMs: 200}

class SentinelGroup implements Deployment {
  readonly entrance: {readonly sentinels: readonly number[]}
  readonly #program: string
  readonly #ports: readonly number[]
  readonly #folder = tempDir('sentinel')
  /** By port. */
  readonly #children = new Map<number, Child>()

  constructor(program: string, ports: readonly number[], sentinels: readonly number[]) {
    this.#program = program
    this.#ports = ports
    this.entrance = {sentinels}
  }

  async start(): Promise<void> {
    const primary = this.#ports[0]!
    for (const port of this.#ports) this.#startServer(port, primary)
    await waitFor('the replicas follow', () => this.#isReplicated(primary), PATIENCE)
    for (const port of this.entrance.sentinels) {
      const lines = [
        `sentinel monitor ${MASTER_NAME} ${HOST} ${primary} ${QUORUM}`,
        `sentinel down-after-milliseconds ${MASTER_NAME} ${DOWN_AFTER_MS}`,
        `sentinel failover-timeout ${MASTER_NAME} ${FAILOVER_TIMEOUT_MS}`,
      ]
      this.#launch(port, lines, '--sentinel')
    }
    await this.#untilHealthy()
  }

  async masterOf(): Promise<number> {
    return this.#ports.indexOf(await this.#untilPrimary())
  }

  async kill(server: number): Promise<void> {
    await this.#end(this.#ports[server]!)
    await this.#untilPrimary()
  }

  async restart(server: number): Promise<void> {
    this.#startServer(this.#ports[server]!, await this.#untilPrimary())
    await this.#untilHealthy()
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#children.keys()].map((port) => this.#end(port)))
    this.#folder.remove()
  }

  #startServer(port: number, primary: number): void {
    const role = port === primary ? [] : [`replicaof ${HOST} ${primary}`]
    this.#launch(port, ['appendonly yes', 'save ""', 'repl-diskless-sync-delay 0', ...role])
  }

  #launch(port: number, lines: readonly string[], ...flags: string[]): void {
    const dir = join(this.#folder.path, `${port}`)
    const file = join(dir, 'server.conf')
    mkdirSync(dir, {recursive: true})
    writeFileSync(file, [`port ${port}`, `bind ${HOST}`, `dir "${dir}"`, ...lines, ''].join('\n'))
    this.#children.set(port, startChild(this.#program, [file, ...flags]))
  }

  async #end(port: number): Promise<void> {
    const child = this.#children.get(port)!
    this.#children.delete(port)
    child.process.kill('SIGKILL')
    await child.exited
  }

  #askSentinels(...request: string[]): Promise<string[]> {
    return Promise.all(this.entrance.sentinels.map((port) => ask(port, 'SENTINEL', ...request).catch(() => '')))
  }

  /** The port of a running server that all sentinels name. */
  #untilPrimary(): Promise<number> {
    const agreed = async (): Promise<number | undefined> => {
      const named = await this.#askSentinels('get-master-addr-by-name', MASTER_NAME)
      return [...this.#children.keys()].find((port) => named.every((reply) => reply.endsWith(`\n${port}\r\n`)))
    }
    return waitFor('the sentinels agree on a primary', agreed, PATIENCE)
  }

  async #isReplicated(primary: number): Promise<boolean> {
    const info = await ask(primary, 'INFO', 'replication').catch(() => '')
    return info.match(/state=online/g)?.length === SERVER_COUNT - 1
  }

  /** Each sentinel must know the other sentinels, and that both replicas could be promoted. */
  async #untilHealthy(): Promise<void> {
    const allHave = (replies: readonly string[], pattern: RegExp): boolean =>
      replies.every((reply) => reply.match(pattern)?.length === SERVER_COUNT - 1)
    const isHealthy = async (): Promise<boolean> => {
      const replicas = await this.#askSentinels('replicas', MASTER_NAME)
      const sentinels = await this.#askSentinels('sentinels', MASTER_NAME)
      const areKnown =
        allHave(replicas, /flags\r\n\$5\r\nslave\r/g) &&
        allHave(replicas, /master-link-status\r\n\$2\r\nok\r/g) &&
        // A sentinel keeps another one's last opinion of the old primary.
        allHave(sentinels, /flags\r\n\$\d+\r\nsentinel(,master_down)?\r/g)
      return areKnown && this.#isReplicated(await this.#untilPrimary())
    }
    await waitFor('the group is healthy', isHealthy, PATIENCE)
  }
}

/** `program`: the path of valkey-server or redis-server. */
export async function deploySentinel(program: string): Promise<Deployment> {
  const ports = (): Promise<number[]> => Promise.all(Array.from({length: SERVER_COUNT}, freePort))
  const group = new SentinelGroup(program, await ports(), await ports())
  await group.start().catch(async (error: unknown) => {
    await group.stop()
    throw error
  })
  return group
}
