/**
 * The timer of the cluster's ticks. A node that has no peers and gets no requests has little to do in them but renew
 * its own lease, so it then ticks less often.
 */
import {HOLD_TICK_MS} from '../../protocol/backup.ts'
import type {Engine} from '../../core/engine.ts'

/** Well below the shortest lease, and below the gap that counts as a stall (core/cluster/peer/stalls.ts). */
const IDLE_TICK_MS = 80
const QUIET_TICKS_MIN = 40

export class TickPace {
  readonly #engine: Engine
  readonly #tick: () => void
  #timer: NodeJS.Timeout | null = null
  #isSlow = false
  #quietTicks = 0
  #activity = 0

  constructor(engine: Engine, tick: () => void) {
    this.#engine = engine
    this.#tick = tick
  }

  start(): void {
    this.#timer = setInterval(this.#onTimer, this.#isSlow ? IDLE_TICK_MS : HOLD_TICK_MS)
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer)
  }

  readonly #onTimer = (): void => {
    const {cluster, stats, effects} = this.#engine
    const activity = stats.commandsEver + effects.changes + (cluster?.appliedIndex ?? 0)
    const isQuiet = activity === this.#activity && cluster?.hasLease === true && cluster.links.all.length === 0
    this.#activity = activity
    this.#quietTicks = isQuiet ? this.#quietTicks + 1 : 0
    if (this.#quietTicks >= QUIET_TICKS_MIN !== this.#isSlow) {
      this.#isSlow = !this.#isSlow
      this.stop()
      this.start()
    }
    this.#tick()
  }
}
