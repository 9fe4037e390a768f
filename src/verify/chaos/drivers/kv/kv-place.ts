/** A place in a cluster of kv processes. The node reports on stdout when it serves, or why it does not. */
import {mkdirSync} from 'node:fs'
import {join} from 'node:path'
import {formatAddress, type Address} from '../../../../base/address.ts'
import {readAccess} from '../../../../cli/connection/connect.ts'
import {ProcessPlace, type PlaceOptions, type StartProblem} from '../place.ts'
import {PreloadControl} from './preload-control.ts'
import {type Processes, type Running} from '../processes.ts'
import {launcher} from '../../../../cli/framework/launcher.ts'
import {SPREAD_DATABASE} from '../../../workload/databases.ts'
import type {FsyncMode} from '../../../../base/fsync-mode.ts'
import type {Prng} from '../../../../base/prng.ts'
import type {Access} from '../../../../client/connection/access.ts'
import type {NodeEvent} from '../../../../cli/node/run.ts'

/** Transient start errors: the cluster is unreachable, or the place's previous process has not quite exited. */
const PASSING: ReadonlySet<string> = new Set(['E_JOIN', 'E_PORT_IN_USE', 'E_DATA_DIR_IN_USE', 'E_LOG_IN_USE'])

/**
 * These flags make the data log delete old segments all the time. So the final comparison depends on the snapshots that
 * the log requested during the run.
 */
const KEEP_LITTLE = ['--segment-size', '1mb', '--keep-bytes', '4mb']

/** The one certificate that all nodes and clients use. The keys are the flags' names. */
export type TlsFiles = Readonly<Record<'ca' | 'cert' | 'cert-key', string>>

/** Takes only the TLS settings, because a password in the environment is meant for another cluster. Errors: E_TLS. */
export function accessBy(tls: TlsFiles | undefined): Access {
  return {tls: tls && readAccess(tls).tls}
}

export interface KvPlaceOptions extends PlaceOptions {
  readonly tls?: TlsFiles | undefined
  readonly peerPort: number
  readonly standalonePort?: number | undefined
  readonly isSpread?: boolean
  readonly replicas: number
  /** The fsync mode with which this node creates a cluster. Undefined means the default. */
  readonly fsync?: FsyncMode | undefined
  readonly env: Readonly<Record<string, string>>
}

export class KvPlace extends ProcessPlace {
  readonly access: Access
  /** The `--load` path of the place's next process. */
  load: string | null = null
  /** The `--bootstrap-expect` of the place's next process. */
  expects: number | null = null
  /** The memory limit of the place's next process, with the policy `volatile-lru`. 0 means no limit. */
  maxMemoryBytes = 0
  /** True while the tester keeps the process's main thread busy. */
  isOccupied = false
  readonly #kv: KvPlaceOptions
  /** Injects faults into the process's clock, main thread and disk. */
  readonly #preload: PreloadControl
  #isDiskFull = false
  #wipedId: string | null = null
  /** When the simulated machine went to sleep, in monotonic ms. Null while it is awake. */
  #sleepsSince: number | null = null

  constructor(options: KvPlaceOptions, processes: Processes) {
    super(options, processes)
    this.#kv = options
    this.access = accessBy(options.tls)
    this.#preload = new PreloadControl(join(options.folder, 'preload', options.name))
  }

  get standalone(): Address | undefined {
    const port = this.#kv.standalonePort
    return port === undefined ? undefined : {host: this.address.host, port}
  }

