/**
 * What the standalone port promises beyond right answers: it never shows the cluster, a planned change costs no error, and a database takes writes again soon
 * after a kill. Only error replies and ended connections decide the verdict; times depend on the machine, and are reported.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {databaseOf, unitOf} from '../../workload/databases.ts'
import {median} from '../report/figures.ts'
import {CHAOS_OUTAGE_MS} from '../limits.ts'
import {Tally} from './tally.ts'
import type {Ended} from '../../workload/sender.ts'
import type {Driver, FaultKind, FaultRecord} from '../driver.ts'
import type {Check} from '../run-record.ts'

/** A database should take writes again so soon after its master was killed. */
const CHAOS_KILL_GAP_TARGET_MS = 1_500

const PLANNED: ReadonlySet<FaultKind> = new Set(['move', 'join', 'leave', 'stop'])
const KILLS: ReadonlySet<FaultKind> = new Set(['kill', 'bounce', 'wipe'])
/** A fault that ended so long ago may still be the cause of an error. */
const AFTERMATH_MS = 5_000
/** Longer than a client waits for a reply. */
const GAPS_KEPT_MS = 30_000

/** A request that got no good answer. */
export interface Trouble {
  readonly kind: 'error' | 'closed' | 'late'
  readonly text: string
  readonly address: Address
  readonly database: number
  /** As `unitOf` gives it. Default: the database. */
  readonly unit?: number
  /** Since the request was sent. */
  readonly waitedMs: number
}

/** A time without an acknowledged write. */
interface Gap {
  readonly beganMs: number
  readonly endedMs: number
}

interface Period {
  readonly beganMs: number
  readonly endedMs: number | null
}

export class StandaloneWatch {
  readonly isSpread: boolean
  readonly #driver: Pick<Driver, 'faults' | 'places'>
  readonly #now: () => number
  readonly #redirects = new Tally()
  readonly #errors = new Tally()
  readonly #timeouts = new Tally()
  /** By database, and by bucket of the spread one: when its last write was acknowledged, and its recent gaps. */
  readonly #written = new Map<number, {atMs: number; gaps: Gap[]}>()
  /** All gaps of whole databases. */
  readonly #gaps: Gap[] = []

  constructor(driver: Pick<Driver, 'faults' | 'places'>, now: () => number, isSpread = false) {
    this.isSpread = isSpread
    this.#driver = driver
    this.#now = now
  }

  ended({key, outcome, isRead, isWait}: Omit<Ended, 'span' | 'kind'>): void {
    if (outcome !== 'ok' || isRead || isWait) return
    const [database, unit] = [databaseOf(key), unitOf(key, this.isSpread)]
    const gap = this.#noteWrite(database)
    if (gap) this.#gaps.push(gap)
    if (unit !== database) this.#noteWrite(unit)
  }

  /** Returns the gap that this write ends, if it is long. */
  #noteWrite(unit: number): Gap | null {
    const endedMs = this.#now()
    const written = this.#written.get(unit) ?? {atMs: endedMs, gaps: []}
    const gap = endedMs - written.atMs >= CHAOS_OUTAGE_MS ? {beganMs: written.atMs, endedMs} : null
    if (gap) written.gaps = [...written.gaps.filter((old) => old.endedMs > endedMs - GAPS_KEPT_MS), gap]
    written.atMs = endedMs
    this.#written.set(unit, written)
    return gap
  }

  troubled({kind, text, address}: Trouble): void {
    const nowMs = this.#now()
    const node = this.#driver.places.find(({standalone}) => standalone?.port === address.port)?.name
    const example = `${node ?? formatAddress(address)} at ${(nowMs / 1000).toFixed(1)} s: ${text}`
    if (/\b(MOVED|ASK|CROSSSLOT|TRYAGAIN) /.test(text)) return this.#redirects.add(example)
    const faults = this.#around({beganMs: nowMs, endedMs: nowMs}, AFTERMATH_MS)
    if (faults.length === 0 || !faults.every(isPlanned)) return
    const hasStopped = faults.some((fault) => fault.kind !== 'move' && fault.places.includes(node ?? ''))
    if (kind === 'late') this.#timeouts.add(example)
    else if (kind === 'error' || !hasStopped) this.#errors.add(example)
  }

  checks(): Check[] {
    const isHidden = this.#redirects.count === 0
    const hidden: Check = {
      what: 'no client is told MOVED or CROSSSLOT',
      result: isHidden ? 'ok' : 'wrong',
      detail: isHidden ? '' : this.#redirects.describe('time'),
    }
    return [hidden, this.#plannedCheck(), this.#gapCheck()]
  }

  /** The longest time, since this one, in which the unit has acknowledged no write. */
  protected silentMs(unit: number, fromMs: number): number {
    const written = this.#written.get(unit)
    const gaps = [{beganMs: written?.atMs ?? fromMs, endedMs: this.#now()}, ...(written?.gaps ?? [])]
    return Math.max(...gaps.map(({beganMs, endedMs}) => endedMs - Math.max(beganMs, fromMs)))
  }

  #plannedCheck(): Check {
    const what = 'moves, joins and graceful stops cause no error'
    const alone = this.#driver.faults.filter((fault) => this.#around(fault, AFTERMATH_MS).every(isPlanned)).length
    if (this.#errors.count > 0) return {what, result: 'wrong', detail: this.#errors.describe('error')}
    if (alone === 0) return {what, result: 'skipped', detail: 'none came without another fault'}
    return {what, result: 'ok', detail: `${alone} without another fault, ${this.#timeouts.describe('timeout')}`}
  }

  #gapCheck(): Check {
    const what = 'databases take writes again after a kill'
    const kills = this.#driver.faults.filter(({kind, error}) => KILLS.has(kind) && error === '')
    const gaps = kills.flatMap((kill) => {
      // Replies that were on their way still arrive after the kill.
      const moment = {beganMs: kill.beganMs, endedMs: kill.beganMs + CHAOS_OUTAGE_MS}
      const own = this.#gaps.filter((gap) => overlaps(gap, moment, 0))
      const isAlone = own.every((gap) => this.#around(gap, 0).every((fault) => fault === kill || isPlanned(fault)))
      return own.length > 0 && isAlone ? [Math.max(...own.map((gap) => gap.endedMs - gap.beganMs))] : []
    })
    if (gaps.length === 0) return {what, result: 'skipped', detail: 'no kill held one up without another fault'}
    const worst = Math.max(...gaps)
    const target = `target ${ms(CHAOS_KILL_GAP_TARGET_MS)}${worst > CHAOS_KILL_GAP_TARGET_MS ? ': missed' : ''}`
    const figures = `median gap ${ms(median(gaps))}, worst ${ms(worst)}`
    const detail = `${counted(gaps.length, 'kill')} without another fault, ${figures}, ${target}`
    return {what, result: 'ok', detail, ...(worst > CHAOS_KILL_GAP_TARGET_MS && {isSlow: true})}
  }

  #around(period: Period, aftermathMs: number): FaultRecord[] {
    return this.#driver.faults.filter((fault) => overlaps(fault, period, aftermathMs))
  }
}

/** One that went wrong may have ended with a kill. */
function isPlanned({kind, error}: FaultRecord): boolean {
  return PLANNED.has(kind) && error === ''
}

/** `aftermathMs`: by so much the first lasts longer. */
function overlaps(first: Period, second: Period, aftermathMs: number): boolean {
  return first.beganMs <= (second.endedMs ?? Infinity) && (first.endedMs ?? Infinity) + aftermathMs >= second.beganMs
}

function ms(value: number): string {
  return `${formatCount(Math.round(value))} ms`
}
