/**
 * Keeps the list of nodes current. Each port has a probe, whose HELLO returns the newest Raft index that its node has
 * applied. The topology is fetched from the node with the highest index, so a node that lags or is cut off cannot bring
 * back an old topology.
 */
import {DEFAULT_USER} from '../../base/user-names.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {Probe, type ProbeOwner} from './probe.ts'
import {NodeTunnel} from './node-tunnel.ts'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Hello} from '../../protocol/kvbatch.ts'
import type {NodeHost} from '../host.ts'
import type {Endpoint, ListedNode} from './node-list.ts'

/** Probe intervals: OFTEN_MS for ports with sessions or lanes and for the first few that answer, else SELDOM_MS. */
const OFTEN_MS = 100
const SELDOM_MS = 1_000
const OFTEN_ASKED_MIN = 3
/**
 * If no node has confirmed the topology's Raft index for this long, a lower index is accepted, because the cluster may
 * have been created again.
 */
const TOPOLOGY_MS = 2_000
/** A node logs each refused tunnel, so the proxy asks again only after this time. */
const REFUSED_MS = 10_000

export class NodeWatch implements ProbeOwner {
  readonly login: readonly string[] | null
  /** The reason why the proxy has no topology. Null if it has one, or has not asked a node yet. */
  blindBecause: string | null = null
  readonly #host: NodeHost
  readonly #probes = new Map<Endpoint, Probe>()
  readonly #tunnels = new Map<Endpoint, NodeTunnel>()
  #refusedAtMs = -Infinity
  readonly #warned = new Set<string>()
  #stamp = -1
  #confirmedAtMs = 0

  constructor(host: NodeHost, {user, password}: Access) {
    this.#host = host
    const hasLogin = password !== undefined || (user ?? DEFAULT_USER) !== DEFAULT_USER
    this.login = hasLogin ? [user ?? DEFAULT_USER, password ?? ''] : null
  }

  /** True once every port has answered or failed. */
  get hasSurveyed(): boolean {
    return [...this.#host.nodes.endpoints.values()].every((endpoint) => {
      const {health} = endpoint
      return health === 'clusterPort' ? !this.#probes.get(endpoint)?.isWaiting : health !== 'unknown'
    })
  }

  get hasTopology(): boolean {
    return this.#stamp >= 0
  }

  tick(): void {
    const {endpoints} = this.#host.nodes
    this.#host.nodes.prune()
    for (const [endpoint, probe] of this.#probes) {
      if (endpoints.get(endpoint.name) === endpoint) continue
      probe.close()
      this.#probes.delete(endpoint)
      this.#tunnels.get(endpoint)?.closed()
    }
    for (const [endpoint, tunnel] of this.#tunnels) {
      tunnel.tick()
      if (tunnel.isOver) this.#tunnels.delete(endpoint)
    }
    let answering = 0
    for (const endpoint of endpoints.values()) {
      if (!this.#probes.has(endpoint)) this.#probes.set(endpoint, new Probe(this.#host, this, endpoint))
      const isOften = endpoint.sessionCount + endpoint.laneCount > 0 || answering < OFTEN_ASKED_MIN
      if (endpoint.health === 'answers') answering++
      this.#probes.get(endpoint)!.tick(isOften ? OFTEN_MS : SELDOM_MS)
    }
  }

  close(): void {
    for (const probe of this.#probes.values()) probe.close()
    for (const tunnel of this.#tunnels.values()) tunnel.closed()
  }

  tunnelTo(endpoint: Endpoint): NodeTunnel | null {
    const tunnel = this.#tunnels.get(endpoint)
    return tunnel?.isUsable ? tunnel : null
  }

  /**
   * Opens a tunnel only to an address with a single node. At a shared address, it would take all clients to one node.
   */
  #openTunnel(endpoint: Endpoint): void {
    const {clock, nodes} = this.#host
    const isWanted = nodes.laneDatabase !== null && endpoint.nodeCount === 1 && endpoint.health === 'answers'
    if (!isWanted || this.#tunnels.has(endpoint) || clock.nowMs - this.#refusedAtMs < REFUSED_MS) return
    this.#tunnels.set(endpoint, new NodeTunnel(this.#host, endpoint, this.login, this.#tunnelRefused))
  }

  readonly #tunnelRefused = (error: string): void => {
    if (!/^(NOAUTH|NOPERM)/.test(error)) return
    this.#refusedAtMs = this.#host.clock.nowMs
    this.#warnOnce(
      {error},
      "the proxy may not open tunnels, so requests to the spread database take an extra hop. Give the proxy's user +kvbatch|tunnel",
    )
  }

  loginFailed(error: string): void {
    this.#warnOnce({error}, "a node has refused the proxy's own login: check --user and --password-file")
  }

  heard(probe: Probe, hello: Hello): void {
    const {nodes, clock} = this.#host
    this.#openTunnel(probe.endpoint)
    if (hello.stamp < this.#stamp && clock.nowMs - this.#confirmedAtMs < TOPOLOGY_MS) return
    nodes.hello = hello
    const laneDatabase = probe.endpoint.status?.laneDatabase ?? null
    if (hello.stamp === this.#stamp && laneDatabase === nodes.laneDatabase) this.#confirmedAtMs = clock.nowMs
    else if (probe.mayList) {
      const words = ['KVBATCH', 'NODES', ...(laneDatabase === null ? [] : ['BUCKETS'])]
      probe.ask(words, (reply) => this.#listed(probe, hello.stamp, laneDatabase, reply))
    }
  }

  #listed(probe: Probe, stamp: number, laneDatabase: number | null, reply: Reply): void {
    const {nodes, clock} = this.#host
    if (isError(reply)) return this.#notListed(probe, reply.text)
    if (!isList(reply) || (stamp < this.#stamp && clock.nowMs - this.#confirmedAtMs < TOPOLOGY_MS)) return
    this.#stamp = stamp
    this.#confirmedAtMs = clock.nowMs
    this.blindBecause = null
    nodes.update(reply.filter(isList).map(listedNode))
    nodes.laneDatabase = laneDatabase
    for (const endpoint of nodes.endpoints.values()) this.#openTunnel(endpoint)
    this.tick()
  }

  #notListed(probe: Probe, error: string): void {
    if (!/^(NOAUTH|NOPERM)/.test(error)) return
    probe.mayList = false
    this.blindBecause = error
    this.#warnOnce(
      {error},
      'the proxy may not list the nodes, so it uses only the given addresses and leaves a hung node later. Start it with --user and --password-file of a user with +kvbatch|nodes +kvbatch|tunnel',
    )
  }

  healthChanged({name, health, problem}: Endpoint, before: Endpoint['health']): void {
    const {log} = this.#host
    if (health === 'refuses' || health === 'silent') log.warn({node: name, problem}, 'cannot use a node')
    else if (before !== 'unknown') log.info({node: name}, 'a node answers again')
  }

  #warnOnce(fields: object, message: string): void {
    if (!this.#warned.has(message)) this.#host.log.warn(fields, message)
    this.#warned.add(message)
  }
}

function listedNode([id, host, port, state, databases = [], buckets]: readonly Reply[]): ListedNode {
  const word = replyText(state)
  return {
    address: {host: replyText(host) ?? '', port: Number(port)},
    state: word === 'up' || word === 'down' ? word : 'stopping',
    databases: isList(databases) ? databases.map(Number) : [],
    id: replyText(id) ?? '',
    buckets: parseBuckets(replyText(buckets) ?? '') ?? [],
  }
}