  protected override launch(others: readonly Address[]): Running {
    mkdirSync(this.dataDir, {recursive: true})
    const preload = this.#preload.forProcess()
    const {tls} = this.#kv
    const secure = tls ? ['--tls-only', '--tls-ca', tls.ca, '--tls-cert', tls.cert, '--tls-key', tls['cert-key']] : []
    const args = [...preload.args, launcher(), ...this.#args(others), ...secure]
    const env = {...this.#kv.env, ...preload.env}
    return this.processes.start({...{name: this.name, command: process.execPath, args, env, hasChannel: true}})
  }

  /** Like `pause`, but the process's monotonic clock also stops until `resume`. */
  sleep(): void {
    this.pause()
    this.#sleepsSince = this.#kv.now()
  }

  /** Keeps the process's main thread computing until `resume`. Its other threads run on. The place counts as paused. */
  occupy(): void {
    this.state = 'paused'
    this.isOccupied = this.#preload.isBusy = true
  }

  override resume(): void {
    this.isOccupied = this.#preload.isBusy = false
    if (this.#sleepsSince !== null) this.#preload.slept(this.#kv.now() - this.#sleepsSince)
    this.#sleepsSince = null
    super.resume()
  }

  /**
   * Simulates a power cut on the files of the process, which must be dead. `prng` chooses which unsynced data is lost.
   * With null, all of it is lost. Returns the number of unsynced bytes. Errors: those of the disk.
   */
  losePower(prng: Prng | null): number {
    return this.#preload.losePower(this.dataDir, prng)
  }

  /**
   * Takes over a data dir that was copied from an earlier sitting, and counts it as synced. Errors: those of the disk.
   */
  adoptDataDir(): void {
    this.state = 'down'
    this.#preload.noteSynced(this.dataDir)
  }

  override wipe(): void {
    super.wipe()
    this.#preload.forgetFiles()
    this.#wipedId = this.nodeId
  }

  /** True while `nodeId` still names the node whose disk was emptied. A process that starts here is another node. */
  get isWiped(): boolean {
    return this.nodeId === this.#wipedId
  }

  /** While true, the process's writes to files fail with ENOSPC. */
  set isDiskFull(isFull: boolean) {
    this.#isDiskFull = this.#preload.isDiskFull = isFull
  }

  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  protected override async ready(running: Running): Promise<StartProblem | null> {
    const said = await running.line(firstEvent)
    if (said === undefined) return this.endedEarly(running)
    if ('error' in said) return {message: said.error.message, isPassing: PASSING.has(said.error.code)}
    this.nodeId = said.nodeId
    return null
  }

  #args(others: readonly Address[]): string[] {
    const {role, port, peerPort, replicas, fsync} = this.#kv
    const {dataDir} = this
    const own =
      role === 'log'
        ? ['log', 'start', '--dir', dataDir, '--log-ack', 'sync', ...KEEP_LITTLE]
        : ['node', 'start', '--data-dir', dataDir, '--save-file', this.saveFile, '--replicas', String(replicas)]
    const founding = role === 'data' && others.length === 0 && fsync !== undefined ? ['--fsync', fsync] : []
    if (this.load !== null) founding.push('--load', this.load)
    if (this.expects !== null) founding.push('--bootstrap-expect', String(this.expects))
    if (this.maxMemoryBytes > 0)
      own.push('--max-memory', String(this.maxMemoryBytes), '--max-memory-policy', 'volatile-lru')
    const joining = others.length > 0 ? ['--join', others.map(formatAddress).join(',')] : []
    const ports = ['--host', this.address.host, '--port', String(port), '--peer-port', String(peerPort)]
    if (this.standalone) ports.push('--standalone-port', String(this.standalone.port))
    if (this.#kv.isSpread) founding.push('--spread', String(SPREAD_DATABASE))
    return [...own, ...founding, ...ports, ...joining, '--log-level', 'info', '--json', '--stop-with-parent']
  }

  /** Written by the last node of a cluster that stops gracefully. */
  get saveFile(): string {
    return join(this.dataDir, 'kv.save')
  }
}

type Started = NodeEvent & {readonly event: 'started'}
type Failed = {readonly error: {readonly code: string; readonly message: string}}

/** Parses a line of stdout if it reports that the node has started, or has failed to. */
function firstEvent(line: string): Started | Failed | undefined {
  let said: Partial<Started> & Partial<Failed>
  try {
    said = JSON.parse(line) as typeof said
  } catch {
    return undefined
  }
  if (said.error) return {error: said.error}
  return said.event === 'started' ? (said as Started) : undefined
}
