/** The three nodes of the README's cluster on separate machines, each as a process of `kv node start`. */
import {onTestFinished, expect} from 'vitest'
import {kv, startKv} from '../../cli/kv-command.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import type {Child} from '../../support/child.ts'

export const PATIENCE = {timeoutMs: 90_000, intervalMs: 50}

export class Line {
  readonly port: number
  readonly standalonePort: number
  readonly address: string
  /** Like systemd's `Restart=on-failure`. */
  isSupervised = false
  child!: Child
  readonly #args: readonly string[]

  constructor(port: number, standalonePort: number, flags: readonly string[]) {
    this.port = port
    this.standalonePort = standalonePort
    this.address = `127.0.0.1:${port}`
    this.#args = ['node', 'start', '--json', '--port', `${port}`, '--standalone-port', `${standalonePort}`, ...flags]
  }

  /** Resolves when a person would type the next line. */
  async start(): Promise<void> {
    const child = this.#launch()
    const hasSettled = (): boolean => {
      expect(child.process.exitCode, child.stdout()).toBeNull()
      return child.stdout().includes('"started"') || child.stderr().includes('as before')
    }
    await waitFor('the node serves, or says for which node it waits', hasSettled, PATIENCE)
  }

  #launch(): Child {
    this.child = startKv(this.#args)
    void this.child.exited.then((code) => void (this.isSupervised && code !== 0 && this.#launch()))
    return this.child
  }

  end(signal: NodeJS.Signals): Promise<number | string> {
    this.isSupervised = false
    this.child.process.kill(signal)
    return this.child.exited
  }
}

/** `flags` go to the first line. */
export async function threeLines(...flags: string[]): Promise<{lines: Line[]; folder: string}> {
  const folder = tempDir('lines').path
  const lines: Line[] = []
  onTestFinished(() => killAll(lines))
  for (const name of ['n1', 'n2', 'n3']) {
    const own = lines[0] ? ['--join', lines[0].address] : ['--spread', '0', ...flags]
    lines.push(new Line(await freePort(), await freePort(), ['--data-dir', `${folder}/data/${name}`, ...own]))
    await lines.at(-1)!.start()
  }
  expect(await kv(['cluster', 'check', '--wait', '--node', lines[0]!.address], PATIENCE)).toMatchObject({exit: 0})
  return {lines, folder}
}

export async function killAll(lines: readonly Line[]): Promise<void> {
  await Promise.all(lines.map((line) => line.end('SIGKILL')))
}
