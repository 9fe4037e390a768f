/**
 * The driver for clusters of real kv processes. kv-cluster.ts and kv-faults.ts do most of the work.
 */
import {readFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {Prng} from '../../../../base/prng.ts'
import {KvError} from '../../../../errors.ts'
import {FAULT_KINDS, FAULTS} from '../../faults.ts'
import {startAgain, untilWell} from '../cluster.ts'
import {ailmentsOf} from './health.ts'
import {FaultBook} from '../fault-book.ts'
import {FullMemory} from './full-memory.ts'
import {KvCluster} from './kv-cluster.ts'
import {KV_FAULTS} from './kv-faults.ts'
import {accessBy, type TlsFiles} from './kv-place.ts'
import {hashesOf, newestOf, statesOf} from './kv-states.ts'
import {MomentLog} from './moment-log.ts'
import {cutPower} from './power.ts'
import {stopByCommand} from './stop-faults.ts'
import {launcher} from '../../../../cli/framework/launcher.ts'
import type {ClusterLink} from '../../../../tools/cluster/cluster-link.ts'
import {withCluster} from '../../../../cli/connection/connect.ts'
import {formatAddress, type Address} from '../../../../base/address.ts'
import type {Access} from '../../../../client/connection/access.ts'
import type {CopyHash, Driver, FaultKind, FaultRecord, Place} from '../../driver.ts'
import type {Moment} from '../../outages/moments.ts'
import type {Stalls} from '../../outages/stalls.ts'
import type {Complaint} from '../../outages/trouble.ts'
import type {Settings} from '../../settings.ts'
import type {KvDriverOptions, KvFaultTools} from './kv-cluster.ts'

const READY_TIMEOUT_MS = 90_000

export class KvDriver implements Driver {
  readonly name = 'kv'
  readonly version: string
  readonly faultKinds: readonly FaultKind[]
  readonly tls: TlsFiles | undefined
  readonly access: Access
  readonly #cluster: KvCluster
  readonly #book: FaultBook
  readonly #momentLog: MomentLog
  readonly #options: KvDriverOptions

  constructor(options: KvDriverOptions) {
    this.#options = options
    this.version = `kv ${productVersion()}`
    this.faultKinds = FAULT_KINDS.filter((kind) => options.hasLogNode || !FAULTS[kind].needsLogNode)
    this.tls = options.tls
    this.access = accessBy(options.tls)
    this.#cluster = new KvCluster(options)
    this.#book = new FaultBook(() => options.now())
    this.#momentLog = new MomentLog(this.#cluster, () => options.now())
  }

  get places(): readonly Place[] {
    return this.#cluster.places
  }

  get proxies(): readonly Place[] {
    return this.#cluster.proxies
  }

  get moments(): readonly Moment[] {
    return this.#momentLog.moments
  }

  get stalls(): Stalls {
    return this.#momentLog.stalls
  }

  takeDrops(): readonly Complaint[] {
    return this.#momentLog.drops.splice(0)
  }

  get faults(): readonly FaultRecord[] {
    return this.#book.records
  }

  get isResting(): boolean {
    return this.#cluster.isResting
  }

  get crashes(): readonly string[] {
    return [...this.#cluster.crashes, ...this.#cluster.faults]
  }

  get ports(): readonly number[] {
    return this.#cluster.ports.taken
  }

  /** Folder of the data log; null without a log node. */
  get logFolder(): string | null {
    return this.#cluster.logFolder()
  }

  async start(): Promise<void> {
    const cluster = this.#cluster
    await cluster.prepare()
    const places = cluster.places.filter(({isSpare}) => !isSpare)
    if (this.#options.earlierPorts) for (const place of places) place.adoptDataDir()
    else await cluster.start(places.shift()!)
    await Promise.all(places.map((place) => cluster.start(place)))
    await untilWell(
      () => this.ailments(),
      () => this.#options.now(),
      READY_TIMEOUT_MS,
    )
    await this.#momentLog.start()
    const nodes = cluster.places.flatMap(({isSpare, standalone}) => (standalone && !isSpare ? [standalone] : []))
    await Promise.all(cluster.proxies.map((proxy) => proxy.start(() => nodes)))
  }

  /** Creates the helper that keeps the nodes nearly full. */
  fullMemory(settings: Settings): FullMemory {
    return new FullMemory(this.#cluster, settings)
  }

  addresses(): Address[] {
    return this.#cluster.dataPlaces.filter(({state}) => state === 'up').map(({address}) => address)
  }

  inject(kind: FaultKind, prng: Prng): Promise<FaultRecord | null> {
    return this.#book.attempt(kind, () => KV_FAULTS[kind](this.#tools(prng)))
  }

  #tools(prng: Prng): KvFaultTools {
    const {replicas, nodes} = this.#options
    const hotBuckets = (): readonly number[] => this.#options.hotBuckets?.() ?? []
    return {cluster: this.#cluster, prng, replicas, nodes, hotBuckets, event: (text) => this.#options.event(text)}
  }

  async heal(): Promise<void> {
    await this.#book.heal()
    this.#cluster.network.clear()
    // Restart the nodes that exited by themselves, or whose restart failed.
    const gone = this.#cluster.places.filter(({isSpare, state}) => !isSpare && state === 'down')
    await startAgain(this.#cluster, gone, (text) => this.#options.event(text))
  }

  async ailments(): Promise<string[]> {
    return ailmentsOf(this.#cluster)
  }

  async hashes(): Promise<readonly CopyHash[] | null> {
    const states = await statesOf(this.#cluster.places.filter(({state}) => state === 'up'))
    const newest = newestOf(states.values())
    if (!newest) throw new KvError('E_CONNECT', 'No node answers.')
    return hashesOf(newest, (id) => this.#cluster.placeOf(id))
  }

  async describe(): Promise<unknown> {
    const places = this.#cluster.places.filter(({state}) => state !== 'off')
    const states = await statesOf(places.filter(({state}) => state === 'up' || state === 'stopping'))
    return places.map(({name, state, nodeId, address, pid}) => ({
      ...{name, state, nodeId, address, pid, log: this.#cluster.processes.logFile(name)},
      says: states.get(name) ?? null,
    }))
  }

  freeze(): void {
    this.#cluster.processes.freeze()
  }

  async end(): Promise<void> {
    this.#book.close()
    await this.#cluster.end()
  }

  /**
   * Cuts the power of all data nodes at once and restarts them, so that they have only what is on their disks.
   * `mayRest` gives their logs time to sync first. Errors: those of `start`; E_TIMEOUT.
   */
  async restartAll(mayRest = true): Promise<void> {
    const places = this.#cluster.dataPlaces.filter(({state}) => state === 'up')
    await cutPower(this.#cluster, places, new Prng(places.length), mayRest)
    await Promise.all(places.map((place) => this.#cluster.start(place)))
    await untilWell(
      () => this.ailments(),
      () => this.#options.now(),
      READY_TIMEOUT_MS,
    )
  }

  /** Runs `work` with a link to the cluster, as a CLI command would. */
  linked<T>(work: (link: ClusterLink) => Promise<T>): Promise<T> {
    return withCluster({node: this.addresses().map(formatAddress).join(','), ...this.tls}, work)
  }

  /**
   * Replaces `start` for a cluster of one node. The node loads a backup, loses power as soon as it serves, and
   * restarts. Errors: those of `start`.
   */
  async startFrom(backup: string): Promise<void> {
    const cluster = this.#cluster
    await cluster.prepare()
    const place = cluster.dataPlaces[0]!
    place.load = backup
    await cluster.start(place)
    place.load = null
    await cutPower(cluster, [place], new Prng(1), false)
    await place.start(() => [])
  }

  /** Stops the data-log node gracefully, if one runs. Errors: as `stopAll`. */
  async stopLog(): Promise<void> {
    const {log} = this.#cluster
    if (log?.state === 'up') requireGraceful(log, await log.stop())
  }

  /**
   * Stops all nodes gracefully, one by one and the log node first. The last one writes its savefile. Resolves to that
   * node's name. Do not call this during a fault. Errors: E_INTERNAL if a node does not stop gracefully.
   */
  async stopAll(): Promise<string> {
    await this.stopLog()
    const data = this.#cluster.dataPlaces.filter(({state}) => state === 'up')
    for (const place of data) requireGraceful(place, await place.stop())
    return data.at(-1)!.name
  }

  /**
   * Stops all nodes as `kv cluster stop` does. Do not call this during a fault. Errors: those of that command;
   * E_INTERNAL if a node does not stop gracefully.
   */
  async stopTogether(): Promise<void> {
    const places = this.#cluster.places.filter(({state}) => state === 'up')
    await stopByCommand(this.#cluster, places)
    for (const place of places) requireGraceful(place, await place.stop())
  }

  /** Restarts only the node that stopped last, which loads its savefile. Errors: those of `start`. */
  async startLast(name: string): Promise<Address> {
    const place = this.#cluster.places.find((other) => other.name === name)
    if (!place) throw new KvError('E_NOT_FOUND', `There is no node ${name}.`)
    await place.start(() => [])
    return place.address
  }
}

function requireGraceful({name}: Place, code: number | null): void {
  if (code !== 0) throw new KvError('E_INTERNAL', `${name} did not stop gracefully (exit code ${code ?? 'none'}).`)
}

/** Reads kv's version from package.json. */
function productVersion(): string {
  const text = readFileSync(join(dirname(launcher()), '../package.json'), 'utf8')
  return (JSON.parse(text) as {readonly version: string}).version
}
