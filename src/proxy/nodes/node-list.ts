/**
 * The standalone ports that the proxy knows, and which of them a session should use. A port is good only if two sources
 * agree: the cluster lists its node as up, and the proxy's own probe gets answers from it (node-watch.ts).
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {DATABASE_PATIENCE_MS, BUCKET_COUNT} from '../../constants.ts'
import {DEFAULT_CLIENT_LIMITS, type ClientLimits} from '../../protocol/client-limits.ts'
import {SILENT_PATIENCE_MS} from '../limits.ts'
import {Handshakes} from './handshakes.ts'
import {DetouredScripts} from './detoured-scripts.ts'
import type {Hello, NodeState} from '../../protocol/kvbatch.ts'
import type {NodeStatus} from '../../protocol/proxy-talk.ts'

/** A row of KVBATCH NODES. */
export interface ListedNode {
  readonly address: Address
  readonly state: NodeState
  readonly databases: readonly number[]
  /** `id` and `buckets` are needed only for lanes. */
  readonly id?: string
  readonly buckets?: readonly number[]
}

export class Endpoint {
  readonly address: Address
  readonly name: string
  /** True if the user gave this address. It may be a service name in front of several nodes. */
  isGiven = false
  /** The number of nodes that the cluster lists under this address. The cores of a machine share one address. */
  nodeCount = 0
  /** The node's id, or '' unless exactly one node is listed under this address. */
  nodeId = ''
  state: NodeState = 'up'
  /** The result of probing this port. `silent` means that the node hangs, or the network is cut. */
  health: 'unknown' | 'answers' | 'refuses' | 'silent' | 'clusterPort' = 'unknown'
  /** The reason why the port does not answer, or ''. */
  problem = ''
  /** The status in the last reply to the probe. Null before the first reply. */
  status: NodeStatus | null = null
  sessionCount = 0
  laneCount = 0

  constructor(address: Address) {
    this.address = address
    this.name = formatAddress(address)
  }

  get isGood(): boolean {
    return this.health === 'answers' && this.state === 'up' && !this.missesMaster && !this.isCutOff
  }

  get isCutOff(): boolean {
    return this.status?.isCutOff === true
  }

  get missesMaster(): boolean {
    return this.status?.missesMaster === true
  }

  /** True if the node has sessions or lanes that should move to another node. */
  get hasStranded(): boolean {
    return this.isDead ? this.sessionCount + this.laneCount > 0 : this.missesMaster && this.sessionCount > 0
  }

  /** True if the node answers, even if it is not good for new sessions. */
  get isAlive(): boolean {
    return this.health === 'answers' && !this.isDead
  }

  /** True if no reply can be expected from this node soon. */
  get isDead(): boolean {
    return this.health === 'silent' || this.state === 'down'
  }
}

export class NodeList {
  readonly endpoints = new Map<string, Endpoint>()
  /** The latest reply to KVBATCH HELLO from any node. Null before the first. */
  hello: Hello | null = null
  /** For each database, the last tag that a node has reported. */
  readonly tags = new Map<number, number>()
  readonly handshakes = new Handshakes()
  /**
   * The spread database, or null unless its requests may take lanes. `bucketMasters` has each bucket's master.
   */
  laneDatabase: number | null = null
  readonly bucketMasters = new Array<Endpoint | null>(BUCKET_COUNT).fill(null)
  readonly detouredScripts = new DetouredScripts()
  #masters = new Map<number, Endpoint>()
  #turn = 0

  constructor(given: readonly Address[]) {
    for (const address of given) this.#endpointAt(address).isGiven = true
  }

  get hasGood(): boolean {
    return [...this.endpoints.values()].some(({isGood}) => isGood)
  }

  get canServe(): boolean {
    return [...this.endpoints.values()].some(({health, state}) => health === 'answers' && state !== 'down')
  }

  /** The client limits of a node that answers, or else the last known ones. */
  get limits(): ClientLimits {
    const known = [...this.endpoints.values()].filter(({status}) => status !== null)
    return (known.find(({isGood}) => isGood) ?? known[0])?.status!.limits ?? DEFAULT_CLIENT_LIMITS
  }

  /** How long a node's own clients would now wait for a master. */
  get patienceMs(): number {
    const all = [...this.endpoints.values()]
    const answering = all.filter(({health}) => health === 'answers')
    if (answering.length === 0 && all.some(({health, state}) => health === 'silent' && state !== 'down'))
      return SILENT_PATIENCE_MS
    return Math.max(DATABASE_PATIENCE_MS, ...answering.map(({status}) => status?.patienceMs ?? 0))
  }

  /** Returns the endpoint of the database's master, or null if it is unknown or not good. */
  masterOf(database: number): Endpoint | null {
    const master = this.#masters.get(database)
    return master?.isGood ? master : null
  }

  /**
   * Picks the endpoint for a session, preferring the database's master. `avoided` is picked only as a last resort.
   * Returns null if no port answers.
   */
  choose(database: number, avoided: Endpoint | null): Endpoint | null {
    const master = this.masterOf(database)
    if (master !== null && master !== avoided) return master
    const answering = [...this.endpoints.values()].filter(({health}) => health === 'answers')
    const rankOf = (one: Endpoint): number =>
      (one.state === 'down' ? 8 : 0) + (one === avoided ? 4 : 0) + (one.isGood ? 0 : 2) + (one.nodeCount > 0 ? 0 : 1)
    const best = Math.min(...answering.map(rankOf))
    const equals = answering.filter((one) => rankOf(one) === best)
    return equals[this.#turn++ % equals.length] ?? null
  }

  /** Updates the endpoints and the masters from a reply to KVBATCH NODES. */
  update(listed: readonly ListedNode[]): void {
    const byEndpoint = Map.groupBy(listed, ({address}) => this.#endpointAt(address))
    this.#masters = new Map()
    this.bucketMasters.fill(null)
    for (const endpoint of this.endpoints.values()) {
      const nodes = byEndpoint.get(endpoint) ?? []
      const has = (wanted: NodeState): boolean => nodes.some(({state}) => state === wanted)
      if (nodes.length > 0) endpoint.state = has('up') ? 'up' : has('stopping') ? 'stopping' : 'down'
      // The endpoint's node has left the cluster. An address that the user gave may later lead to another node.
      else if (!endpoint.isGiven && endpoint.state === 'up') endpoint.state = 'stopping'
      else if (endpoint.isGiven && endpoint.state === 'down') endpoint.state = 'up'
      endpoint.nodeCount = nodes.length
      const only = nodes.length === 1 ? nodes[0] : undefined
      endpoint.nodeId = only?.id ?? ''
      for (const bucket of only?.buckets ?? []) this.bucketMasters[bucket] = endpoint
      for (const {databases} of nodes) for (const database of databases) this.#masters.set(database, endpoint)
    }
  }

  /** Forgets the ports of nodes that have left the cluster, once no session uses them. */
  prune(): void {
    for (const {isGiven, nodeCount, sessionCount, name} of this.endpoints.values())
      if (!isGiven && nodeCount === 0 && sessionCount === 0) this.endpoints.delete(name)
  }

  #endpointAt(address: Address): Endpoint {
    const made = new Endpoint(address)
    if (!this.endpoints.has(made.name)) this.endpoints.set(made.name, made)
    return this.endpoints.get(made.name)!
  }
}
