/**
 * Checks that the standalone port never shows the cluster, and measures how soon a database takes writes after a kill.
 * That figure is only reported: outages/ decides whether a pause was too long.
 */
import {formatAddress} from '../../../base/address.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {databaseOf} from '../../workload/databases.ts'
import {median} from '../report/figures.ts'
import {CHAOS_OUTAGE_MS} from '../limits.ts'
import {Tally} from './tally.ts'
import type {Ended} from '../../workload/sender.ts'
import type {Driver, FaultKind, FaultRecord} from '../driver.ts'
import type {Complaint} from '../outages/trouble.ts'
import type {Check} from '../run-record.ts'

/** A database should accept writes again within this time after its master is killed. */
const CHAOS_KILL_GAP_TARGET_MS = 1_500

const PLANNED: ReadonlySet<FaultKind> = new Set(['move', 'join', 'leave', 'stop'])
const KILLS: ReadonlySet<FaultKind> = new Set(['kill', 'bounce', 'wipe'])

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
  readonly #driver: Pick<Driver, 'faults'>
  readonly #now: () => number
  readonly #redirects = new Tally()
  /** By database: when its last write was acknowledged. */
  readonly #writtenMs = new Map<number, number>()
  readonly #gaps: Gap[] = []

  constructor(driver: Pick<Driver, 'faults'>, now: () => number) {
    this.#driver = driver
    this.#now = now
  }

  ended({key, outcome, isRead, isWait}: Omit<Ended, 'span' | 'kind'>): void {
    if (outcome !== 'ok' || isRead || isWait) return
    const [database, endedMs] = [databaseOf(key), this.#now()]
    const beganMs = this.#writtenMs.get(database) ?? endedMs
    if (endedMs - beganMs >= CHAOS_OUTAGE_MS) this.#gaps.push({beganMs, endedMs})
    this.#writtenMs.set(database, endedMs)
  }

  complain({text, addresses}: Pick<Complaint, 'text' | 'addresses'>): void {
    if (!/\b(MOVED|ASK|CROSSSLOT|TRYAGAIN) /.test(text)) return
    this.#redirects.add(`${addresses.map(formatAddress).join()} at ${(this.#now() / 1000).toFixed(1)} s: ${text}`)
  }

  checks(): Check[] {
    const isHidden = this.#redirects.count === 0
    const hidden: Check = {
      what: 'no client gets a MOVED or CROSSSLOT error',
      result: isHidden ? 'ok' : 'wrong',
      detail: isHidden ? '' : this.#redirects.describe('time'),
    }
    return [hidden, this.#gapCheck()]
  }

  #gapCheck(): Check {
    const what = 'databases accept writes again after a kill'
    const kills = this.#driver.faults.filter(({kind, error}) => KILLS.has(kind) && error === '')
    const gaps = kills.flatMap((kill) => {
      // Replies that were on their way still arrive after the kill.
      const moment = {beganMs: kill.beganMs, endedMs: kill.beganMs + CHAOS_OUTAGE_MS}
      const own = this.#gaps.filter((gap) => overlaps(gap, moment))
      const isAlone = own.every((gap) => this.#around(gap).every((fault) => fault === kill || isPlanned(fault)))
      return own.length > 0 && isAlone ? [Math.max(...own.map((gap) => gap.endedMs - gap.beganMs))] : []
    })
    if (gaps.length === 0) return {what, result: 'skipped', detail: 'no gap in writes was due to a kill alone'}
    const worst = Math.max(...gaps)
    const target = `the target on an idle machine is ${ms(CHAOS_KILL_GAP_TARGET_MS)}`
    const figures = `median gap ${ms(median(gaps))}, worst ${ms(worst)}`
    const detail = `${counted(gaps.length, 'kill')} without another fault, ${figures}; ${target}`
    return {what, result: 'ok', detail, ...(worst > CHAOS_KILL_GAP_TARGET_MS && {isSlow: true})}
  }

  #around(period: Period): FaultRecord[] {
    return this.#driver.faults.filter((fault) => overlaps(fault, period))
  }
}

/** A planned change that failed does not count, because it may have ended with a kill. */
function isPlanned({kind, error}: FaultRecord): boolean {
  return PLANNED.has(kind) && error === ''
}

function overlaps(first: Period, second: Period): boolean {
  return first.beganMs <= (second.endedMs ?? Infinity) && (first.endedMs ?? Infinity) >= second.beganMs
}

function ms(value: number): string {
  return `${formatCount(Math.round(value))} ms`
}
