/**
 * Collects the sizes of all databases, for INFO. A round (rounds.ts) has up to three steps, and ends as soon as its
 * reports cover every bucket exactly once:
 *
 *   masters    each master reports its running totals
 *   replicas   the replicas of a master that is slow to answer report in its place
 *   requests   otherwise, as while a bucket moves or if it has no replica, requests follow the buckets to their masters
 *
 * A slow master is not called again until it has answered. A database that has no master keeps its last known size, and
 * INFO names it.
 */
import {LEVEL_10} from '../../../base/feature-level.ts'
import {SPREAD_TAG, isLive} from '../../../base/spread.ts'
import {BUCKET_COUNT, OUT_OF_TOUCH_MS} from '../../../constants.ts'
import {ROLE_DOWN} from '../../cluster/replication/roles.ts'
import {takeCensus} from './census.ts'
import {ROUND_PATIENCE_MS, Rounds} from './rounds.ts'
import {ALL_BUCKETS_CHECKSUM} from '../../storage/keyspace/counts/served-counts.ts'
import {
  REPORT_REPLICAS,
  REPORT_SIZES,
  reportReplicas,
  reportSizes,
  spreadSize,
  type Report,
  type SizesEngine,
} from './size-reports.ts'
import type {Member} from '../../cluster/map/member.ts'
import type {Field} from '../stats/info-field.ts'

/** Stands in `#asked` for the census of the spread database, which asks all masters. */
const ALL_MASTERS = -1
/** Sizes that another node has collected replace this node's own once those are this old. */
const FRESH_MS = 1_000

export type SizeLines = readonly (readonly [tag: number, size: string])[]

interface Round {
  step: 'masters' | 'replicas' | 'requests'
  /** When the step goes on without the missing answers, in monotonic ms. */
  until: number
  readonly reports: Report[]
  /** The masters that have not reported. */
  readonly silent: Set<Member>
  /** The tags of the databases whose sizes the round has not found yet. */
  readonly missing: Set<number>
  readonly end: () => void
}

export class DatabaseSizes {
  readonly #engine: SizesEngine
  readonly #rounds = new Rounds((end) => this.#begin(end))
  #round: Round | null = null
  /** The last known INFO line of each database, by tag. */
  readonly #sizes = new Map<number, string>()
  /** The tags of the databases that the last round has not reached, and when it ended, in monotonic ms. */
  #unreached: ReadonlySet<number> = new Set()
  #endedAt = Number.NEGATIVE_INFINITY
  /** The member indexes of the masters that owe the answer to a call, and to a request. */
  readonly #called = new Set<number>()
  readonly #asked = new Set<number>()

  constructor(engine: SizesEngine) {
    this.#engine = engine
  }

