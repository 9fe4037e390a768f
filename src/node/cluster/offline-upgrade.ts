/**
 * A node's part in the offline upgrade of a cluster below LEVEL_OLDEST. The operator stops all nodes, and starts this
 * version on their data dirs. A node cannot convert its Raft log alone, because it does not know which entries are
 * committed. So the nodes elect a leader, and that raises the level with one entry before it admits any node
 * (core/cluster/membership/leader.ts):
 *
 *   no older node runs -> election -> the facts get the new level -> the entry is stored -> it is applied -> admission
 *
 * Older versions would refuse that entry, and get another cluster map. Three rules keep them away from it:
 *
 * - Until the cluster is known to be at LEVEL_OLDEST, the node connects to no older process.
 * - If an older node of the cluster still runs, this node exits. Otherwise a majority of new nodes would go on without
 *   it, although it may have the only copy of some writes.
 * - The node stores the new level in its facts before it stores the entry. Older versions refuse such a data dir, also
 *   after a crash. So if they can still form a majority, the entry was not committed.
 *
 * Up to the election, the node writes only formats that it has found, so the old version can start again.
 *
 * The level in the facts lags if the node was down during `kv cluster upgrade`, and a new node has no facts. Both learn
 * the level from the nodes that they ask for their peers.
 */
import {formatAddress} from '../../base/address.ts'
import {FEATURE_LEVEL, LEVEL_FIRST, LEVEL_OLDEST} from '../../base/feature-level.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {parseEntry} from '../../core/cluster/map/entry.ts'
import {KvError} from '../../errors.ts'
import {askNode, type NodeAccess} from './ask-node.ts'
import type {Stored} from './cluster-facts.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {RaftEntry, RaftWrite} from '../../core/cluster/consensus/types.ts'
import type {Answer} from './find-peers.ts'

const ASK_MS = 2_000
const NOT_TOLD = 0

export interface UpgradeHost {
  /** Null until the cluster core has started. */
  cluster(): Pick<Cluster, 'isAdmitted' | 'map'> | null
  stored(): Stored
  access(): NodeAccess
}

/** Another node's view of the feature level. */
interface Report {
  readonly answer: Answer
  /** The level in the node's cluster map, which the cluster has at least. NOT_TOLD if the node did not answer. */
  readonly level: number
  /** True if the node runs an older version, and a majority of its cluster does too. */
  readonly isServingOld: boolean
}

export class OfflineUpgrade {
  readonly #host: UpgradeHost
  /** True if another node has reported that the cluster is at LEVEL_OLDEST or above. */
  #isReportedCurrent = false
  /** True once the entry of the upgrade has reached this node. */
  #hasBegun = false
  /** Resolves when the last write that waits for the facts has been passed on. Null if no write waits. */
  #held: Promise<void> | null = null

  constructor(host: UpgradeHost) {
    this.#host = host
  }

