/** The program of a release, started as its users did. */
import {chmodSync, symlinkSync} from 'node:fs'
import {join} from 'node:path'
import {NodeProcess} from '../e2e/support/processes.ts'
import {startChild, type Child} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {unpack} from './bundle.ts'
import type {NodeAddress} from '../../src/node/options.ts'

/** Unpacks it; returns the path of its `kv`. It runs with the packages of this checkout. */
export function unpackProgram(release: string): string {
  const {path} = tempDir('program')
  unpack(new URL(`./${release}/program.json.zst`, import.meta.url), path)
  symlinkSync(join(REPO_ROOT, 'node_modules'), join(path, 'node_modules'))
  const kv = join(path, 'bin/kv')
  chmodSync(kv, 0o755)
  return kv
}

/** A node whose version changes from one start to the next. */
export class VersionedNode extends NodeProcess {
  /** The `kv` of its next start. */
  kv: string
  /** More flags of its next start. */
  flags: readonly string[] = []
  readonly #command: readonly string[]

  /** `command`: what starts it, without port and seeds. */
  constructor(port: number, kv: string, command: readonly string[]) {
    super(port, {})
    this.kv = kv
    this.#command = command
  }

  protected override launch(join: readonly NodeAddress[]): Child {
    const seeds = join.length === 0 ? [] : ['--join', join.map(({host, port}) => `${host}:${port}`).join(',')]
    return startChild(this.kv, [...this.#command, ...this.flags, '--port', `${this.port}`, '--json', ...seeds])
  }

  /** Starts the process, and does not wait until it serves. */
  begin(): void {
    this.child = this.launch([])
  }

  /** Stops it in good order and starts it as this version. Returns the exit code of the old process. */
  async restartAs(kv: string, others: readonly number[]): Promise<number | string> {
    const code = await this.stop()
    this.kv = kv
    await this.start(others)
    return code
  }
}
