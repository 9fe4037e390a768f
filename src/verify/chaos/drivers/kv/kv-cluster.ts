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
  /** The buckets that the workload uses most. If the list is empty, any bucket may be moved. */
  hotBuckets(): readonly number[]
}

export interface KvDriverOptions extends DriverOptions {
  /** The buckets that the workload uses most, for the fault `move`. Without them, any bucket may be moved. */
  hotBuckets?(): readonly number[]
  readonly tls?: TlsFiles | undefined
}

/** The number of extra places, for nodes that join during the run. */
const SPARES = 2
/** A node's peer port is its client port plus this offset. */
const PEER_OFFSET = 100
/** How long the cluster may need to recover after a fault has ended. Lagging replicas are removed after 1 s. */
const CALM_MS = 2 * LEASE_MS_MAX
const REMOVE_TIMEOUT_MS = 60_000

export class KvCluster implements FaultyCluster {
  readonly processes: Processes
  readonly network = new Network()
  readonly ports: Ports
  readonly places: KvPlace[] = []
  readonly proxies: ProxyPlace[] = []
  /**
   * `ms` covers the handover, which is the part worth interrupting. The node then stays 2 s longer to redirect clients.
   */
  readonly stopping = {isHandover: true, ms: 1_500}
  /** One sentence for each process that exited unexpectedly or could not start. */
  readonly crashes: string[] = []
  /** While true, clients start no operation. */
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

  /** One sentence if any node has caught an exception in a request, and otherwise none. */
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
      // Set both variables even without injected bugs, so that the nodes do not inherit the tester's values.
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

  /**
   * Starts a node at this place. The first one creates the cluster, and the others join. Errors: as `KvPlace.start`.
   */
  async start(place: ProcessPlace): Promise<void> {
    const isFounder = !this.#hasFounded
    this.#hasFounded = true
    await place.start(() => (isFounder ? [] : this.joinable(place)))
  }

  /** The addresses through which a starting node can join the cluster. */
  joinable(except: ProcessPlace): Address[] {
    const others = this.places.filter((other) => other !== except && other.role === 'data')
    const usable = others.filter(({state}) => state === 'up')
    // If no other node is up, return those that may be back soon. With no address, the node would create its own
    // cluster.
    return (usable.length > 0 ? usable : others.filter(({state}) => state !== 'off')).map(({address}) => address)
  }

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

  /** Applies an effect to these links, and returns the function that removes it. */
  disturb(effect: LinkEffect, links: readonly LinkName[]): () => void {
    return this.#disturbances.lay(effect, links)
  }

  /**
   * Asks the nodes for the current facts for the fault budget. Null if too little is known. The place `also` counts as
   * up although it has a fault.
   */
  async facts(also?: ProcessPlace): Promise<BudgetFacts | null> {
    const now = this.#options.now()
    const settled = (place: KvPlace): boolean => place.state === 'up' && now - place.disturbedMs >= CALM_MS
    const up = this.places.filter((place) => place === also || (!place.isBusy && settled(place)))
    const disturbed = this.#disturbances.links()
    const calm = calmPlaces({up: up.map(({name}) => name), disturbed})
    const asked = up.filter(({name}) => calm.has(name))
    const states = await statesOf(asked)
    // A node is not calm after all if it does not answer, is not admitted or knows no leader.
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

  /** True if no place or link has a fault, or had one within CALM_MS. */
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

  /**
   * Removes a node that will not come back, retrying until the cluster has noticed that it is down. Errors: E_TIMEOUT.
   */
  async replace(_: ProcessPlace, id: string): Promise<void> {
    const until = this.#options.now() + REMOVE_TIMEOUT_MS
    for (;;) {
      const link = this.link()
      try {
        return await removeNode(link, id, {timeoutMs: REMOVE_TIMEOUT_MS, signal: this.#abort.signal})
      } catch (error) {
        // The cluster refuses while it counts the node as up. During a partition, there may be no answer at all.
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

/** True if the node is a member and knows a leader. */
function isSound(state: ClusterState | undefined): boolean {
  return state !== undefined && state.isAdmitted && state.leader !== null
}