  /** The feature level to store in the facts. It does not fall while the node replays old entries. */
  get level(): number {
    const cluster = this.#host.cluster()
    if (cluster?.isAdmitted) return cluster.map.level
    if (this.#hasBegun) return FEATURE_LEVEL
    const reported = this.#isReportedCurrent ? LEVEL_OLDEST : LEVEL_FIRST
    return Math.max(cluster?.map.level ?? LEVEL_FIRST, this.#host.stored().facts.level, reported)
  }

  /** False if the cluster may still need the offline upgrade. */
  get isCurrent(): boolean {
    return this.level >= LEVEL_OLDEST
  }

  /** The feature level that a peer must support. */
  get peerLevel(): number {
    return this.isCurrent ? this.level : FEATURE_LEVEL
  }

  /** Checks the answers of those nodes that belong to this node's cluster. Errors: E_LEVEL. */
  async checkMembers(answers: readonly Answer[]): Promise<void> {
    const {facts} = this.#host.stored()
    // A node without a leader has an empty map, which names no cluster.
    const isOurs = ({clusterId, self}: Answer): boolean =>
      clusterId === '' ? facts.peers.some(({id}) => id === self) : clusterId === facts.clusterId
    const reports = await Promise.all(answers.filter(isOurs).map((answer) => this.#reportOf(answer)))
    if (reports.some(({level}) => level >= LEVEL_OLDEST)) return void (this.#isReportedCurrent = true)
    const older = reports.filter(({answer, isServingOld}) => isServingOld || (isOlder(answer) && !this.isCurrent))
    if (older.length > 0) throw stillRunning(older)
  }

  /** Checks the answer of the node through which this node is about to enter a cluster. Errors: E_LEVEL. */
  async checkSeed(answer: Answer): Promise<void> {
    if (answer.clusterId === this.#host.stored().facts.clusterId) return this.checkMembers([answer])
    const report = await this.#reportOf(answer)
    this.#isReportedCurrent = report.level >= LEVEL_OLDEST
    if (!this.#isReportedCurrent && isOlder(answer) && answer.isAdmitted) throw tooOldToJoin(report)
  }

  async #reportOf(answer: Answer): Promise<Report> {
    const known = {answer, level: answer.level ?? NOT_TOLD, isServingOld: false}
    return isOlder(answer) ? askOlderNode(answer, this.#host.access()).catch(() => known) : known
  }

  /**
   * Calls `store` for each Raft write, in order. A write with the entry of the upgrade waits until the facts have the
   * new level. If they cannot be saved, `failed` is called instead, also for all later writes.
   */
  beforeWrite({entries}: RaftWrite, store: () => void, failed: (error: Error) => void): void {
    if (!this.isCurrent && entries.some(isOfUpgrade)) {
      const {storage, facts} = this.#host.stored()
      this.#hasBegun = true
      this.#held = storage.saveFacts({...facts.asStored, clusterId: facts.clusterId, level: FEATURE_LEVEL})
    }
    if (this.#held === null) return store()
    const held = (this.#held = this.#held.then(store))
    held.then(() => void (this.#held === held && (this.#held = null)), failed)
  }
}

/** Only 0.9 and older leave the level out of CLUSTER PEERS. */
function isOlder({level}: Answer): boolean {
  return level === undefined
}

function isOfUpgrade({kind, data}: RaftEntry): boolean {
  const entry = kind === 'data' ? parseEntry(data) : null
  return entry?.type === 'level' && entry.isOffline === true
}

/** Errors: those of the connection, and a SyntaxError for a reply that is no JSON, such as an error. */
async function askOlderNode(answer: Answer, access: NodeAccess): Promise<Report> {
  const {reply} = await askNode(answer.from, ['CLUSTER', 'STATE'], access, ASK_MS)
  const {level = LEVEL_FIRST, hasLease} = JSON.parse(replyText(reply) ?? '') as {level?: number; hasLease?: boolean}
  return {answer, level, isServingOld: answer.isAdmitted && hasLease === true}
}

/** The message has the first way out, because the log of a node that is already running shows no hint. */
function stillRunning(older: readonly Report[]): KvError {
  const addresses = older.map(({answer}) => formatAddress(answer.from)).join(' and ')
  return new KvError(
    'E_LEVEL',
    `an older kv still runs at ${addresses}, and cannot work with this one below feature level ${LEVEL_OLDEST}: stop all nodes of the cluster, and then start them all with this version`,
    'no data was changed. If this node was only down while 0.9 raised the level, start it once with 0.9 instead',
  )
}

function tooOldToJoin({answer, level}: Report): KvError {
  if (level === NOT_TOLD)
    return new KvError(
      'E_LEVEL',
      `cannot join: ${formatAddress(answer.from)} runs an older kv, and did not tell its cluster's feature level`,
      `try again. If \`kv cluster status\` shows a level below ${LEVEL_OLDEST}, stop all nodes, and start them with this version`,
    )
  return new KvError(
    'E_LEVEL',
    `cannot join: the cluster of ${formatAddress(answer.from)} is at feature level ${level}, and this kv needs ${LEVEL_OLDEST}`,
    'upgrade that cluster first: stop all its nodes, and then start them all with this version',
  )
}
