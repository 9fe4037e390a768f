/**
 * Disconnects from a hung node as soon as its cluster has declared it down. Its sockets stay open, so the requests on
 * them would wait for `replyTimeoutMs`, and blocked calls for ever.
 *
 * Silence alone proves nothing, because a command may be slow or blocked. So a silent dedicated connection only makes
 * the client probe the shared one. When that is silent too, the client asks other nodes. On the cluster port a master
 * that has lost all its buckets is down. On a standalone port KVBATCH NODES tells.
 *
 * This class does nothing in a cluster without batches, where disconnecting fails the writes in flight.
 */
import {formatAddress, type Address} from '../../base/address.ts'
import {isList, replyText, type Reply} from '../protocol/reply.ts'
import type {Dialed} from '../connection/connection-set.ts'
import type {ServerLink} from '../connection/server-link.ts'
import type {Part} from './routes.ts'
import type {Topology} from './topology.ts'

const LOOK_INTERVAL_MS = 200
/** Less than the silence after which a cluster declares a node down. */
const SILENT_MS = 500

export class HungNodes implements Part {
  readonly #topology: Topology
  readonly #timer: NodeJS.Timeout
  /** The names under which the map has known masters. A seed may be another name of a healthy one. */
  readonly #masters = new Set<string>()
  /** Standalone ports that owe an answer to KVBATCH NODES. */
  readonly #asked = new Set<ServerLink>()

  constructor(topology: Topology) {
    this.#topology = topology
    // If this process was stalled, replies may have arrived already, so poll the sockets first.
    this.#timer = setInterval(() => setImmediate(() => this.#look()), LOOK_INTERVAL_MS).unref()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #look(): void {
    const topology = this.#topology
    if (!topology.connections.hasSeenBatches || topology.isClosed) return
    for (const {name} of topology.serving) this.#masters.add(name)
    const silent = topology.connections.silentFor(SILENT_MS)
    for (const [name, dialed] of new Map(silent.map((one) => [formatAddress(one.address), one]))) {
      const master = [...topology.serving].find((link) => link.name === name)
      if (master) this.#examine(master, dialed)
      else if (this.#masters.has(name)) this.#examineFormer(dialed)
    }
  }

  #examine(master: ServerLink, dialed: Dialed): void {
    const shared = master.connection
    if (shared && dialed.connection && shared.silentMs(performance.now()) < SILENT_MS) return shared.batches.askAgain()
    if (shared) master.suspect(shared)
    else master.connect().catch(() => undefined)
    if (this.#topology.isStandalone) this.#askOtherPorts(dialed)
    else this.#topology.refreshSoon()
  }

  /** A standalone port that the client no longer uses may be healthy, and still have its blocked calls. */
  #examineFormer(dialed: Dialed): void {
    if (this.#topology.isStandalone) this.#examine(this.#topology.linkTo(dialed.address), dialed)
    else if (this.#topology.serving.size > 0) this.#topology.connections.leave(dialed.address)
  }

  #askOtherPorts({address, connection}: Dialed): void {
    const hosts = [address.host, connection?.ends.remote]
    const others = this.#topology.seeds.filter((link) => link.name !== formatAddress(address) && !this.#asked.has(link))
    const link = others.find((other) => other.connection) ?? others.find(({isFailed}) => !isFailed)
    if (!link) return
    this.#asked.add(link)
    link
      .connect()
      .then(async (other) => {
        if (!saysDown(await other.send(['KVBATCH', 'NODES']), address, hosts)) return
        this.#topology.connections.leave(address)
        this.#topology.refreshSoon()
      })
      .catch(() => undefined)
      .finally(() => this.#asked.delete(link))
  }
}

/**
 * True if the reply to KVBATCH NODES lists this node as down. The cluster may know the node by another host name than
 * the client does; then its port must be unique.
 */
function saysDown(nodes: Reply, {port}: Address, hosts: readonly (string | undefined)[]): boolean {
  const atPort = isList(nodes) ? nodes.filter(isList).filter((node) => replyText(node[2]) === String(port)) : []
  const matches = atPort.length === 1 ? atPort : atPort.filter((node) => hosts.includes(replyText(node[1])))
  return matches.length > 0 && matches.every((node) => replyText(node[3]) === 'down')
}
