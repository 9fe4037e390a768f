/**
 * A whole cluster on one thread with virtual time. One seed decides everything: which faults, when, every delay. A
 * safety phase with faults, then a liveness phase in which they stop and the cluster must heal; invariants after every
 * event (invariants.ts), the history checker at the end.
 */
import {Prng} from '../../base/prng.ts'
import {OnlineChecker} from '../checker/online-checker.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {NO_NODE} from '../../core/cluster/map/cluster-map.ts'
import {Raft} from '../../core/cluster/consensus/raft.ts'
import {compareJournals, compareLogs, unloggedIn} from './checks/compare-disks.ts'
import {describeCluster} from './checks/describe-cluster.ts'
import {Disk} from './world/disk.ts'
import {Faults} from './faults/faults.ts'
import {FENCE_BUCKETS, Fences} from './fences/fences.ts'
import {FullMemory} from './world/full-memory.ts'
import {Invariants} from './checks/invariants.ts'
import {Network} from './world/network.ts'
import {Schedule} from './world/schedule.ts'
import {SimClock} from './world/sim-clock.ts'
import {SimJournal} from './world/sim-journal.ts'
import {SimLog} from './world/sim-log.ts'
import {SimNode} from './sim-node.ts'
import {SimClient} from './sim-client.ts'
import {SPREAD, StandaloneClient} from './standalone/standalone-client.ts'
import {StandaloneNode} from './standalone/standalone-node.ts'
import {Versions} from './faults/versions.ts'
import {WallClocks} from './world/wall-clocks.ts'
import {bucketsOfDatabases} from '../workload/databases.ts'
import {KINDS} from '../workload/kinds.ts'
import {Workload} from '../workload/workload.ts'
import {clusterProblem} from './cluster-problem.ts'
import type {CheckerTotals} from '../checker/history.ts'
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Kind} from '../workload/kinds.ts'
import type {SimulationOptions, SimCluster} from './sim-cluster.ts'
import type {LogMode} from '../../core/cluster/map/member.ts'
import type {Engine} from '../../core/engine.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {indexProblem} from './checks/compare-indexes.ts'

/**
 * Many clients have many operations open on one key during an outage. Virtual time waits for the checker, so it may try
 * more than in `kv chaos`.
 */
const CELL_WAYS_MAX = 1_000_000

export interface SimulationResult {
  readonly seed: number
  readonly violations: readonly string[]
  readonly operations: {ok: number; failed: number; unknown: number; reads: number}
  /** The checker's totals. */
  readonly checked: CheckerTotals
  readonly faults: Readonly<Record<string, number>>
  readonly events: number
  readonly packets: number
  /** A hash of the whole trace. Equal seeds give equal hashes. */
  readonly hash: number
  readonly lostBuckets: number
}

const LONG_WORK = {oneIn: 2, loops: 200_000, reads: 100, large: {oneIn: 3, bytes: 20_000}}
const LONG_WORK_BUDGET = 20
/** The number of keys of each kind. `options.keys` gives that of registers. */
const KEYS: Readonly<Record<Exclude<Kind, 'register'>, number>> = {
  field: 2,
  cell: 3,
  counter: 2,
  pair: 2,
  ledger: 10,
  swap: 2,
  queue: 5,
  score: 2,
  stream: 3,
  cas: 3,
  transfer: 2,
  json: 2,
  search: 9,
}
/** A node's clock counts whole ms, and an expired key is deleted only at the next reading of that clock. */
const TTL_SLACK_MS = 2
/** Between two requests of the data logs for new snapshots. */
const RENEW_MS = 700
const SETTLE_MS = 2_000
const HEAL_MS = 20_000
const LAST_READS_MS = 4_000
const FULL_POLICIES = ['noeviction', 'volatile-lru', 'allkeys-lru'] as const
const SEGMENT_ROWS = 6
const FIRST_PORT = 7_000

export class Simulation implements SimCluster {
  readonly options: SimulationOptions
  readonly schedule = new Schedule()
  readonly wallClocks: WallClocks
  readonly random: Prng
  readonly network: Network
  readonly disk: Disk
  readonly checker = new OnlineChecker(CELL_WAYS_MAX)
  readonly workload: Workload
  readonly invariants: Invariants
  readonly faults: Faults
  readonly fences: Fences | null
  readonly versions: Versions
  readonly memory: FullMemory = new FullMemory(this)
  /** Processes that run, by node number. */
  readonly nodes = new Map<number, SimNode>()
  /** Node ids: a node whose disk was wiped gets another. */
  readonly ids: string[] = []
  readonly violations: string[] = []
  /** The disks of data-log nodes, by node id. */
  readonly logs = new Map<string, SimLog>()
  /** The disks of the nodes' journals, by node id. */
  readonly #journals = new Map<string, SimJournal>()
  /** The one standalone client that all of the workload's clients share. Null if they use the cluster ports. */
  readonly #standalone: StandaloneClient | null
  hash = 0
  /** Each served bucket's seq at the last check of the data logs. */
  #seqs: ReadonlyMap<number, number> = new Map()

