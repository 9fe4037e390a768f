/**
 * Collects the sizes of all databases, for INFO. Some applications send that on every connection, so it must be cheap.
 * All clients that arrive during a round share the next one. A round has up to two steps:
 *
 *   call    each master reports its running totals. That is all if the reports cover every bucket exactly once
 *   ask     otherwise, as while a bucket moves or beside an older node, requests follow the buckets to their masters
 *
 * A slow master is not asked again until it has answered. Its last answer is used meanwhile.
 *
 * Even a call wakes every master, so its cost grows with the cluster. Rounds are therefore rationed: when INFO comes
 * more often, it shows the sizes of the last round.
 */
import {levelOf} from '../../../base/feature-level.ts'
import {SPREAD_TAG, isLive} from '../../../base/spread.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {takeCensus} from './census.ts'
import {servedExpiringKeys, servedKeys} from './served-keys.ts'
import {isHiddenTag, type KeyCount} from '../../storage/keyspace/database-keys.ts'
import {ALL_BUCKETS_CHECKSUM} from '../../storage/keyspace/served-counts.ts'
import {FLAG_EXPIRES, expireAt, nodeFlags} from '../../storage/keyspace/node.ts'
import type {Procedure} from '../../cluster/peer/calls.ts'
import type {Field} from '../stats/info-field.ts'
import type {Database, Databases} from '../database/databases.ts'
import type {DataPort, ClusterPort} from '../ports.ts'

/** INFO waits this long for the masters of the databases. Then it uses their last reports. */
const PATIENCE_MS = 300

/** A token bucket: a node may start ROUNDS_SAVED_MAX rounds in a burst, and earns another one every ROUND_MS. */
const ROUNDS_SAVED_MAX = 20
const ROUND_MS = 250

type SizesEngine = DataPort & ClusterPort & {readonly databases: Databases}

export const SAMPLED_SLOTS = 8
/** Stands in `#asked` for the census of the spread database, which asks all masters. */
const ALL_MASTERS = -1

/** A process of this feature level answers `REPORT_SIZES`. */
const LEVEL_REPORTS = 9

/** One master's share of all databases. `keys` and `expiring` count its keys in the spread database. */
interface Report extends KeyCount {
  /** The tag and INFO line of each ordinary database that the master serves. */
  readonly sizes: readonly (readonly [number, string])[]
  /** A checksum of the set of buckets that the master serves. */
  readonly checksum: number
}

export const REPORT_SIZES: Procedure<{readonly engine: SizesEngine}, null, Report> = {
  name: 'database-sizes',
  run: ({engine}, _, answer) => answer(reportSizes(engine)),
}

export function reportSizes(engine: SizesEngine): Report {
  const {databases, roles, keyspace} = engine
  const sizes: [number, string][] = []
  for (let index = 0; index < databases.count; index++) {
    const database = databases.of(index)
    if (!database.isSpread && roles.isServing(database.bucket))
      sizes.push([database.tag, databaseSize(engine, database)])
  }
  let [keys, expiring] = [servedKeys(engine), servedExpiringKeys(engine)]
  for (let tag = 0; tag < (databases.spread?.databases ?? 0); tag++) {
    if (!isHiddenTag(databases.spread, tag) || !roles.isServing(databases.withTag(tag).bucket)) continue
    keys -= keyspace.tags.keys[tag]!
    expiring -= keyspace.tags.expiring[tag]!
  }
  return {sizes, keys, expiring, checksum: keyspace.served.checksum}
}

/** The INFO line of the spread database, which has no estimate of the time to live. */
function spreadSize({keys, expiring}: KeyCount): string {
  return keys === 0 ? '' : `keys=${keys},expires=${expiring},avg_ttl=0`
}

/** The database's INFO line, without its name. Empty if the database has no keys. */
function databaseSize({keyspace: keys, now}: DataPort, {tag, bucket}: Database): string {
  const {tags, dict, memory} = keys
  if (tags.keys[tag] === 0) return ''
  const ttls: number[] = []
  const look = (node: number): void => {
    if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0 && tags.of(node) === tag)
      ttls.push(Math.max(0, expireAt(memory, node) - now))
  }
  const table = keys.table(bucket)
  const slots = tags.expiring[tag] === 0 ? 0 : Math.min(dict.slots(table), SAMPLED_SLOTS)
  for (let slot = 0; slot < slots; slot++) dict.visit(table, slot, look)
  const averageMs = Math.round(ttls.reduce((sum, ms) => sum + ms / ttls.length, 0))
  return `keys=${tags.keys[tag]},expires=${tags.expiring[tag]},avg_ttl=${averageMs}`
}

export class DatabaseSizes {
  readonly #engine: SizesEngine
  /** The last known INFO line of each database, by tag. */
  readonly #sizes = new Map<number, string>()
  /** The member indexes of the masters that have not answered yet. */
  readonly #asked = new Set<number>()
  /**
   * The callbacks that wait for the current round, or null if none is running. `#next` has those for the next round.
   */
  #round: (() => void)[] | null = null
  #next: (() => void)[] = []
  /** Monotonic ms at which this round ends without the missing answers. */
  #until = 0
  /** The number of peers that have not answered the last call. */
  #owedReports = 0
  /** The state of the token bucket: the rounds earned up to this monotonic ms are spent. */
  #spentUntil = Number.NEGATIVE_INFINITY

