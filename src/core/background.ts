/** The engine's work between requests: timers, expiry, eviction, compression, defragmentation and jobs. */
import {warnOfBusyScripts} from './execution/cluster-wide/busy-ping.ts'
import {Locality} from './execution/database/locality.ts'
import type {CommandPort, Context} from './execution/context.ts'
import type {Scripting} from './execution/script/scripting.ts'

/** The fraction of the remaining budget that one kind of background work may use. */
const SHARE = 0.75
/**
 * The extra budget for copying buckets to peers, as a fraction of the budget. It is small because clients wait
 * meanwhile.
 */
const COPY_SHARE = 0.2
/** Nothing waits for the compression of cold values, so its steps are short. */
const COMPRESS_SHARE = 0.25

interface BackgroundPort extends CommandPort {
  readonly clusterStats: CommandPort['clusterStats'] & {tick(): void}
  /** Null until a client has used a script or a function. */
  readonly startedScripting: Scripting<Context> | null
}

export class Background {
  readonly #engine: BackgroundPort
  readonly #locality: Locality

  constructor(engine: BackgroundPort) {
    this.#engine = engine
    this.#locality = new Locality(engine.databases)
  }

  /** True if there is work now, or if keys will expire later. */
  get hasWork(): boolean {
    const {eviction, keyspace} = this.#engine
    return this.#isBusyHere || this.#isCopying || eviction.hasWork || keyspace.wheel.size > 0
  }

  get #isCopying(): boolean {
    return this.#engine.cluster?.master.copier.isBusy ?? false
  }

  get #isBusyHere(): boolean {
    const engine = this.#engine
    return (
      engine.keyspace.hasGarbage ||
      engine.parking.hasWork ||
      engine.search.indexes.hasWork ||
      (engine.defrag.isBusy && !this.#isCopying) ||
      engine.keyspace.compressor.isBusy ||
      engine.expiry.isBehind ||
      engine.tracking.isOver
    )
  }

  /** Runs timers and periodic upkeep. */
  tick(unixMs: number): void {
    const engine = this.#engine
    const {stats, keyspace, pause, tracking, cluster} = engine
    stats.usedBytesPeak = Math.max(stats.usedBytesPeak, keyspace.memory.usedBytes)
    // Requests that wait at a fence are among the paused ones, and try again at each tick.
    if (pause.tick(unixMs) || !pause.isOn) engine.parking.wakePaused()
    if (tracking.owesKeys) tracking.tellOwed()
    keyspace.receipts.tick(unixMs)
    engine.faults.damaged.tick()
    this.endLoans()
    keyspace.compressor.tick()
    engine.defrag.tick()
    engine.search.tick()
    engine.waits.look('tick')
    engine.calls.tick()
    engine.commits.tick()
    engine.handedLogins.tick()
    engine.databaseSizes.tick()
    engine.clusterStats.tick()
    engine.backups.tick()
    engine.saves.tick()
    engine.events.tick()
    engine.tagUsage.share()
    stats.hotKeys.tick(unixMs)
    engine.sentinel.tick()
    if (cluster) this.#locality.tick(cluster)
    engine.startedScripting?.tick(unixMs)
    if (engine.startedScripting) warnOfBusyScripts(engine)
    engine.blocking.tick(unixMs)
    if (this.hasWork) engine.host.requestWork()
  }

  /**
   * Compresses again the values that were restored only to be read. An undo log points at nodes, so it prevents that.
   */
  endLoans(): void {
    const {keyspace, effects} = this.#engine
    if (keyspace.compressed.hasLoans && !effects.isTentative) keyspace.compressed.settle()
  }

  /** Works on at most about `budget` keyspace nodes. Returns true if more work is ready now. */
  work(budget: number): boolean {
    const engine = this.#engine
    const {blocking, eviction, tracking} = engine
    // Each kind of work leaves some budget for the next ones, because clients can create any amount of each.
    let left = budget
    left -= left * SHARE - engine.parking.work(left * SHARE)
    if (blocking.isReady) blocking.serve()
    engine.calls.work()
    engine.commits.work()
    engine.tagUsage.share()
    const owesAnswers = blocking.deliver()
    engine.waits.look('work')
    const isResting = engine.startedScripting?.work() ?? false
    left -= left * SHARE - engine.expiry.work(engine.now, left * SHARE)
    left -= left * SHARE - engine.keyspace.collect(left * SHARE)
    left -= left * SHARE - engine.search.indexes.work(left * SHARE)
    this.endLoans()
    const room = eviction.work(left)
    const isEvicting = room >= 0 && eviction.hasWork
    if (room >= 0) left = room
    left -= left * COMPRESS_SHARE - engine.keyspace.compressor.work(left * COMPRESS_SHARE)
    const hasMoreToCopy = engine.cluster?.work(budget * COPY_SHARE) ?? false
    // Do not defragment while buckets are copied away: they will free whole pages, so moving their keys is wasted.
    if (!this.#isCopying) engine.defrag.work(left)
    if (tracking.isOver) tracking.makeRoom()
    if (tracking.owesKeys) tracking.tellOwed()
    this.endLoans()
    return this.#isBusyHere || hasMoreToCopy || isEvicting || isResting || owesAnswers
  }
}
