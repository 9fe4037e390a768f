/**
 * A cluster of real kv processes on this machine, connected through the tester's proxies. All places are known from the
 * start, including those of nodes that join later, so every link has its proxy before the first process runs. This file
 * has the operations that faults need. kv-faults.ts decides which to use, when and for how long.
 */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import {formatAddress, type Address} from '../../../../base/address.ts'
import {removeNode} from '../../../../cli/node/remove.ts'
import type {ClusterLink} from '../../../../tools/cluster/cluster-link.ts'
import {LEASE_MS_MAX} from '../../../../constants.ts'
import {DATABASE_BUCKETS} from '../../../workload/databases.ts'
import {pause} from '../../deadline.ts'
import {calmPlaces, type BudgetFacts} from '../../budget.ts'
import {Disturbances} from '../disturbances.ts'
import {KvPlace, type TlsFiles} from './kv-place.ts'
import {newestOf, stateOf, statesOf} from './kv-states.ts'
import {DISTURBED_PROXIES, PROXY_NAMES, ProxyPlace} from './kv-proxies.ts'
import type {PlaceOptions, ProcessPlace} from '../place.ts'
import {Ports} from '../ports.ts'
import {Processes} from '../processes.ts'
import {demoteThreads} from './priorities.ts'
import {Network, type LinkEffect, type LinkName} from '../proxy.ts'
import {linkTo} from '../../../../cli/connection/connect.ts'
import type {FsyncMode} from '../../../../base/fsync-mode.ts'
import type {ClusterState} from '../../../../tools/cluster/cluster-state.ts'
import type {FaultyCluster, FaultTools} from '../cluster.ts'
import type {DriverOptions} from '../../driver.ts'

export interface KvFaultTools extends FaultTools<KvCluster> {
  /** Buckets that are used much; empty: any. */
  hotBuckets(): readonly number[]
}

export interface KvDriverOptions extends DriverOptions {
  /** Buckets that are used much, for `move`; without it any may be moved. */
  hotBuckets?(): readonly number[]
  readonly tls?: TlsFiles | undefined
}

/** Nodes that may join beside those of the beginning. */
const SPARES = 2
/** Ports for peers lie so far above those for clients. */
const PEER_OFFSET = 100
/** How long the cluster may need to be done with a disturbance that is over: late copies are taken out after 1 s. */
const CALM_MS = 2 * LEASE_MS_MAX
const REMOVE_TIMEOUT_MS = 60_000

export class KvCluster implements FaultyCluster {
  readonly processes: Processes
  readonly network = new Network()
  readonly ports: Ports
  readonly places: KvPlace[] = []
  readonly proxies: ProxyPlace[] = []
  /** It stays 2 s longer to tell clients where its buckets are; what matters comes first. */
  readonly stopping = {isHandover: true, ms: 1_500}
  /** Ends of processes that nobody asked for, one sentence each. */
  readonly crashes: string[] = []
  /** Clients are to begin nothing. */
  isResting = false
  readonly #options: KvDriverOptions
  readonly #disturbances: Disturbances
  readonly #abort = new AbortController()
  #hasFounded: boolean

  constructor(options: KvDriverOptions) {
    this.#options = options
    this.processes = new Processes(options.folder)
    this.ports = new Ports(options.earlierPorts)
    this.#hasFounded = options.earlierPorts !== undefined
    this.#disturbances = new Disturbances(this.network, () => options.now(), CALM_MS)
  }

  get #faultLog(): string {
    return join(this.#options.folder, 'faults.log')
  }

