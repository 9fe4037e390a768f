/**
 * Collects the complaints of all clients, on every port, and turns those without an excuse into the run's verdict. A
 * complaint is judged a second later, because a client may notice a fault before the tester has recorded it.
 */
import {formatAddress, type Address} from '../../../base/address.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {excusesFrom, STALL, type Excuse} from './excuses.ts'
import {FAILOVER_MS} from './causes.ts'
import {EVERY_BUCKET, describeMoment, momentsIn, overlaps, type Route} from './moments.ts'
import type {Clock} from '../../workload/types.ts'
import type {Driver} from '../driver.ts'
import type {Check, Incident} from '../run-record.ts'
import type {Complaint, Trouble} from './trouble.ts'

const JUDGED_AFTER_MS = 1_000
/** Troubles of one kind that follow each other within this time are one incident. */
const INCIDENT_GAP_MS = 2_000
/** The limit applies to violations and to the tester's stalls separately, so that stalls crowd out no violation. */
const INCIDENTS_MAX = 100
const EXAMPLES_MAX = 3
/** An incident shows the record from so long before it. */
const HISTORY_MS = 10_000

type Watched = Pick<Driver, 'faults' | 'places' | 'proxies' | 'moments' | 'stalls' | 'takeDrops'>

export class OutageWatch {
  readonly incidents: Incident[] = []
  readonly #driver: Watched
  readonly #port: Route['port']
  readonly #clock: Pick<Clock, 'now' | 'wallMs'>
  readonly #event: (text: string) => void
  /** Null counts the violations. */
  readonly #counts = new Map<Excuse | null, number>()
  #waiting: Trouble[] = []
  #isClosed = false
  /** False once no fault can be repeated any more. */
  marksFaults = true

  constructor(
    driver: Watched,
    port: Route['port'],
    clock: Pick<Clock, 'now' | 'wallMs'>,
    event: (text: string) => void,
  ) {
    this.#driver = driver
    this.#port = port
    this.#clock = clock
    this.#event = event
  }

  complain({addresses, waitedMs, agoMs = 0, ...rest}: Complaint): void {
    if (this.#isClosed) return
    const endedMs = this.#clock.now() - agoMs
    const entries = addresses.map((address) => this.#nameOf(address))
    this.#waiting.push({...rest, port: this.#port, entries, beganMs: endedMs - waitedMs, endedMs})
  }

  /** Judges the complaints that are old enough. */
  advance(untilMs = this.#clock.now() - JUDGED_AFTER_MS): void {
    for (const drop of this.#driver.takeDrops?.() ?? []) this.complain(drop)
    const {moments = [], stalls} = this.#driver
    const due = this.#waiting.filter(({endedMs}) => endedMs <= untilMs)
    this.#waiting = this.#waiting.filter(({endedMs}) => endedMs > untilMs)
    const excuseOf = excusesFrom(moments, stalls?.periods ?? [])
    for (const trouble of due) {
      const excuse = excuseOf(trouble)
      this.#counts.set(excuse, (this.#counts.get(excuse) ?? 0) + 1)
      if (excuse === null || excuse === STALL) this.#report(trouble, excuse === STALL)
      if (excuse === STALL && trouble.kind !== 'drop' && this.marksFaults) this.#markFaults(trouble)
    }
  }

  /** A stall may have hidden what these faults did to the clients. */
  #markFaults(trouble: Trouble): void {
    for (const fault of this.#driver.faults) {
      const effect = {beganMs: fault.beganMs, endedMs: (fault.endedMs ?? Infinity) + FAILOVER_MS}
      if (fault.isInStall || !overlaps(effect, trouble)) continue
      fault.isInStall = true
      this.#event(`the fault ${fault.kind} fell into a stall, and does not count`)
    }
  }

  /** Later complaints do not count, because the tester is about to freeze or stop the nodes. */
  close(): void {
    this.#isClosed = true
  }

  check(): Check {
    this.advance(Infinity)
    const counts = this.#counts
    const result = counts.has(null) ? 'wrong' : 'ok'
    const examples = this.incidents.filter(({isInStall}) => !isInStall).slice(0, EXAMPLES_MAX)
    const parts = [
      ...(counts.has(null) ? [`${formatCount(counts.get(null)!)} unexplained`] : []),
      ...examples.map(({text, count}) => `${text} (${counted(count, 'time')})`),
      ...[...counts].flatMap(([excuse, count]) => (excuse ? `${formatCount(count)} excused: ${excuse}` : [])),
    ]
    const what =
      "the tester's faults explain every error, long wait, closed connection, missed message, lost copy and lost vote"
    return {what, result, detail: parts.join('; ') || 'there was none'}
  }

  #report(trouble: Trouble, isInStall: boolean): void {
    const {kind, commands, entries, bucket} = trouble
    const [beganMs, endedMs] = [Math.round(trouble.beganMs), Math.round(trouble.endedMs)]
    const alike = this.incidents.filter((incident) => incident.isInStall === isInStall)
    const last = alike.findLast((incident) => incident.kind === kind)
    if (last && endedMs - last.endedMs <= INCIDENT_GAP_MS) {
      last.count++
      last.endedMs = Math.max(last.endedMs, endedMs)
    } else if (alike.length < INCIDENTS_MAX) {
      const request = `${commands.join(' ') || (kind !== 'drop' ? 'a connection' : bucket === null ? 'a vote' : 'a copy')}${bucket === null || bucket === EVERY_BUCKET ? '' : ` for bucket ${bucket}`}`
      const text = `at ${seconds(endedMs)}, ${request} through ${entries.join(' and ')}, after ${formatCount(endedMs - beganMs)} ms: ${trouble.text}`
      const time = new Date(this.#clock.wallMs() - this.#clock.now() + beganMs).toISOString()
      this.incidents.push({kind, text, time, beganMs, endedMs, count: 1, isInStall, record: this.#recordOf(trouble)})
      this.#event(`${isInStall ? STALL : 'no fault explains this'}: ${text}`)
    }
  }

  #recordOf({beganMs, endedMs, bucket}: Trouble): string[] {
    const {moments = [], stalls, faults} = this.#driver
    const fromMs = beganMs - HISTORY_MS
    const states = momentsIn(moments, {beganMs: fromMs, endedMs: endedMs + JUDGED_AFTER_MS})
      .map((moment) => [moment.atMs, describeMoment(moment, bucket)] as const)
      .filter(([, text], i, all) => text !== all[i - 1]?.[1])
    const lines = [
      ...faults
        .filter((fault) => (fault.endedMs ?? Infinity) > fromMs)
        .map((fault) => [fault.beganMs, `${fault.kind} at ${fault.places.join(' ')}: ${fault.note}`] as const),
      ...(stalls?.periods ?? [])
        .filter((stall) => stall.endedMs > fromMs)
        .map((stall) => [stall.beganMs, `${stall.name} got no CPU until ${seconds(stall.endedMs)}`] as const),
      ...states,
    ]
    return lines.sort(([a], [b]) => a - b).map(([atMs, text]) => `${seconds(atMs)}: ${text}`)
  }

  #nameOf(wanted: Address): string {
    const {places, proxies = []} = this.#driver
    const isThere = (address: Address | undefined): boolean => address?.port === wanted.port
    const place = [...places, ...proxies].find(({address, standalone}) => isThere(address) || isThere(standalone))
    return place?.name ?? formatAddress(wanted)
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`
}
