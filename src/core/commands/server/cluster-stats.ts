/**
 * The statistics of the whole cluster, for INFO on the standalone port. A round (execution/sizes/rounds.ts) has two
 * steps:
 *
 *   collect   each node reports its figures. This node adds them up (execution/stats/ledger.ts)
 *   share     the sums go to all nodes before any client sees them, so that no node later shows lower ones
 *
 * A node that takes part in another's round shows no stored sums until that round has shared its own. The Raft leader
 * also runs a round every second. So the sums outlive the nodes without any INFO, and a node that dies takes at most
 * the counts of its last second with it.
 *
 * CONFIG RESETSTAT begins a new *epoch*, and a node that has missed the command resets when it hears of that epoch.
 */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {askPeers, nodeContext, peersOf, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import {hasSubscribers} from '../../execution/pubsub/roster.ts'
import {ROUND_PATIENCE_MS, Rounds} from '../../execution/sizes/rounds.ts'
import {Ledger, difference, sum, type Books, type Entries, type Figures} from '../../execution/stats/ledger.ts'
import {OK} from '../../execution/waiting/waits.ts'
import {addGauges, nodeFigures, type NodeFigures} from './info-figures.ts'
import {resetStats} from './info-stats.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {ClusterFigures, SharedStats} from '../../execution/ports.ts'
import type {SizeLines} from '../../execution/sizes/database-sizes.ts'

const LEADER_ROUND_MS = 1_000
/** Another node's round that has not shared its sums after this time will show them to no client before they arrive. */
const OPEN_MS = 3 * ROUND_PATIENCE_MS

interface Question {
  readonly process: string
  readonly epoch: number
  /** Names the last books that the asking node has got, so that a node with the same need not send them. */
  readonly stamp: string
}

interface Report extends NodeFigures, Question {
  readonly books: Books | null
  /** The entries of the processes that cannot report themselves. */
  readonly entries: Entries
}

interface Sums extends Question {
  readonly books: Books
  readonly entries: Entries
  readonly gauges: Figures
  readonly sizes: SizeLines
}

interface Round {
  step: 'collect' | 'share'
  /** When the step goes on without the missing answers, in monotonic ms. */
  until: number
  readonly peers: readonly Member[]
  /** The peers whose calls have not ended, and the reports of those that have answered. */
  readonly owing: Set<Member>
  readonly reports: Map<Member, Report>
  /** The epoch and the totals when the round began. */
  readonly epoch: number
  readonly floor: Figures
  readonly end: () => void
  /** The sizes of the databases, if they were collected for this round. */
  readonly sizes: SizeLines
}

const statsOf = ({engine}: Context): ClusterStats => engine.clusterStats as ClusterStats

const COLLECT = procedure('stats-collect', (c, question: Question) => statsOf(c).report(question))
const SHARE = procedure('stats-share', (c, sums: Sums) => statsOf(c).adopt(sums))
/** A node of 0.9 sends no epoch. */
const RESET = procedure('reset-stats', (c, epoch: number | null) => void statsOf(c).reset(epoch ?? 0))
/** A node of 0.9 asks for the commands that ran here for its clients, and would wait two seconds for an answer. */
const FORWARDED = procedure('command-counts', () => [])
export const STATS_PROCEDURES = [COLLECT, SHARE, RESET, FORWARDED]

/** CONFIG RESETSTAT. On the cluster port it resets only the statistics that this node shows there. */
export function resetStatsCommand(c: Context): void {
  if (c.database === null && c.engine.calls.peers.length > 0) statsOf(c).resetOwn()
  else return askPeers(c, peersOf(c), RESET, statsOf(c).reset(0), () => OK)
  c.out.ok()
}

export class ClusterStats implements SharedStats {
  readonly #engine: CommandPort
  readonly #rounds = new Rounds((end) => this.#begin(end))
  #round: Round | null = null
  #ledger = new Ledger()
  #epoch = 0
  #stamp = ''
  #roundCount = 0
  /** Null until this node has taken part in a round. */
  #gauges: Figures | null = null
  /** False if the last round has reached no other node, so that the totals may be behind those of the others. */
  #isCurrent = false
  /** What CONFIG RESETSTAT on the cluster port has taken from this node's counters. */
  #carried: Figures = {}
  /** The peers that have not answered their last call in time. A round does not wait for them. */
  readonly #slow = new Set<string>()
  /** The open rounds of other nodes, by process, with their deadlines in monotonic ms; and the clients that wait. */
  readonly #open = new Map<string, number>()
  readonly #waiting: (() => void)[] = []
  #leaderRoundAt = Number.NEGATIVE_INFINITY
  #sizes: SizeLines = []

  constructor(engine: CommandPort) {
    this.#engine = engine
  }

  get figures(): ClusterFigures | null {
    if (!this.#isShared) return null
    const gauges = this.#gauges ?? this.#own().gauges
    return {gauges, counters: this.#isCurrent ? this.#ledger.books.totals : null}
  }

  /** True if other nodes have, or have had, statistics to add. */
  get #isShared(): boolean {
    const {cluster} = this.#engine
    if (cluster === null || cluster.map.level < LEVEL_10) return false
    return this.#gauges !== null || this.#members.some(({id}) => id !== cluster.self.id)
  }

  /** The members that serve clients. */
  get #members(): Member[] {
    return this.#engine.cluster!.map.members.filter((member): member is Member => !!member && hasSubscribers(member))
  }

  refresh(done: () => void, insists = false): boolean {
    if (!this.#isShared || !this.#engine.calls.isOn) return false
    if (this.#rounds.join(done, this.#engine.cluster!.now, insists)) return true
    if (this.#open.size > 0) this.#waiting.push(done)
    return this.#open.size > 0
  }

  tick(): void {
    const {cluster} = this.#engine
    if (cluster === null) return
    const round = this.#round
    if (round?.step === 'collect') this.#addUpIfReady(round)
    else if (round !== null && cluster.now > round.until) this.#end(round)
    for (const [process, until] of this.#open) if (cluster.now > until) this.#close(process)
    if (cluster.leader !== null && cluster.now - this.#leaderRoundAt >= LEADER_ROUND_MS) this.#leaderRound(cluster.now)
  }

  #leaderRound(now: number): void {
    this.#leaderRoundAt = now
    if (!this.#isShared || !this.#engine.calls.isOn || this.#rounds.isRunning) return
    if (this.#members.every(({standalonePort}) => standalonePort === undefined)) return
    const {databaseSizes} = this.#engine
    const run = (): void => {
      this.#sizes = databaseSizes.lines
      this.#rounds.join(() => undefined, now, true)
    }
    if (!databaseSizes.refresh(run, true)) run()
  }

  #own(): NodeFigures {
    const {counters, gauges} = nodeFigures(nodeContext(this.#engine))
    return {counters: sum([this.#carried, counters]), gauges}
  }

  get #question(): Question {
    return {process: this.#engine.cluster!.self.incarnation, epoch: this.#epoch, stamp: this.#stamp}
  }

  /** The processes that can report themselves. */
  get #running(): string[] {
    return this.#members.filter(({isDown}) => !isDown).map(({incarnation}) => incarnation)
  }

  #begin(end: () => void): void {
    const {calls, cluster} = this.#engine
    const peers = calls.peers.filter(hasSubscribers)
    const round: Round = {
      ...{step: 'collect', until: cluster!.now + ROUND_PATIENCE_MS, peers, owing: new Set(peers), reports: new Map()},
      ...{epoch: this.#epoch, floor: this.#ledger.books.totals, sizes: this.#sizes, end},
    }
    this.#round = round
    this.#sizes = []
    for (const peer of peers) {
      calls.call([peer], COLLECT, this.#question, ({results: [report]}) => {
        round.owing.delete(peer)
        if (report !== undefined) this.#slow.delete(peer.incarnation)
        if (this.#round !== round || round.step !== 'collect') return
        if (report !== undefined) round.reports.set(peer, report)
        this.#addUpIfReady(round)
      })
    }
    this.#addUpIfReady(round)
  }

  /**
   * One other node's books are enough: every node that has answered a round has got its sums. So are this node's own,
   * if there is only one other node.
   */
  #hasLatest({peers, reports}: Round): boolean {
    return reports.size > 0 || peers.length === 0 || (peers.length === 1 && this.#gauges !== null)
  }

  #addUpIfReady(round: Round): void {
    const {now, isInTouch} = this.#engine.cluster!
    const isOverdue = now > round.until
    const isAwaited = ({incarnation}: Member): boolean => !isOverdue && !this.#slow.has(incarnation)
    const waits = this.#hasLatest(round)
      ? [...round.owing].some(isAwaited)
      : round.owing.size > 0 && (isInTouch || !isOverdue)
    if (waits) return
    this.#slow.clear()
    for (const {incarnation} of round.owing) this.#slow.add(incarnation)
    this.#isCurrent = this.#hasLatest(round)
    if (this.#isCurrent) this.#share(round, this.#addUp(round))
    else this.#end(round)
  }

  /** Returns this node's own figures. */
  #addUp(round: Round): NodeFigures {
    const {appliedIndex, self} = this.#engine.cluster!
    const all = [...round.reports.values()]
    this.#follow(Math.max(0, ...all.map(({epoch}) => epoch)))
    const reports = all.filter(({epoch}) => epoch === this.#epoch)
    const own = this.#own()
    for (const {books} of reports) if (books !== null) this.#ledger.adopt(books)
    for (const {process, counters, entries} of reports) this.#ledger.note([[process, counters], ...entries])
    this.#ledger.note([[self.incarnation, own.counters]])
    const members = this.#members.map(({incarnation}) => incarnation)
    const heard = new Set([self.incarnation, ...reports.map(({process}) => process)])
    const isComplete = round.epoch === this.#epoch && members.every((process) => heard.has(process))
    this.#ledger.addUp(appliedIndex, members, isComplete ? round.floor : null)
    // Without a slow node's part the sums would seem to fall, so the last ones stay.
    if (all.length === round.peers.length || this.#gauges === null)
      this.#gauges = addGauges([own, ...all].map(({gauges}) => gauges))
    return own
  }

  #share(round: Round, own: NodeFigures): void {
    const {calls, cluster} = this.#engine
    const {incarnation} = cluster!.self
    this.#stamp = `${incarnation} ${++this.#roundCount}`
    const entries: Entries = [[incarnation, own.counters], ...this.#ledger.entriesExcept(this.#running)]
    const sums: Sums = {
      ...this.#question,
      books: this.#ledger.books,
      entries,
      gauges: this.#gauges!,
      sizes: round.sizes,
    }
    round.step = 'share'
    round.until = cluster!.now + ROUND_PATIENCE_MS
    if (round.owing.size > 0) calls.call([...round.owing], SHARE, sums)
    if (round.reports.size === 0) this.#end(round)
    else calls.call([...round.reports.keys()], SHARE, sums, () => this.#end(round))
  }

  #end(round: Round): void {
    if (this.#round !== round) return
    this.#round = null
    round.end()
  }

  /** Answers another node's round. */
  report({process, epoch, stamp}: Question): Report {
    this.#follow(epoch)
    this.#open.set(process, this.#engine.cluster!.now + OPEN_MS)
    const books = stamp === this.#stamp ? null : this.#ledger.books
    return {...this.#question, ...this.#own(), books, entries: this.#ledger.entriesExcept(this.#running)}
  }

  /** Takes the sums of another node's round. */
  adopt({process, epoch, stamp, books, entries, gauges, sizes}: Sums): void {
    this.#follow(epoch)
    if (epoch === this.#epoch) {
      this.#ledger.adopt(books)
      this.#ledger.note(entries)
      this.#stamp = stamp
      this.#isCurrent = true
    }
    this.#gauges = gauges
    this.#engine.databaseSizes.adopt(sizes)
    this.#close(process)
  }

  #close(process: string): void {
    this.#open.delete(process)
    if (this.#open.size === 0) for (const done of this.#waiting.splice(0)) done()
  }

  /** Catches up with a reset. A node that has never taken part in a round has started after it. */
  #follow(epoch: number): void {
    if (epoch <= this.#epoch) return
    if (this.#gauges === null) this.#epoch = epoch
    else this.reset(epoch)
  }

  /**
   * Resets all counters, unless that epoch has begun already, and returns the epoch. With 0 it begins a new one, which
   * is numbered by the clock because this node may not have heard of the last.
   */
  reset(epoch: number): number {
    if (epoch !== 0 && epoch <= this.#epoch) return epoch
    this.#epoch = epoch || Math.max(this.#engine.now, this.#epoch + 1)
    this.#ledger = new Ledger()
    this.#carried = {}
    this.#stamp = ''
    resetStats(nodeContext(this.#engine))
    return this.#epoch
  }

  /** Resets this node's counters, but not its part in those of the cluster. */
  resetOwn(): void {
    const before = this.#own().counters
    this.#carried = {}
    resetStats(nodeContext(this.#engine))
    this.#carried = difference(before, this.#own().counters)
  }
}