  constructor(options: SimulationOptions) {
    this.options = options
    this.wallClocks = new WallClocks(this.schedule, options.seed, options.clocks)
    this.random = new Prng(options.seed)
    this.network = new Network(this.schedule, this.random.fork())
    this.disk = new Disk(this.schedule, this.random.fork())
    const random = this.random.fork()
    const [running, violated] = [this.running.bind(this), this.violated.bind(this)]
    this.#standalone = options.isStandalone
      ? new StandaloneClient(this.schedule, random, running, violated, options.isSpread)
      : null
    this.workload = this.#makeWorkload(random)
    this.invariants = new Invariants(
      this.#checkedBuckets,
      () => this.running(),
      (text) => this.violated(text),
      this.logs,
    )
    this.invariants.comparesCopies = options.comparesCopies ?? true
    this.faults = new Faults(this, this.random.fork())
    this.versions = new Versions(this, options.isMixed ? this.random.fork() : null)
    this.fences = options.hasFences ? new Fences(this, this.random.fork()) : null
    this.network.mayTalk = (a, b) => this.versions.mayTalk(a as SimNode, b as SimNode)
  }

  #makeWorkload(random: Prng): Workload {
    const {keys = 10, pace = 40, kinds = KINDS, ballast = 0} = this.options
    // Only the nodes of standalone clients have tunnels here, which a search needs.
    const possible = kinds.filter((kind) => kind !== 'search' || this.#standalone)
    const counts = Object.fromEntries(possible.map((kind) => [kind, kind === 'register' ? keys : KEYS[kind]]))
    const {schedule, wallClocks} = this
    const clock = {now: () => schedule.now, wallMs: () => wallClocks.now(), after: schedule.after.bind(schedule)}
    const makeClient = () => this.#standalone ?? new SimClient(this.schedule, random, () => this.running())
    const ttlSlackMs = (): number => TTL_SLACK_MS + wallClocks.slackMs
    const long = this.options.isLong ? LONG_WORK : undefined
    const buckets = this.#standalone
      ? (names: readonly string[]) => bucketsOfDatabases(names, this.options.isSpread)
      : undefined
    const shape = {keys: counts, pace, ballast, ttlSlackMs, choice: 'even', long, buckets} as const
    return new Workload(clock, random, makeClient, this.checker, shape)
  }

  /** Runs the whole simulation: the faults, the healing and the final checks. */
  run(): SimulationResult {
    const {seconds, clients = 6} = this.options
    this.beginAll()
    this.advance(SETTLE_MS)
    if (this.options.fullness) this.#fill(this.options.fullness)
    this.workload.start(clients)
    this.faults.start()
    this.versions.start()
    this.fences?.start()
    this.#renewSnapshots(this.schedule.now + seconds * 1000)
    this.advance(seconds * 1000)
    this.faults.stop()
    this.trace('faults end')
    this.fences?.stop()
    this.heal(() => this.unhealed() ?? this.fences?.unfinished() ?? null)
    this.workload.stop()
    this.finish()
    return this.result()
  }

