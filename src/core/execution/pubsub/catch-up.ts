/**
 * Fetches the messages that this node has missed. A node delivers each origin's messages in order, so after a lost
 * packet it delivers none of that origin's until it has the missing ones. It learns of them from the later packets, or
 * from the reports of its peers (holdings.ts). Any peer that has them will do: their origin may be dead or cut off.
 *
 * If no peer has them any more, the node skips them, and its subscribers have a gap.
 */
import {MESSAGE_FETCH} from '../../cluster/peer/message.ts'
import {HISTORY_MS, type History} from './history.ts'
import {encodeFetch, type Holding} from './holdings.ts'
import {originsIn} from './roster.ts'
import type {RelayContext} from '../../cluster/engine-port.ts'
import type {Link} from '../../cluster/peer/link.ts'

/** A report often overtakes the origin's own packet, so the node waits this long before it fetches. */
const OVERTAKEN_MS = 40
const RETRY_MS = 200
/** Peers report at least once a second. So after this time, each peer that has the messages has offered them. */
const GIVE_UP_MS = 1_500

interface Report {
  readonly at: number
  readonly holdings: ReadonlyMap<number, Holding>
}

/** The missing messages of one origin. Times are monotonic ms. */
interface Lag {
  /** The highest number that is known to exist. */
  last: number
  /** The last message that this node had delivered at `progressAt`. */
  delivered: number
  progressAt: number
  askedAt: number
  asked: Link | null
  tries: number
}

export class CatchUp {
  readonly #c: RelayContext
  readonly #history: History
  readonly #giveUp: (origin: number, last: number) => void
  readonly #reports = new Map<Link, Report>()
  readonly #lags = new Map<number, Lag>()

  /** `giveUp` is called when the origin's messages up to `last` cannot be had. */
  constructor(context: RelayContext, history: History, giveUp: (origin: number, last: number) => void) {
    this.#c = context
    this.#history = history
    this.#giveUp = giveUp
  }

  /** Notes that the origin has published this message. */
  expect(origin: number, last: number): void {
    const delivered = this.#history.lastOf(origin) ?? 0
    if (last <= delivered) return
    const made = {last, delivered, progressAt: this.#c.now(), askedAt: Number.NEGATIVE_INFINITY, asked: null, tries: 0}
    const lag = this.#lags.getOrInsert(origin, made)
    lag.last = Math.max(lag.last, last)
  }

  /** Takes a peer's whole report. If it ends an answer that has brought messages, the next ones are fetched at once. */
  reported(link: Link, holdings: readonly Holding[]): void {
    const now = this.#c.now()
    this.#reports.set(link, {at: now, holdings: new Map(holdings.map((one) => [one.origin, one]))})
    for (const [origin, lag] of this.#lags)
      if (lag.asked === link && this.#advance(origin, lag, now) && this.#lags.has(origin)) this.#fetch(origin, lag, now)
  }

  tick(now: number): void {
    for (const link of this.#reports.keys()) if (!link.isConnected) this.#reports.delete(link)
    for (const [origin, lag] of this.#lags) {
      if (this.#advance(origin, lag, now) || now - lag.progressAt < OVERTAKEN_MS) continue
      if (this.#isHopeless(origin, lag, now)) {
        this.#lags.delete(origin)
        this.#giveUp(origin, lag.last)
      } else if (now - lag.askedAt >= RETRY_MS) this.#fetch(origin, lag, now)
    }
  }

  /** Returns true if messages have arrived since the last call. Forgets a lag that is over. */
  #advance(origin: number, lag: Lag, now: number): boolean {
    const delivered = this.#history.lastOf(origin) ?? 0
    if (delivered === lag.delivered) return false
    Object.assign(lag, {delivered, progressAt: now, asked: null, tries: 0})
    if (delivered >= lag.last) this.#lags.delete(origin)
    return true
  }

  /** A node that hears no peer waits for as long as their histories reach back. */
  #isHopeless(origin: number, lag: Lag, now: number): boolean {
    const {stalls} = this.#c
    if (lag.progressAt > stalls.ago(GIVE_UP_MS, now)) return false
    const isHeard = [...this.#reports.values()].some(({at}) => now - at < GIVE_UP_MS)
    const isLost = isHeard && this.#holders(origin, lag).length === 0 && !this.#isOnlyOnOrigin(origin, lag)
    return isLost || lag.progressAt < stalls.ago(HISTORY_MS, now)
  }

  /**
   * True if this node has heard of the messages only from peers that started after them. Their origin may be cut off
   * from this node, and bring them when it is back.
   */
  #isOnlyOnOrigin(origin: number, {delivered}: Lag): boolean {
    const holdings = [...this.#reports.values()].flatMap(({holdings}) => holdings.get(origin) ?? [])
    const ahead = holdings.filter(({lacking}) => lacking > delivered)
    return ahead.length > 0 && ahead.every(({cameLater}) => cameLater) && originsIn(this.#c.map()).has(origin)
  }

  /** The peers that have the origin's next message, beginning with the one that has reported last. */
  #holders(origin: number, {delivered}: Lag): Link[] {
    const offers = [...this.#reports].filter(([, {holdings}]) => {
      const holding = holdings.get(origin)
      return holding !== undefined && holding.lacking <= delivered && delivered < holding.last
    })
    return offers.sort(([, a], [, b]) => b.at - a.at).map(([link]) => link)
  }

  #fetch(origin: number, lag: Lag, now: number): void {
    const holders = this.#holders(origin, lag)
    if (holders.length === 0) return
    lag.asked = holders[lag.tries++ % holders.length]!
    lag.askedAt = now
    lag.asked.sendLoose(MESSAGE_FETCH, encodeFetch({origin, number: lag.delivered}))
  }
}
