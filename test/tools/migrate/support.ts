/** Old servers, and `kv migrate` in the test's process. */
import {writeFileSync} from 'node:fs'
import {dirname} from 'node:path'
import {onTestFinished} from 'vitest'
import {abortMigration} from '../../../src/tools/migrate/abort.ts'
import {cutOver, type CutoverOptions} from '../../../src/tools/migrate/cutover.ts'
import {parseSource, sourceOf, type SourceFlags} from '../../../src/tools/migrate/source-login.ts'
import {Source} from '../../../src/tools/migrate/source.ts'
import {startMigration, type StartOptions} from '../../../src/tools/migrate/start.ts'
import {statusOf, type Status} from '../../../src/cli/migrate/status.ts'
import {takeOver} from '../../../src/tools/migrate/takeover.ts'
import type {Target} from '../../../src/tools/migrate/target.ts'
import {withTarget, storeSettings} from '../../../src/cli/migrate/with-target.ts'
import {verifyMigration} from '../../../src/tools/migrate/verify.ts'
import {newPath} from '../../redis-files/support.ts'
import {run, startChild, type Child} from '../../support/child.ts'
import {freePort} from '../../support/ports.ts'
import {startRedis} from '../../support/redis.ts'
import {waitFor} from '../../support/wait.ts'
import {callOnce} from '../../support/raw-connection.ts'
import type {Content} from '../../redis-files/content.ts'
import type {Migration} from '../../../src/protocol/migration.ts'
import type {TestServer} from '../../support/server.ts'

export const urlOf = (port: number, login = ''): string => `redis://${login}127.0.0.1:${port}`

export async function oldServer(config: Record<string, string> = {}, program?: string): Promise<TestServer> {
  const server = await startRedis({
    program,
    config: {'cluster-enabled': 'no', 'repl-diskless-sync-delay': '0', ...config},
  })
  onTestFinished(() => server.stop())
  return server
}

export async function replicaOf(port: number, program?: string): Promise<TestServer> {
  const replica = await oldServer({replicaof: `127.0.0.1 ${port}`}, program)
  await waitFor('the replica is in sync', async () => (await callOnce(replica.port, 'INFO')).includes('link_status:up'))
  return replica
}

export async function untilReplicated(master: number, replica: number): Promise<void> {
  const offset = async (port: number): Promise<number> =>
    Number(/master_repl_offset:(\d+)/.exec(await callOnce(port, 'INFO', 'replication'))![1])
  const goal = await offset(master)
  await waitFor('the replica has everything', async () => (await offset(replica)) >= goal)
}

/** Servers do not replicate when a consumer was last seen: each notes the time at which it applies the command. */
export function withoutOwnTimes(content: Content): Content {
  const replace = (name: string, value: unknown): unknown =>
    name === 'seen-time' ? 0 : typeof value === 'bigint' ? String(value) : value
  return JSON.parse(JSON.stringify(content, replace)) as Content
}

/** A master, its replica and a sentinel that watches them as `mymaster`. */
export async function oldGroup(program = 'redis-server') {
  const master = await oldServer({}, program)
  const replica = await oldServer({replicaof: `127.0.0.1 ${master.port}`}, program)
  await waitFor('the replica is in sync', async () => (await callOnce(master.port, 'INFO')).includes('state=online'))
  const [path, sentinel] = [newPath('sentinel.conf'), await freePort()]
  const settings = [`monitor mymaster 127.0.0.1 ${master.port} 1`, 'down-after-milliseconds mymaster 1500']
  writeFileSync(
    path,
    [`port ${sentinel}`, 'bind 127.0.0.1', ...settings.map((line) => `sentinel ${line}`), ''].join('\n'),
  )
  const child = startChild(program, [path, '--sentinel'], {cwd: dirname(path)})
  onTestFinished(async () => void (await child.stop()))
  await waitFor('the sentinel knows the replica', async () =>
    (await callOnce(sentinel, 'SENTINEL', 'REPLICAS', 'mymaster').catch(() => '')).includes('master-link-status\r\n$2'),
  )
  return {master, replica, sentinel}
}

