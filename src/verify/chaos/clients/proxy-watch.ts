/**
 * What `kv proxy` promises beyond the standalone port: while a majority and a copy live, a client sees no error, no timeout and no closed connection. Each one
 * is a violation, unless the tester's own record (service.ts) shows one of the manual's exceptions.
 *
 * The other exceptions need no excuse here. The workload neither subscribes nor sends MOVE, COPY, MIGRATE or PUBLISH, its replies are too small to be
 * discarded, and the tester kills no proxy.
 */
import {DATABASE_PATIENCE_MS, DISK_RETRY_MS, RETURN_EVERYSEC_MS} from '../../../constants.ts'
import {formatCount} from '../../../tools/text/units.ts'
import {READS} from '../../workload/sender.ts'
import {hadNoCopy, hadNoDisk, lostMasters, lostNodes, unservedMs, type Route} from '../service.ts'
import {StandaloneWatch, type Trouble} from './standalone-watch.ts'
import {Tally} from './tally.ts'
import type {Driver} from '../driver.ts'
import type {Check} from '../run-record.ts'

/** Of a request's wait, so much may pass in the failover before an outage and in the recovery after it. */
const RECOVERY_MS = 2_000
/** From the start of the processes until they have a leader and are members again. Only then does the wait for a newer copy begin. */
const START_MS = 5_000
/** Replies that were on their way still arrive so long after an outage has begun. */
const IN_TRANSIT_MS = 500
/** LOADING may be the last answer that the proxy got. EXECABORT follows when a node refuses a command that the proxy queues again. */
const NO_MASTER = /: (CLUSTERDOWN|ERR outcome unknown|LOADING|EXECABORT)/
/** So many violations also become events, which the report shows next to the faults. */
const EVENTS_MAX = 50

type Excuse =
  | 'OOM'
  | 'no copy has room on its disk'
  | '5 s without a master or a majority'
  | 'the wait for a newer copy'
  | 'the request outlived two masters'
  | 'a read outlived two nodes'
  | 'an administrative command was in flight'
type Watched = Pick<Driver, 'faults' | 'places' | 'proxies' | 'moments'>

export class ProxyWatch extends StandaloneWatch {
  readonly #driver: Watched
  readonly #now: () => number
  readonly #event: (text: string) => void
  readonly #unexcused = new Tally()
  readonly #excused = new Map<Excuse, number>()

  constructor(driver: Watched, now: () => number, event: (text: string) => void, isSpread = false) {
    super(driver, now, isSpread)
    this.#driver = driver
    this.#now = now
    this.#event = event
  }

  override troubled(trouble: Trouble): void {
    const {address, database, waitedMs, text} = trouble
    const proxy = this.#driver.proxies?.find((one) => one.address.port === address.port)?.name ?? ''
    const excuse = this.#excuseOf(trouble, {proxy, unit: trouble.unit ?? database})
    if (excuse !== null) return void this.#excused.set(excuse, (this.#excused.get(excuse) ?? 0) + 1)
    super.troubled(trouble)
    const what = `database ${database}, after ${formatCount(Math.round(waitedMs))} ms: ${text}`
    this.#unexcused.add(`${proxy} at ${(this.#now() / 1000).toFixed(1)} s, ${what}`)
    if (this.#unexcused.count <= EVENTS_MAX) this.#event(`a client of ${proxy} failed without an excuse: ${what}`)
  }

  override checks(): Check[] {
    const reasons = [...this.#excused].map(([excuse, count]) => `${formatCount(count)} excused: ${excuse}`)
    const isOk = this.#unexcused.count === 0
    const unseen: Check = {
      what: 'clients of the proxies see no error while a majority and a copy live',
      result: isOk ? 'ok' : 'wrong',
      detail: [...(isOk ? [] : [this.#unexcused.describe('error')]), reasons.join('; ') || 'none excused'].join('; '),
    }
    return [...super.checks(), unseen]
  }

  #excuseOf({kind, text, waitedMs}: Trouble, route: Route): Excuse | null {
    if (kind === 'error' && text.includes(': OOM ')) return 'OOM'
    const moments = this.#driver.moments ?? []
    const nowMs = this.#now()
    if (text.includes(': MISCONF ') && hadNoDisk(moments, route, nowMs - DISK_RETRY_MS - RECOVERY_MS))
      return 'no copy has room on its disk'
    if (kind === 'error' && !NO_MASTER.test(text)) return null
    // A timeout needs an excuse for all but the last 5 s that the proxy may take to give up.
    const [spanMs, slackMs] =
      kind === 'late' ? [waitedMs, DATABASE_PATIENCE_MS + RECOVERY_MS] : [DATABASE_PATIENCE_MS, RECOVERY_MS]
    const outageMs = unservedMs(moments, route, nowMs - spanMs, nowMs)
    // The recovery from a power cut takes as long as the machine needs to read the logs.
    const isRecovering = kind !== 'late' && this.silentMs(route.unit, nowMs - spanMs) >= spanMs - IN_TRANSIT_MS
    if (outageMs > 0 && (outageMs >= spanMs - slackMs || isRecovering)) return '5 s without a master or a majority'
    // After all copies were down, the cluster waits on purpose for one that may have newer data.
    const wasSilent = this.silentMs(route.unit, nowMs - spanMs) >= spanMs - RECOVERY_MS
    if (wasSilent && hadNoCopy(moments, route, nowMs - spanMs - RETURN_EVERYSEC_MS - START_MS))
      return 'the wait for a newer copy'
    const fromMs = nowMs - waitedMs - IN_TRANSIT_MS
    const hadFault = this.#driver.faults.some(({endedMs}) => (endedMs ?? Infinity) > fromMs)
    if (hadFault && text.startsWith('CLIENT: ERR outcome unknown')) return 'an administrative command was in flight'
    if (isLostRead(text) && lostNodes(moments, fromMs) >= 2) return 'a read outlived two nodes'
    const isSpent = kind === 'error' && lostMasters(moments, route, nowMs - waitedMs, nowMs) >= 2
    return isSpent ? 'the request outlived two masters' : null
  }
}

/** `text` begins with the names of the commands that were sent. */
function isLostRead(text: string): boolean {
  const [names = '', error] = text.split(': ')
  return error === 'ERR outcome unknown' && names.split(' ').every((name) => name === 'SELECT' || READS.test(name))
}