  #fill(fullness: number): void {
    this.heal(() => this.unhealed() ?? (this.newestMap()?.isBalancing ? 'the balance is not reached' : null))
    this.memory.isText = this.options.seed % 2 === 0
    this.memory.fill(fullness, FULL_POLICIES[this.random.below(FULL_POLICIES.length)]!)
  }

  /** The result so far. */
  result(): SimulationResult {
    const {steps} = this.wallClocks
    return {
      seed: this.options.seed,
      violations: this.violations,
      operations: this.workload.counts,
      checked: this.checker.totals,
      faults: {...this.faults.counts, ...this.fences?.counts, ...(steps > 0 && {'clock-step': steps})},
      events: this.schedule.events,
      packets: this.network.packets,
      hash: this.hash >>> 0,
      lostBuckets: this.invariants.lostBuckets,
    }
  }

  /** True if nodes have journals, so that a bucket survives the death of all its processes. */
  get hasDisks(): boolean {
    return (this.options.fsync ?? 'no') !== 'no'
  }

  running(): SimNode[] {
    return [...this.nodes.values()].filter((node) => !node.isDead)
  }

  /** Creates the cluster, and starts all nodes. The data-log node, if there is one, is the last. */
  beginAll(): void {
    const {nodes, log} = this.options
    const count = log ? nodes + 1 : nodes
    for (let i = 0; i < count; i++) this.begin(i, i === 0)
  }

  /**
   * Starts a process for node `i`, which creates the cluster if `isFounder`, and otherwise joins it. `load` fills its
   * engine first, as `--load` does.
   */
  begin(i: number, isFounder: boolean, load?: (engine: Engine) => void): void {
    const id = (this.ids[i] ??= this.#newId(i))
    if (isFounder) this.disk.set(id, Raft.bootstrap(id))
    const random = this.random.fork()
    const node = new (this.#standalone ? StandaloneNode : SimNode)({
      id,
      incarnation: this.versions.incarnation(isFounder),
      port: FIRST_PORT + i,
      log: this.#logOf(i),
      journal: this.#journalOf(i),
      state: this.disk.read(id),
      disk: this.disk,
      schedule: this.schedule,
      network: this.network,
      random,
      injectedBugs: this.options.injectedBugs ?? new Set(),
      workBudget: this.options.workBudget ?? (this.options.isLong ? LONG_WORK_BUDGET : 2_000),
      turnMs: this.options.turnMs ?? 0,
      memoryLimitBytes: this.memory.limitBytes,
      isLong: this.options.isLong ?? false,
      hasSubscribers: this.options.hasSubscribers ?? false,
      trace: (text) => this.trace(text),
      wallMs: () => this.wallClocks.ofNode(i),
      clock: new SimClock(this.schedule, 0.995 + random.below(100) / 10_000, random.below(1_000_000)),
    })
    this.nodes.set(i, node)
    this.memory.configure(node)
    node.engine.search.shares.allBuckets = formatBuckets(this.bucketsInPlay)
    node.engine.search.indexes.segmentRows = SEGMENT_ROWS
    load?.(node.engine)
    this.trace(`${id.slice(0, 4)} starts as ${node.incarnation}`)
    const {replicas, fsync, level, isSpread} = this.options
    const founding = {buckets: this.bucketsInPlay, level, ...(this.hasDisks && {fsync})}
    if (isFounder) node.cluster.found(id, replicas, {...founding, ...(isSpread && {catalog: SPREAD})})
    else node.cluster.join()
  }

  /** Returns the mode and disk of node `i` if it is the data-log node, which is the last of the initial nodes. */
  #logOf(i: number): {mode: LogMode; disk: SimLog} | null {
    const {log, nodes} = this.options
    if (!log || i !== nodes) return null
    const id = this.ids[i]!
    const disk = this.logs.get(id) ?? new SimLog(this.schedule, (text) => this.violated(text))
    this.logs.set(id, disk)
    return {mode: log, disk}
  }

  #journalOf(i: number): {mode: FsyncMode; disk: SimJournal} | null {
    const {fsync: mode, log, nodes} = this.options
    if (!mode || !this.hasDisks || (log && i === nodes)) return null
    const id = this.ids[i]!
    const disk = this.#journals.get(id) ?? new SimJournal(this.schedule)
    this.#journals.set(id, disk)
    return {mode, disk}
  }

  /** Makes data logs and journals request new snapshots periodically, as if they had to delete old segments. */
  #renewSnapshots(until: number): void {
    this.schedule.after(RENEW_MS, () => {
      for (const {cluster, isPaused} of this.running()) {
        if (isPaused) continue
        cluster.logDuty?.renew(this.workload.buckets)
        cluster.journal?.renew(this.bucketsInPlay)
      }
      if (this.schedule.now < until) this.#renewSnapshots(until)
    })
  }

  /** Empties the disk of node `i`, so that its next process has a new node id. */
  wipe(i: number): void {
    this.disk.wipe(this.ids[i]!)
    this.logs.delete(this.ids[i]!)
    this.#journals.delete(this.ids[i]!)
    this.ids[i] = this.#newId(i)
  }

  /** The newest cluster map of any running node. */
  newestMap(): ClusterMap | null {
    let best: ClusterMap | null = null
    for (const {cluster} of this.running()) if (!best || cluster.map.revision > best.revision) best = cluster.map
    return best
  }

  violated(text: string): void {
    this.violations.push(`at ${this.schedule.now.toFixed(1)} ms: ${text}`)
    this.trace(`VIOLATION ${text}`)
  }

  trace(text: string): void {
    for (let i = 0; i < text.length; i++) this.hash = (Math.imul(this.hash, 31) + text.charCodeAt(i)) | 0
    this.hash = (Math.imul(this.hash, 31) + Math.floor(this.schedule.now * 1000)) | 0
    this.options.trace?.(`${this.schedule.now.toFixed(1).padStart(9)} ${text}`)
  }

  #newId(i: number): string {
    const digits = this.random.next32().toString(16).padStart(8, '0')
    return `${(i + 10).toString(16).padStart(2, '0')}${digits}`.padEnd(40, '0')
  }

  get #checkedBuckets(): readonly number[] {
    return [...new Set([...this.workload.buckets, ...(this.options.hasFences ? FENCE_BUCKETS : [])])]
  }

  /** The workload's buckets and some others. With all 16,384, a seed would spend its time moving empty ones. */
  get bucketsInPlay(): readonly number[] {
    const {buckets = 100} = this.options
    const inPlay = new Set(this.#checkedBuckets)
    for (let i = 0; i < buckets; i++) inPlay.add(Math.floor((i * BUCKET_COUNT) / buckets))
    return [...inPlay].sort((a, b) => a - b)
  }

  /** Runs for `ms` of virtual time. It stops early at a violation, or when `isOver` returns true after an event. */
  advance(ms: number, isOver: () => boolean = () => false): void {
    this.schedule.run(this.schedule.now + ms, () => {
      this.invariants.check()
      this.memory.check()
      return this.violations.length === 0 && !isOver()
    })
  }

  /** Runs until `problem` returns null. If that takes more than HEAL_MS, it is a violation. */
  heal(problem: () => string | null = () => this.unhealed()): void {
    const until = this.schedule.now + HEAL_MS
    let unhealed = problem()
    for (; this.violations.length === 0 && unhealed !== null && this.schedule.now < until; unhealed = problem())
      this.advance(250)
    if (unhealed !== null && this.violations.length === 0) {
      this.violated(`not healed ${HEAL_MS} ms after the faults: ${unhealed}`)
      describeCluster(this)
    }
    this.trace('healed')
  }

  /** Returns the first reason why the cluster has not healed, or null. */
  unhealed(): string | null {
    const nodes = this.running()
    const problem = clusterProblem(nodes, this.workload.buckets, this.options.replicas)
    if (problem !== null) return problem
    const {problem: unlogged, seqs} = unloggedIn(this, this.#seqs)
    this.#seqs = seqs
    return unlogged
  }

  /** Reads every key, runs the final checks and judges the history. */
  finish(): void {
    if (this.violations.length > 0) return
    let unread: readonly string[] | null = null
    this.workload.readAll((keys) => {
      unread = keys
    })
    this.advance(LAST_READS_MS, () => unread !== null)
    // A value may expire before its writer gets the reply, so its expiry is recorded a whole TTL after the reply.
    this.advance(this.workload.expiryNotedMs)
    this.#standalone?.awaitReplies((problem) => this.heal(problem))
    // Check this only now. While clients write quickly, some reply is always waiting for a replica.
    this.heal(() => (this.running().some(({cluster}) => cluster.gate.waitingCount > 0) ? 'replies wait' : null))
    const map = this.newestMap()
    const lost = this.workload.buckets.some((bucket) => map?.master[bucket] === NO_NODE)
    if (unread === null) this.violated('the last reads were not answered')
    else if ((unread as readonly string[]).length > 0 && !lost) {
      this.violated(`keys cannot be read at the end: ${(unread as readonly string[]).join(' ')}`)
    }
    this.invariants.compareCopies()
    this.invariants.compareMaps()
    for (const problem of this.running().map(({engine}) => indexProblem(engine))) if (problem) this.violated(problem)
    compareLogs(this)
    compareJournals(this, this.#journals)
    this.#judge()
    const {ok} = this.workload.counts
    if (ok < this.options.seconds) this.violated(`void: only ${ok} operations were answered`)
  }

  /** Finishes the checker, and turns its findings into violations. */
  #judge(): void {
    const {checker} = this
    checker.finish()
    for (const {key, reason, operations} of checker.findings) {
      const lines = operations.map(({kind, value, start, end}) => `${kind} ${String(value)} [${start}, ${end}]`)
      this.violated(`${key}: ${reason}: ${lines.join('; ')}`)
    }
    const {undecided} = checker.totals
    if (undecided > 0) this.violated(`void: the histories of ${undecided} keys are undecided`)
  }
}