  /** The lines of INFO keyspace. */
  fields(): Field[] {
    const {databases} = this.#engine
    const fields: Field[] = []
    const isAllKnown = this.#addUp([])
    for (let index = 0; index < databases.count; index++) {
      const size = this.#sizes.get(databases.of(index).tag)
      if (size) fields.push([`db${index}`, size])
    }
    if (isAllKnown || this.#unreached.size === 0) return fields
    const unreached = databases.indexes.filter((index) => this.#unreached.has(databases.of(index).tag))
    return [...fields, ['kv_unreachable_databases', unreached.join(' ')]]
  }

  get lines(): SizeLines {
    return [...this.#sizes]
  }

  /** Takes the sizes that another node has just collected, for an INFO that cannot wait or cannot reach a master. */
  adopt(lines: SizeLines): void {
    if (this.#engine.cluster!.now - this.#endedAt > FRESH_MS && this.#round === null) this.#note(lines)
  }

  /** Like `Rounds.join`: calls `done` when the sizes are fresh. */
  refresh(done: () => void, insists: boolean): boolean {
    return this.#rounds.join(done, this.#engine.cluster?.now ?? 0, insists)
  }

  tick(): void {
    const round = this.#round
    if (round?.step === 'requests') this.#endIfAnswered(round)
    else if (round !== null && this.#engine.cluster!.now > round.until) this.#goOn(round)
  }

  #begin(end: () => void): void {
    const {calls, cluster, databases, roles} = this.#engine
    if (cluster === null || databases.forwarding === null || roles.isPassing) return end()
    if (roles.servingCount === BUCKET_COUNT) return end()
    const used = databases.indexes.map((index) => databases.of(index))
    const indexes = isLive(databases.spread) ? null : used.map(({bucket}) => cluster.map.master[bucket])
    const masters = calls.peers.filter(({index, isVoterOnly}) => indexes?.includes(index) ?? !isVoterOnly)
    const missing = new Set(used.map(({tag}) => tag))
    const until = cluster.now + ROUND_PATIENCE_MS
    const round: Round = {step: 'masters', until, reports: [], silent: new Set(masters), missing, end}
    this.#round = round
    const ready = this.#isCutOff ? [] : masters.filter(({index}) => !this.#called.has(index))
    let owed = ready.length
    // One call each, so that a slow master does not hold back the reports of the others.
    for (const master of ready) {
      this.#called.add(master.index)
      calls.call([master], REPORT_SIZES, null, ({results}) => {
        this.#called.delete(master.index)
        if (this.#round !== round || round.step !== 'masters') return
        round.reports.push(...results)
        if (results.length > 0) round.silent.delete(master)
        if (--owed === 0) this.#goOn(round)
      })
    }
    if (ready.length === 0) this.#goOn(round)
  }

  get #isCutOff(): boolean {
    const {now, gate, isAdmitted, isGone} = this.#engine.cluster!
    // A node that was just admitted has not had a lease yet.
    return !isAdmitted || isGone || (Number.isFinite(gate.leaseUntil) && now > gate.leaseUntil + OUT_OF_TOUCH_MS)
  }

  /** Ends the round, or begins its next step. */
  #goOn(round: Round): void {
    const {level} = this.#engine.cluster!.map
    if (this.#addUp(round.reports, round.missing) || this.#isCutOff) this.#end(round)
    else if (round.step === 'masters' && round.silent.size > 0 && level >= LEVEL_10) this.#callReplicas(round)
    else this.#ask(round)
  }

  #callReplicas(round: Round): void {
    const {calls, cluster} = this.#engine
    const slow = Array.from(round.silent, ({index}) => index)
    round.step = 'replicas'
    round.until = cluster!.now + ROUND_PATIENCE_MS
    round.reports.push(reportReplicas(this.#engine, slow))
    const peers = calls.peers.filter(({index, isVoterOnly}) => !isVoterOnly && !slow.includes(index))
    calls.call(peers, REPORT_REPLICAS, slow, ({results}) => {
      if (this.#round !== round || round.step !== 'replicas') return
      round.reports.push(...results)
      this.#goOn(round)
    })
  }

  /**
   * Notes the sizes in the reports and in this node's own, and takes their tags out of `missing`. Returns true if the
   * reports cover all databases.
   */
  #addUp(others: readonly Report[], missing?: Set<number>): boolean {
    const {spread, count} = this.#engine.databases
    const reports = [...others, reportSizes(this.#engine)]
    const lines = new Map(reports.flatMap(({sizes}) => sizes))
    if (isLive(spread) && sumOf(reports).checksum === ALL_BUCKETS_CHECKSUM)
      lines.set(SPREAD_TAG, spreadSize(sumOf(reports)))
    this.#note([...lines], missing)
    return lines.size >= count
  }

  #note(lines: SizeLines, missing?: Set<number>): void {
    for (const [tag, size] of lines) {
      this.#sizes.set(tag, size)
      missing?.delete(tag)
    }
  }

  /** Asks for the missing sizes with requests that follow the buckets to their masters. */
  #ask(round: Round): void {
    const {databases} = this.#engine
    round.step = 'requests'
    for (const [slot, index] of this.#reachable(round)) {
      if (this.#asked.has(slot)) continue
      this.#asked.add(slot)
      const take = (lines: SizeLines): void => {
        this.#asked.delete(slot)
        this.#note(lines, this.#round?.missing)
        if (this.#round?.step === 'requests') this.#endIfAnswered(this.#round)
      }
      if (slot !== ALL_MASTERS) databases.forwarding!.ask(index, ['DBSIZES'], (reply) => take(parseSizes(reply)))
      else
        takeCensus(this.#engine, index, false, (sum) =>
          take(typeof sum === 'string' ? [] : [[SPREAD_TAG, spreadSize(sum)]]),
        )
    }
    this.#endIfAnswered(round)
  }

  /** For each master that has a missing database, or for ALL_MASTERS, the index of one such database. */
  #reachable({missing}: Round): Map<number, number> {
    const {cluster, databases, roles} = this.#engine
    const slots = new Map<number, number>()
    for (const index of databases.indexes) {
      const {bucket, isSpread, tag} = databases.of(index)
      if (!missing.has(tag) || (isSpread ? roles.role.includes(ROLE_DOWN) : roles.role[bucket] === ROLE_DOWN)) continue
      slots.set(isSpread ? ALL_MASTERS : cluster!.map.master[bucket]!, index)
    }
    return slots
  }

  /** A request is awaited for as long as its database has a master, however slow that is. */
  #endIfAnswered(round: Round): void {
    if (this.#isCutOff || this.#asked.size === 0 || this.#reachable(round).size === 0) this.#end(round)
  }

  #end(round: Round): void {
    // If some buckets of the spread database have no master, the others are better than an old sum or none.
    if (round.missing.has(SPREAD_TAG) && (round.silent.size === 0 || !this.#sizes.get(SPREAD_TAG)))
      this.#sizes.set(SPREAD_TAG, spreadSize(sumOf([...round.reports, reportSizes(this.#engine)])))
    this.#round = null
    this.#unreached = round.missing
    this.#endedAt = this.#engine.cluster!.now
    round.end()
  }
}

function sumOf(reports: readonly Report[]): Omit<Report, 'sizes'> {
  const sum = (name: 'keys' | 'expiring' | 'checksum'): number => reports.reduce((total, one) => total + one[name], 0)
  return {keys: sum('keys'), expiring: sum('expiring'), checksum: sum('checksum')}
}

/** Reads a reply to DBSIZES. An error has no sizes. */
function parseSizes(reply: Buffer): SizeLines {
  const text = reply.toString('latin1')
  return text.startsWith('+') ? Array.from(text.matchAll(/(\d+):(\S*)/g), ([, tag, size]) => [Number(tag), size!]) : []
}
