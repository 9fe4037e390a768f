/** One poll of `kv top`: the cluster as one node describes it, and each node's report on itself. */
import {Connection} from '../../client/connection/connection.ts'
import {isError, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'
import {POLLER_NAME} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {isAlone, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {parseFigures, type Figures} from '../node/info-fields.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

const ASK_TIMEOUT_MS = 1_000

/** A latency histogram: the number of requests in each bin, by the bin's upper bound in microseconds. */
export type Durations = ReadonlyMap<number, number>

/** The commands with which kv's tools and proxies watch a cluster, and those that nodes send each other for them. */
const MONITORING =
  /^(info|latency|slowlog|cluster|config|client|hello|auth|time|select|db(size|sizes|count)|kvbatch|kvlayout)(\||$)/

/** Rates and latencies leave such a command out. Otherwise those of an idle cluster would show the tool itself. */
export function isMonitoring(command: string): boolean {
  return MONITORING.test(command)
}

export interface NodeWords {
  readonly figures: Figures
  readonly durations: Durations
}

export interface Snapshot {
  /** Monotonic ms, and Unix ms. */
  readonly atMs: number
  readonly time: number
  /** Null: no node answers, and `error` says why. */
  readonly state: ClusterState | null
  readonly error: string | null
  /** By node id. A string is the reason why that node gave no report. */
  readonly nodes: ReadonlyMap<string, NodeWords | string>
}

/**
 * Keeps a connection to each node, so that a poll costs one round trip. A node that failed is tried again at the next
 * poll.
 */
export class ClusterPoller {
  readonly #link: ClusterLink
  readonly #connections = new Map<string, Connection>()

  constructor(link: ClusterLink) {
    this.#link = link
  }

  /** Sends a request on the connection of the last poll. Returns null if that node does not answer. */
  async send(id: string, args: readonly string[]): Promise<Reply> {
    return (
      (await this.#connections
        .get(id)
        ?.send(args)
        .catch(() => null)) ?? null
    )
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
  }

  /** Returns most errors as part of the snapshot. Throws E_AUTH and E_USAGE, which only the user can fix. */
  async look(): Promise<Snapshot> {
    const time = Date.now()
    try {
      const state = await this.#link.state()
      const nodes = await Promise.all(
        state.members.map(async (member) => [member.id, await this.#ask(state, member)] as const),
      )
      return {atMs: performance.now(), time, state, error: null, nodes: new Map(nodes)}
    } catch (error) {
      if (!(error instanceof KvError) || error.code === 'E_AUTH' || error.code === 'E_USAGE') throw error
      return {atMs: performance.now(), time, state: null, error: error.message, nodes: new Map()}
    }
  }

  async #ask(state: ClusterState, member: MemberState): Promise<NodeWords | string> {
    if (member.isDown) return 'down'
    try {
      const connection = await this.#connectionTo(state, member)
      // One after the other: a node times a pipeline as one request, and its slow log would blame the last command.
      const info = await connection.send(['INFO', 'all'])
      if (isError(info)) return info.text
      const histogram = await connection.send(['LATENCY', 'HISTOGRAM'])
      return {figures: parseFigures(replyText(info) ?? ''), durations: durationsOf(histogram)}
    } catch (error) {
      this.#connections.get(member.id)?.close()
      this.#connections.delete(member.id)
      if (error instanceof KvError) return error.message
      throw error
    }
  }

  async #connectionTo(state: ClusterState, member: MemberState): Promise<Connection> {
    const known = this.#connections.get(member.id)
    if (known?.isOpen) return known
    const address = isAlone(state) ? this.#link.address : {host: member.host, port: member.port}
    const {access} = this.#link
    const fresh = await Connection.connect(address, {
      ...{...access, clientName: POLLER_NAME, connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS},
    })
    this.#connections.set(member.id, fresh)
    return fresh
  }
}

/** The commands of LATENCY HISTOGRAM together, except for monitoring; empty if the node does not know it. */
export function durationsOf(reply: Reply): Durations {
  const counts = new Map<number, number>()
  for (const [command, fields] of replyEntries(reply) ?? []) {
    if (isMonitoring(replyText(command) ?? '')) continue
    const entries = new Map((replyEntries(fields) ?? []).map(([name, value]) => [replyText(name), value]))
    let before = 0
    for (const [us, count] of replyEntries(entries.get('histogram_usec') ?? null) ?? []) {
      const bound = Number(us)
      counts.set(bound, (counts.get(bound) ?? 0) + Number(count) - before)
      before = Number(count)
    }
  }
  return counts
}