  /** The faults that nodes have contained, as one sentence or none. */
  get faults(): string[] {
    return existsSync(this.#faultLog) ? [`a request has failed inside a node; see ${this.#faultLog}`] : []
  }

  /**
   * Takes ports, opens the proxies, starts the guardian; no node runs yet. Errors: E_PORT_IN_USE, those of the disk.
   */
  async prepare(): Promise<void> {
    const {nodes, hasLogNode, replicas, fsync, folder, plants, isStandalone, isSpread} = this.#options
    demoteThreads()
    await this.processes.begin()
    const {ports} = this
    const names = Array.from({length: nodes + SPARES}, (_, i) => `n${i + 1}`)
    if (hasLogNode) names.push('log')
    const plan: {name: string; port: number}[] = []
    for (const name of names) plan.push({name, port: await ports.take(PEER_OFFSET)})
    for (const [i, {name, port}] of plan.entries()) {
      const via: string[] = []
      for (const other of plan) {
        if (other.name === name) continue
        const target = {host: '127.0.0.1', port: other.port + PEER_OFFSET}
        const viaPort = await this.network.open(name, other.name, target)
        via.push(`${formatAddress(target)}=${formatAddress({host: '127.0.0.1', port: viaPort})}`)
      }
      // Also when there are none: those of the tester's own environment are not the nodes'.
      const planting = {KV_PLANT: plants.join(','), KV_ALLOW_PLANTS: plants.length > 0 ? '1' : ''}
      this.places.push(
        new KvPlace(
          {
            ...{name, role: name === 'log' ? 'log' : 'data', isSpare: name !== 'log' && i >= nodes},
            ...{port, peerPort: port + PEER_OFFSET, folder, replicas, fsync, tls: this.tls},
            standalonePort: isStandalone && name !== 'log' ? await ports.take() : undefined,
            isSpread: isSpread === true && name !== 'log',
            env: {...planting, KV_FAULT_LOG: this.#faultLog, KV_PEER_VIA: via.join(',')},
            now: () => this.#options.now(),
            crashed: (text) => this.#crashed(text),
          },
          this.processes,
        ),
      )
    }
    if (this.#options.hasProxies) for (const name of PROXY_NAMES) await this.#prepareProxy(name, await ports.take())
  }

  async #prepareProxy(name: string, port: number): Promise<void> {
    const via: Record<number, number> = {}
    for (const {name: node, standalone} of this.places)
      if (standalone) via[standalone.port] = await this.network.open(name, node, standalone)
    const options: PlaceOptions = {
      ...{name, port, role: 'proxy', isSpare: false, folder: this.#options.folder},
      now: () => this.#options.now(),
      crashed: (text) => this.#crashed(text),
    }
    this.proxies.push(new ProxyPlace(options, via, this.processes))
  }

  #crashed(text: string): void {
    this.crashes.push(text)
    this.#options.event(text)
  }

  get outsiders(): readonly string[] {
    return this.#options.hasProxies ? DISTURBED_PROXIES : []
  }

  /** Starts a node there: the first one founds the cluster, the others join it. Errors: as `KvPlace.start`. */
  async start(place: ProcessPlace): Promise<void> {
    const isFounder = !this.#hasFounded
    this.#hasFounded = true
    await place.start(() => (isFounder ? [] : this.joinable(place)))
  }

  /** Where one that comes (back) may ask for its cluster. */
  joinable(except: ProcessPlace): Address[] {
    const others = this.places.filter((other) => other !== except && other.role === 'data')
    const usable = others.filter(({state}) => state === 'up')
    // While all others are away it asks those that may be back soon; without anybody to ask it would found a cluster of
    // its own.
    return (usable.length > 0 ? usable : others.filter(({state}) => state !== 'off')).map(({address}) => address)
  }

  /** When its changes are safe on disk. */
  get fsync(): FsyncMode {
    return this.#options.fsync ?? 'everysec'
  }

  get tls(): TlsFiles | undefined {
    return this.#options.tls
  }

  get isStandalone(): boolean {
    return this.#options.isStandalone === true
  }

  get dataPlaces(): KvPlace[] {
    return this.places.filter(({role}) => role === 'data')
  }

  get log(): KvPlace | undefined {
    return this.places.find(({role}) => role === 'log')
  }

  placeOf(id: string | null): KvPlace | undefined {
    return id === null ? undefined : this.places.find(({nodeId}) => nodeId === id)
  }

  /** Lays an effect on these links. Returns what ends it. */
  disturb(effect: LinkEffect, links: readonly LinkName[]): () => void {
    return this.#disturbances.lay(effect, links)
  }

  /**
   * What the budget is judged by, as fresh as can be, or null if too little is known now. `also`: a place that counts
   * as up though something is being done to it.
   */
  async facts(also?: ProcessPlace): Promise<BudgetFacts | null> {
    const now = this.#options.now()
    const settled = (place: KvPlace): boolean => place.state === 'up' && now - place.disturbedMs >= CALM_MS
    const up = this.places.filter((place) => place === also || (!place.isBusy && settled(place)))
    const disturbed = this.#disturbances.links()
    const calm = calmPlaces({up: up.map(({name}) => name), disturbed})
    const asked = up.filter(({name}) => calm.has(name))
    const states = await statesOf(asked)
    // Who is said to be calm and does not answer is not.
    const silent = asked.filter((place) => place !== also && !isSound(states.get(place.name)))
    const newest = newestOf(states.values())
    if (!newest) return null
    const nameOf = (id: string | undefined): string => this.placeOf(id ?? null)?.name ?? ''
    const ids = new Map(newest.members.map(({slot, id}) => [slot, id]))
    const copySets = new Map<string, readonly string[]>()
    const databaseMasters = new Map<number, string>()
    for (const [first, last, master, replicas] of newest.ranges) {
      for (const bucket of DATABASE_BUCKETS)
        if (bucket >= first && bucket <= last) databaseMasters.set(bucket, nameOf(ids.get(master)))
      const slots = [master, ...replicas].filter((slot) => slot >= 0)
      copySets.set(slots.join(), [...new Set(slots.map((slot) => nameOf(ids.get(slot))))])
    }
    return {
      up: up.filter((place) => !silent.includes(place)).map(({name}) => name),
      disturbed,
      leader: nameOf(newest.leader ?? undefined) || null,
      voters: newest.members.filter(({isVoter}) => isVoter).map(({id}) => nameOf(id)),
      ...(this.isStandalone && {databaseMasters}),
      copySets: [...copySets.values()],
      hasLeftovers: newest.members.some(({id, isDown, isLeaving}) => isDown || isLeaving || nameOf(id) === ''),
    }
  }

  /** Nothing is being done to any place or link, nor was a moment ago. */
  get isCalm(): boolean {
    const now = this.#options.now()
    const places = this.places.filter(({state}) => state !== 'off')
    const isAtRest = places.every(
      ({state, isBusy, disturbedMs}) => state === 'up' && !isBusy && now - disturbedMs >= CALM_MS,
    )
    return isAtRest && this.#disturbances.links().length === 0
  }

  /** The place of the leader, as the nodes that answer know. */
  async leader(): Promise<KvPlace | undefined> {
    const states = await statesOf(this.places.filter(({state}) => state === 'up'))
    const newest = [...states.values()].sort((a, b) => b.term - a.term)[0]
    return this.placeOf(newest?.leader ?? null)
  }

  /** A link for the operator's commands, to nodes that are up. */
  link(): ClusterLink {
    const up = this.dataPlaces.filter(({state}) => state === 'up')
    return linkTo({node: up.map(({address}) => formatAddress(address)).join(','), ...this.tls})
  }

  /** The cluster forgets the node that will not come back, once it has noticed that it is gone. Errors: E_TIMEOUT. */
  async replace(_: ProcessPlace, id: string): Promise<void> {
    const until = this.#options.now() + REMOVE_TIMEOUT_MS
    for (;;) {
      const link = this.link()
      try {
        return await removeNode(link, id, {timeoutMs: REMOVE_TIMEOUT_MS, signal: this.#abort.signal})
      } catch (error) {
        // As long as it counts as up the cluster refuses; in a partition nobody may answer.
        if (this.#options.now() > until || this.#abort.signal.aborted) throw error
      } finally {
        link.close()
      }
      await pause(LEASE_MS_MAX / 4)
    }
  }

  /** Aborted when everything ends. */
  get signal(): AbortSignal {
    return this.#abort.signal
  }

  /** State as one place sees it. Errors: as `stateOf`. */
  stateAt(place: KvPlace): Promise<ClusterState> {
    return stateOf(place)
  }

  logFolder(): string | null {
    return this.log ? join(this.#options.folder, 'log') : null
  }

  async end(): Promise<void> {
    this.#abort.abort()
    this.network.close()
    await this.processes.end()
    for (const place of this.places) if (place.state !== 'off') place.state = 'down'
  }
}

/** It is a member, and knows of a leader. */
function isSound(state: ClusterState | undefined): boolean {
  return state !== undefined && state.isAdmitted && state.leader !== null
}
