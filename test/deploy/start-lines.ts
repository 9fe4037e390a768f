/**
 * Runs the start lines of the deployment files as plain processes. Each machine's paths move into a temporary folder,
 * its name becomes 127.0.0.1, and flags replace its ports with free ones. Everything else is as the file has it.
 */
import {mkdirSync, readFileSync, writeFileSync} from 'node:fs'
import {dirname} from 'node:path'
import {expect, onTestFinished} from 'vitest'
import NodeStart from '../../commands/node/start.ts'
import {runHere} from '../cli/config/support.ts'
import {startKv} from '../cli/kv-command.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import type {ConfigReport} from '../../src/cli/config/check-config.ts'

export const DEPLOY = `${REPO_ROOT}src/deploy`
const ROOTS =
  /(?<![\w/.-])\/(etc\/kv|data|backups|run\/secrets|run\/credentials|run\/kv-proxy|var\/lib\/kv-log|var\/lib\/kv)\b/g
const PORT_FLAGS = ['standalone-port', 'sentinel-port', 'replica-port', 'admin-port']

export function deployed(name: string): string {
  return readFileSync(`${DEPLOY}/${name}`, 'utf8')
}

/** A program with what surrounds it. `files`: by absolute path; a path that ends in / is a folder. */
export interface Line {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly files: Readonly<Record<string, string>>
}

export interface Started {
  readonly port: number
  readonly standalonePort: number
  readonly sentinelPort: number
  readonly adminPort: number
  /** What --check-config says about the line, with its own ports and addresses. */
  readonly values: Readonly<Record<string, string>>
  readonly env: Line['env']
}

export class Machines {
  readonly #folder = tempDir('machines')
  readonly #ports: ReadonlyMap<string, number>

  /** `hosts`: the names or addresses by which the files know the nodes. */
  static async named(hosts: readonly string[]): Promise<Machines> {
    return new Machines(new Map(await Promise.all(hosts.map(async (host) => [host, await freePort()] as const))))
  }

  private constructor(ports: ReadonlyMap<string, number>) {
    this.#ports = ports
    onTestFinished(() => this.#folder.remove())
  }

  pathOn(machine: string, path: string): string {
    return `${this.#folder.path}/${machine}${path}`
  }

  /** Writes the line's files, and returns it as it runs here. */
  place(machine: string, {args, env, files}: Line): Omit<Line, 'files'> {
    const local = (text: string): string =>
      [...this.#ports]
        .reduce((done, [host, port]) => done.replaceAll(`${host}:7379`, `127.0.0.1:${port}`), text)
        .replace(ROOTS, (path) => this.pathOn(machine, path))
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(this.pathOn(machine, `${path}x`)), {recursive: true})
      if (!path.endsWith('/')) writeFileSync(this.pathOn(machine, path), local(text))
    }
    const variables = Object.entries(env).map(([name, value]) => [name, local(value)])
    return {args: args.map(local), env: Object.fromEntries(variables) as Line['env']}
  }

  /** Starts a line of `kv proxy`, and resolves to its port. */
  startProxy(line: Line): Promise<number> {
    return this.#startBeside('proxy', line, {})
  }

  /** Starts a line of `kv log start`, and resolves to its port when it has joined. */
  startLog(line: Line): Promise<number> {
    return this.#startBeside('log', line, {announce: '127.0.0.1'})
  }

  async #startBeside(machine: string, line: Line, more: Readonly<Record<string, string>>): Promise<number> {
    const {args, env} = this.place(machine, line)
    const own = {host: '127.0.0.1', port: 0, 'admin-host': '127.0.0.1', 'admin-port': 0, ...more}
    const isOwn = (word = ''): boolean => word.slice(2).split('=')[0]! in own
    const kept = args.filter((word, at) => !isOwn(word) && !(isOwn(args[at - 1]) && !args[at - 1]!.includes('=')))
    const child = startKv([...kept, ...Object.entries(own).map(([flag, value]) => `--${flag}=${value}`), '--json'], {
      env,
    })
    onTestFinished(async () => void (child.process.kill('SIGKILL'), await child.exited))
    await waitFor(`the ${machine} starts`, () => child.stdout().includes('\n'))
    expect(child.stdout(), child.stderr()).toContain('"started"')
    return (JSON.parse(child.stdout()) as {port: number}).port
  }

  /** Starts one line for each host, all at once. Resolves when all serve. */
  async start(lines: readonly Line[]): Promise<Started[]> {
    const starts: Promise<Started>[] = []
    for (const [i, [host, port]] of [...this.#ports].entries()) {
      const {args, env} = this.place(host, lines[i]!)
      expect(args.slice(0, 2)).toEqual(['node', 'start'])
      const {stdout} = await runHere(
        NodeStart,
        [...args.slice(2), '--announce=127.0.0.1', '--check-config', '--json'],
        env,
      )
      expect(stdout).toContain('"values"')
      const values = Object.fromEntries(
        (JSON.parse(stdout) as ConfigReport).values.map(({name, value}) => [name, value]),
      )
      const own = {
        host: '127.0.0.1',
        announce: '127.0.0.1',
        port,
        ...('admin-host' in values && {'admin-host': '127.0.0.1'}),
      }
      const flags = [...Object.entries(own), ...PORT_FLAGS.filter((flag) => flag in values).map((flag) => [flag, 0])]
      const kept = args.filter((word, at) => !flags.some(([flag]) => [word, args[at - 1]].includes(`--${flag}`)))
      const child = startKv([...kept, ...flags.map(([flag, value]) => `--${flag}=${value}`), '--json'], {env})
      onTestFinished(async () => void (child.process.kill('SIGKILL'), await child.exited))
      const started = waitFor(`${host} starts`, () => child.stdout().includes('\n')).then(() => {
        expect(child.stdout(), child.stderr()).toContain('"started"')
        return {...(JSON.parse(child.stdout()) as Started), values, env}
      })
      starts.push(started)
    }
    return Promise.all(starts)
  }
}