/** Three masters, then their three replicas. */
export async function oldCluster(program = 'redis-server'): Promise<{port: number; child: Child}[]> {
  const servers: {port: number; child: Child}[] = []
  for (let i = 0; i < 6; i++) {
    const [port, busPort] = [await freePort(), await freePort()]
    const flags = `--port ${port} --cluster-port ${busPort} --bind 127.0.0.1 --cluster-enabled yes --repl-diskless-sync-delay 0`
    const child = startChild(program, [...flags.split(' '), '--cluster-node-timeout', '2000', '--save', ''], {
      cwd: dirname(newPath('node')),
    })
    onTestFinished(async () => void (await child.stop()))
    await waitFor('it answers', () => callOnce(port, 'PING').catch(() => undefined))
    servers.push({port, child})
  }
  const ports = servers.map(({port}) => port)
  await run('redis-cli', [
    '--cluster',
    'create',
    ...ports.map((port) => `127.0.0.1:${port}`),
    '--cluster-replicas',
    '1',
    '--cluster-yes',
  ])
  for (const port of ports)
    await waitFor('the cluster is up', async () => (await callOnce(port, 'CLUSTER', 'INFO')).includes('state:ok'))
  for (const port of ports.slice(0, 3))
    await waitFor('its replica is in sync', async () => (await callOnce(port, 'INFO')).includes('state=online'))
  return servers
}

export interface Started {
  readonly ended: Promise<Migration>
  readonly notes: string[]
  stop(): Promise<void>
}

const never = new AbortController().signal
const yes = (): Promise<void> => Promise.resolve()

function savedAs(password: string): string {
  const path = newPath('password')
  writeFileSync(path, password)
  return path
}

/** The commands, for the cluster of the node at this port. */
export class Mover {
  readonly dir = newPath('follower')
  password: string | undefined
  readonly #node: string

  constructor(port: number) {
    this.#node = `127.0.0.1:${port}`
  }

  with<T>(work: (target: Target) => Promise<T>): Promise<T> {
    return withTarget({node: this.#node, ...(this.password && {'password-file': savedAs(this.password)})}, work)
  }

  start(url: string, options: Partial<StartOptions> = {}, flags: SourceFlags = {}): Started {
    const [source, abort, notes] = [new Source(parseSource(url, flags)), new AbortController(), [] as string[]]
    const own = {
      source,
      dir: this.dir,
      replaces: false,
      allowsOpen: false,
      scans: false,
      signal: abort.signal,
      confirm: yes,
    }
    const hooks = {onReport: () => undefined, onNote: (line: string) => void notes.push(line)}
    const ended = this.with((target) => startMigration({...own, ...hooks, target, storeSettings, ...options})).finally(
      () => source.close(),
    )
    const settled = ended.catch(() => undefined)
    const stop = async (): Promise<void> => {
      abort.abort()
      await settled
    }
    onTestFinished(stop)
    return {ended, notes, stop}
  }

  /** Resolves when kv has all that the source has. */
  async follow(url: string, options: Partial<StartOptions> = {}, flags: SourceFlags = {}): Promise<Started> {
    const started = this.start(url, options, flags)
    await Promise.race([this.caughtUp(), started.ended])
    return started
  }

  status(): Promise<Status> {
    return this.with((target) => statusOf(target, {}))
  }

  async caughtUp(): Promise<void> {
    await waitFor('kv has caught up', async () => {
      const {phase, lagBytes, isFollowerRunning} = await this.status()
      return phase === 'following' && isFollowerRunning && lagBytes === 0
    })
  }

  during<T>(work: (context: {target: Target; source: Source; migration: Migration}) => Promise<T>): Promise<T> {
    return this.with(async (target) => {
      const migration = (await target.follow()).migration!
      const source = sourceOf(migration, {})
      return work({target, source, migration}).finally(() => source.close())
    })
  }

  verify() {
    return this.during((context) => verifyMigration({...context, signal: never, onProgress: () => undefined}))
  }

  cutover(options: Partial<CutoverOptions> = {}) {
    const own = {fences: true, maxPauseMs: 4_000, signal: never, confirm: yes}
    return this.during((context) => cutOver({...context, ...own, ...options}))
  }

  takeOver(options: Partial<CutoverOptions> = {}) {
    const own = {fences: true, maxPauseMs: 4_000, signal: never, confirm: yes}
    return this.during((context) => takeOver({...context, ...own, ...options}))
  }

  abort(confirm: (text: string) => Promise<void> = yes) {
    return this.during((context) => abortMigration({...context, confirm}))
  }
}
