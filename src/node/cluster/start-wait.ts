/** Tells an operator which nodes this one waits for, and why. */
import {formatAddress, type Address} from '../../base/address.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {NodeLog} from '../log.ts'
import type {Seeker} from './cluster-search.ts'

/** A reason is logged when it has lasted this long, and then once a minute. */
const QUIET_MS = 1_000
/** The same, if a supervisor is starting the other nodes. */
const SUPERVISED_QUIET_MS = 10_000
const REPEAT_MS = 60_000

export class WaitLog {
  readonly #log: NodeLog
  readonly #quietMs: number
  #reason = ''
  #logAtMs = 0
  #hasLogged = false

  constructor(log: NodeLog, isSupervised = false) {
    this.#log = log
    this.#quietMs = isSupervised ? SUPERVISED_QUIET_MS : QUIET_MS
  }

  /**
   * Records the current reason for waiting, and logs it when due. Call it often. Returns true if the reason changed.
   */
  note(reason: string): boolean {
    const [isNew, now] = [reason !== this.#reason, performance.now()]
    this.#reason = reason
    if (isNew) this.#logAtMs = now + this.#quietMs
    if (now < this.#logAtMs) return isNew
    this.#log.warn({}, `waiting for other nodes: ${reason}`)
    this.#logAtMs = now + REPEAT_MS
    this.#hasLogged = true
    return false
  }

  end(): void {
    if (this.#hasLogged) this.#log.info({}, 'the wait is over: this node serves')
    this.#reason = ''
    this.#hasLogged = false
  }
}

/**
 * Describes what the node is waiting for, or returns null if it waits for no other node. `silent` is
 * `ClusterSearch.silent`.
 */
export function waitReason({cluster, stored, rejoin}: Seeker, silent: readonly Address[] | null): string | null {
  if (cluster?.isAdmitted) return reasonOfMember(cluster)
  if (cluster?.joinProblem) return `the cluster refuses this node: ${cluster.joinProblem}`
  const missing = silent ?? rejoin
  if (cluster?.raft.leader || missing.length === 0 || stored.state === null)
    return 'the leader has not admitted this node yet'
  const why = stored.facts.hasLeft
    ? `this node handed its data to ${listed(stored.facts.addresses)} when it stopped`
    : 'more than half of the voters must run'
  return `${why}. Start ${listed(missing)} as before`
}

/**
 * Explains why a node that was ready serves nothing. Null if it has a leader, or reaches enough voters to elect one.
 */
export function lostMajority({raft, map, links, self, stop}: Cluster): string | null {
  if (raft.leader !== null || stop.phase !== 'running') return null
  const {voters} = raft.config
  const reached = new Set([self.id, ...links.all.filter((link) => link.isConnected).map((link) => link.peerId)])
  const missing = voters.filter((id) => !reached.has(id)).flatMap((id) => map.member(id) ?? [])
  if (missing.length === 0 || missing.length * 2 < voters.length) return null
  return `this node serves nothing until it reaches more than half of the voters. Start ${listed(missing)} as before, or repair the network`
}

function reasonOfMember({map, self}: Cluster): string | null {
  const missing = map.members.flatMap((member) =>
    member?.isDown && !member.isRecovering && member.id !== self.id ? member : [],
  )
  const holders = missing.filter(({index}) => map.inSync.includes(index))
  const isRecovering = map.member(self.id)?.isRecovering === true
  if (holders.length === 0) return isRecovering ? 'the nodes are comparing their copies' : null
  const why = isRecovering ? 'may have newer writes' : 'has the only copy of some buckets'
  return `a node that is down ${why}. Start ${listed(holders)} as before`
}

function listed(addresses: readonly Address[]): string {
  return addresses.map(formatAddress).join(' and ')
}
