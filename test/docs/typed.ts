/**
 * Runs the commands of a page of the manual one after the other, as a reader would type them. Servers keep running in
 * the background, and every other command must exit 0. Only two things differ from the page: its ports are replaced by
 * free ones, and its `./` is a temporary folder.
 */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {rawConnection} from '../support/raw-connection.ts'
import {run, startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {waitFor} from '../support/wait.ts'

/** Serve until they are stopped. */
const SERVING = /^(kv (start|node start|log start|proxy)|redis-server)\b/
const FOLLOWING = /^kv migrate start\b/
/** Show something until Ctrl-C. */
const ENDLESS = /^kv (log tail .*-f|top|repl)\b/
const PORT = /\b(?:7[34]|2?63)\d\d\b/g
const COMMAND_TIMEOUT_MS = 120_000

export interface Block {
  readonly line: number
  readonly commands: readonly string[]
}

/** Blocks of commands in this language (`` for those that name none), with continuation lines put together. */
export function blocksOf(path: string, language: string): Block[] {
  const blocks: Block[] = []
  let open: {line: number; language: string; lines: string[]} | undefined
  for (const [index, text] of readFileSync(REPO_ROOT + path, 'utf8')
    .split('\n')
    .entries()) {
    if (!text.startsWith('```')) open?.lines.push(text)
    else if (!open) open = {line: index + 1, language: text.slice(3), lines: []}
    else {
      const commands = open.lines.map(commandOf).filter((command) => command !== '')
      if (open.language === language) blocks.push({line: open.line, commands})
      open = undefined
    }
  }
  return blocks
}

/** As it would be typed with kv on the PATH; without a remark at its end. */
function commandOf(line: string): string {
  return line
    .replace(/\s{2,}#.*$/, '')
    .replace(/^#.*$/, '')
    .replaceAll('./bin/kv', 'kv')
    .trim()
}

export class Typist {
  readonly #folder: string
  readonly #ports: Map<string, number>
  readonly #serving: Child[] = []
  /** True after `kv start`, which the other commands find by themselves. */
  #hasServer = false

  /** `ports`: those of servers that run already, by the page's number for them. */
  constructor(folder: string, ports: Readonly<Record<string, number>> = {}) {
    this.#ports = new Map(Object.entries(ports))
    this.#folder = folder
  }

  /**
   * Runs one line; throws what it printed if it does not do what it should. Returns the output of a command that ends
   * by itself.
   */
  async type(line: string): Promise<string> {
    const text = await this.#withOurPorts(line)
    if (SERVING.test(line)) await this.#serve(text)
    else if (FOLLOWING.test(line)) this.#serving.push(startChild('bash', ['-c', `exec ${text}`], this.#where))
    else if (ENDLESS.test(line)) await this.#look(text)
    else return this.#finish(line, text)
    return ''
  }

  async #finish(line: string, text: string): Promise<string> {
    const {exit, stdout, stderr} = await run('bash', ['-c', text], {...this.#where, timeoutMs: COMMAND_TIMEOUT_MS})
    if (exit !== 0) throw new Error(`"${line}" ended with ${exit}:\n${stdout}${stderr}`)
    return stdout
  }

  async end(): Promise<void> {
    await Promise.all(this.#serving.map((child) => child.stop(1)))
  }

  get #where(): {cwd: string; env: Record<string, string>} {
    const path = `${join(REPO_ROOT, 'bin')}:${process.env['PATH'] ?? ''}`
    // Without --node the page means the port that everybody knows.
    const node = this.#hasServer ? '' : `127.0.0.1:${this.#ports.get('7379') ?? 7379}`
    return {cwd: this.#folder, env: {PATH: path, KV_NODE: node, KV_COMMAND: 'kv', TERM: 'dumb'}}
  }

  async #withOurPorts(line: string): Promise<string> {
    for (const port of line.match(PORT) ?? []) if (!this.#ports.has(port)) this.#ports.set(port, await freePort())
    return line.replace(PORT, (port) => String(this.#ports.get(port)))
  }

  async #serve(text: string): Promise<void> {
    const isServer = text.startsWith('kv start')
    this.#hasServer ||= isServer
    const words = text.includes('--port')
      ? text
      : `${text} --port ${await this.#withOurPorts(isServer ? '6379' : '7379')}`
    const port = Number(/--port (\d+)/.exec(words)![1])
    const more = text.startsWith('kv') ? '--log-level warn' : '--bind 127.0.0.1'
    const child = startChild('bash', ['-c', `exec ${words} ${more}`], this.#where)
    this.#serving.push(child)
    await waitFor(
      `"${text}" serves`,
      () => {
        if (child.process.exitCode !== null) throw new Error(`"${text}" ended:\n${child.stdout()}${child.stderr()}`)
        return isServer ? child.stdout().includes('is ready') : isServing(port).catch(() => undefined)
      },
      {timeoutMs: COMMAND_TIMEOUT_MS},
    )
  }

  /** It must show something, and end when it is told to. */
  async #look(text: string): Promise<void> {
    const child = startChild('bash', ['-c', `exec ${text}`], this.#where)
    await waitFor(`"${text}" shows something`, () => {
      if (child.process.exitCode !== null && child.process.exitCode !== 0)
        throw new Error(`"${text}" ended:\n${child.stdout()}${child.stderr()}`)
      return child.stdout() !== '' || child.process.exitCode === 0 || undefined
    })
    await child.stop()
  }
}

/** As the node says it when it has read its data. Rejects while nobody listens. */
async function isServing(port: number): Promise<boolean> {
  const connection = await rawConnection(port)
  try {
    return !(await connection.call('PING')).startsWith('-LOADING')
  } finally {
    connection.close()
  }
}
