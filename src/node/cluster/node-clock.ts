/**
 * The cluster core's clock. It is monotonic, and detects time that the monotonic clock missed.
 *
 * Linux does not count a machine's suspend in its monotonic clock, and Node.js reads no clock that does. A node that
 * woke up would use a lease that ended long ago, and serve stale data. The wall clock keeps running during a suspend,
 * so a sudden jump forward reveals one.
 *
 *   wall clock ahead     a suspend or a change of the clock, which look the same. The time counts as passed. If the
 *                        clock was only set, that costs one request for a new lease
 *   wall clock back      it may have been set on waking, which would hide a suspend, so the machine's uptime is checked
 *                        too
 *   neither              the uptime is still checked at each tick; it is too expensive to check for every reply
 *
 * Only this node's own lease ends sooner (`Membership.slept`). For leases that it granted, it waits by the monotonic
 * clock, which is never ahead of real time. A leader whose wall clock was set forward must not treat a running lease as
 * expired.
 */
import {uptime} from 'node:os'
import {assert} from '../../base/assert.ts'
import {LEASE_MARGIN_MS} from '../../constants.ts'
import type {Engine} from '../../core/engine.ts'
import type {InjectedBugs} from '../../base/injected-bugs.ts'

/**
 * The smallest jump of the wall clock that is detected, given its resolution of 1 ms. Smaller jumps fit in the lease's
 * margin for drift, and are detected once they add up.
 */
const WALL_STEP_MS = 5
/** The smallest jump of the machine's uptime that is detected. The uptime has a resolution of 10 ms. */
const UPTIME_STEP_MS = 30
/** Readings of the different clocks count as simultaneous if all are taken within this time. */
const TOGETHER_MS = 0.5
const READINGS_MAX = 5

assert(WALL_STEP_MS < LEASE_MARGIN_MS, 'what is not noticed must not outlast a lease')

export interface Clocks {
  /** Monotonic ms. This clock may stand still while the machine is suspended. */
  monotonic(): number
  /** The wall clock, in Unix ms. */
  wall(): number
  /** Ms since the machine booted, including suspends. Null on platforms that have no exact value. */
  uptime(): number | null
}

const SYSTEM_CLOCKS: Clocks = {
  monotonic: () => performance.now(),
  wall: () => Date.now(),
  uptime: () => (process.platform === 'linux' ? uptime() * 1000 : null),
}

/** The offsets of the wall clock and the uptime from the monotonic clock. */
interface Reading {
  readonly wallMs: number
  readonly uptimeMs: number
}

export class NodeClock {
  readonly #clocks: Clocks
  readonly #onSlept: (ms: number) => void
  #known: Reading

  /** `onSlept` is called with the ms that the monotonic clock has missed, before `now` returns. */
  constructor(onSlept: (ms: number) => void, clocks: Clocks = SYSTEM_CLOCKS) {
    this.#clocks = clocks
    this.#onSlept = onSlept
    this.#known = this.#read()
  }

  /** Returns monotonic ms. Hot path: called once for each chunk of replies, after their data was read (rule R7). */
  now(): number {
    const now = this.#clocks.monotonic()
    const stepMs = this.#clocks.wall() - now - this.#known.wallMs
    if (stepMs >= WALL_STEP_MS || stepMs <= -WALL_STEP_MS) this.look()
    return now
  }

  /** Compares all clocks to detect a suspend. Call this on every tick. */
  look(): void {
    const {wallMs, uptimeMs} = this.#read()
    const wallStepMs = wallMs - this.#known.wallMs
    const uptimeStepMs = uptimeMs - this.#known.uptimeMs
    const isWallSet = Math.abs(wallStepMs) >= WALL_STEP_MS
    const hasSlept = uptimeStepMs >= UPTIME_STEP_MS
    if (!isWallSet && !hasSlept) return
    this.#known = {wallMs, uptimeMs}
    const sleptMs = Math.max(isWallSet ? wallStepMs : 0, hasSlept ? uptimeStepMs : 0)
    if (sleptMs > 0) this.#onSlept(sleptMs)
  }

  /**
   * Reads all clocks, and retries if the process was interrupted between them. If every try is interrupted, the last
   * one is used: it can overstate the time that has passed, but never understate it.
   */
  #read(): Reading {
    const clocks = this.#clocks
    for (let i = 1; ; i++) {
      const now = clocks.monotonic()
      const wallMs = clocks.wall() - now
      const uptimeMs = (clocks.uptime() ?? now) - now
      if (i === READINGS_MAX || clocks.monotonic() - now < TOGETHER_MS) return {wallMs, uptimeMs}
    }
  }
}

/** Creates the node's clock, which reports each suspend to the cluster core unless `sleep-unnoticed` is injected. */
export function clockOf(engine: Engine, injectedBugs: InjectedBugs = new Set()): NodeClock {
  const isUnnoticed = injectedBugs.has('sleep-unnoticed')
  return new NodeClock((ms) => void (isUnnoticed || engine.cluster?.membership.slept(ms)))
}