  constructor(engine: SizesEngine) {
    this.#engine = engine
  }

  /** The lines of INFO keyspace. */
  fields(): Field[] {
    const {databases} = this.#engine
    const fields: Field[] = []
    this.#addUp([])
    for (let index = 0; index < databases.count; index++) {
      const size = this.#sizes.get(databases.of(index).tag)
      if (size) fields.push([`db${index}`, size])
    }
    return fields
  }

  tick(): void {
    if (this.#round !== null && this.#engine.cluster!.now > this.#until) this.#end(this.#round)
  }

  /**
   * Calls `done` later, when the sizes are fresh or PATIENCE_MS has passed. Returns false, and never calls it, if there
   * is no master to wait for or the rounds are spent. `insists` ignores the limit on rounds.
   */
  refresh(done: () => void, insists: boolean): boolean {
    if (this.#next.length === 0 && !this.#spendRound() && !insists) return false
    if (this.#round === null) return this.#begin([done])
    this.#next.push(done)
    return true
  }

  #spendRound(): boolean {
    const now = this.#engine.cluster?.now ?? 0
    const until = Math.max(this.#spentUntil, now - ROUNDS_SAVED_MAX * ROUND_MS) + ROUND_MS
    if (until <= now) this.#spentUntil = until
    return until <= now
  }

  #begin(round: (() => void)[]): boolean {
    const {cluster, databases, roles} = this.#engine
    if (!cluster?.isInTouch || databases.forwarding === null || roles.isPassing) return false
    if (roles.servingCount === BUCKET_COUNT || !(this.#call(round) || this.#ask(round))) return false
    this.#round = round
    this.#until = cluster.now + PATIENCE_MS
    return true
  }

  /**
   * Calls the masters for their reports. Returns false if they cannot be called, or one has not answered the last call.
   */
  #call(round: readonly (() => void)[]): boolean {
    const {calls, cluster, databases} = this.#engine
    const masters = isLive(databases.spread)
      ? null
      : databases.indexes.map((index) => cluster!.map.master[databases.of(index).bucket])
    const peers = calls.peers.filter(({index, isVoterOnly}) => masters?.includes(index) ?? !isVoterOnly)
    if (
      this.#owedReports > 0 ||
      peers.length === 0 ||
      peers.some(({incarnation}) => levelOf(incarnation) < LEVEL_REPORTS)
    )
      return false
    const reports: Report[] = []
    this.#owedReports = peers.length
    // One call each, so that a slow master does not hold back the reports of the others.
    for (const peer of peers) {
      calls.call([peer], REPORT_SIZES, null, ({results}) => {
        this.#owedReports--
        if (this.#round !== round) return
        for (const report of results) reports.push(this.#noteSizes(report))
        if (this.#owedReports === 0 && (this.#addUp(reports) || !this.#ask(round))) this.#end(round)
      })
    }
    return true
  }

  #noteSizes(report: Report): Report {
    for (const [tag, size] of report.sizes) this.#sizes.set(tag, size)
    return report
  }

  /** Adds up the reports, including this node's own. Returns true if together they cover all databases. */
  #addUp(others: readonly Report[]): boolean {
    const {spread, count} = this.#engine.databases
    const reports = [...others, this.#noteSizes(reportSizes(this.#engine))]
    if (!isLive(spread)) return new Set(reports.flatMap(({sizes}) => sizes.map(([tag]) => tag))).size >= count
    const sum = (name: keyof KeyCount | 'checksum'): number => reports.reduce((total, one) => total + one[name], 0)
    if (sum('checksum') !== ALL_BUCKETS_CHECKSUM) return false
    this.#sizes.set(SPREAD_TAG, spreadSize({keys: sum('keys'), expiring: sum('expiring')}))
    return true
  }

  /**
   * Asks for the sizes with requests that follow the buckets to their masters. Returns false if there is no master to
   * wait for.
   */
  #ask(round: readonly (() => void)[]): boolean {
    const {cluster, databases, roles} = this.#engine
    let owed = 0
    for (const index of databases.indexes) {
      const {bucket, isSpread} = databases.of(index)
      const slot = isSpread ? ALL_MASTERS : cluster!.map.master[bucket]!
      if (roles.isServing(bucket) || this.#asked.has(slot)) continue
      this.#asked.add(slot)
      owed++
      const take = (answer: KeyCount | string): void => {
        this.#asked.delete(slot)
        if (typeof answer === 'string') this.#note(answer)
        else this.#sizes.set(SPREAD_TAG, spreadSize(answer))
        if (--owed === 0) this.#end(round)
      }
      if (isSpread) takeCensus(this.#engine, index, false, take)
      else databases.forwarding!.ask(index, ['DBSIZES'], (reply) => take(reply.toString('latin1')))
    }
    return owed > 0
  }

  /** Takes a reply to DBSIZES, and ignores an error. */
  #note(reply: string): void {
    if (reply.startsWith('+'))
      for (const [, tag, size] of reply.matchAll(/(\d+):(\S*)/g)) this.#sizes.set(Number(tag), size!)
  }

  #end(round: readonly (() => void)[]): void {
    if (this.#round !== round) return
    const next = this.#next
    this.#round = null
    this.#next = []
    const hasNext = next.length > 0 && this.#begin(next)
    for (const done of hasNext ? round : [...round, ...next]) done()
  }
}
