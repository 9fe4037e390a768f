/**
 * Monitors a run. Once a second it samples the clients, the wall clock, crashes and faults. Every ten seconds it also
 * samples the processes' resource use and the free disk space.
 */
import {ClockWatch} from '../../../base/clock-watch.ts'
import {CHAOS_DISK_FREE_BYTES_MIN, CHAOS_FAULT_STUCK_MS} from '../limits.ts'
import {freeBytes} from './free-bytes.ts'
import {UsageLog} from './usage-log.ts'
import type {Clock} from '../../workload/types.ts'
import type {Meter} from '../clients/meter.ts'
import type {Driver} from '../driver.ts'
import type {Events} from '../events.ts'

const SAMPLE_MS = 1_000
const USAGE_EVERY_SAMPLES = 10
/** A step of the wall clock by this much becomes an event. */
const CLOCK_STEP_MS = 100

export interface SamplerOptions {
  readonly driver: Driver
  readonly clock: Clock
  readonly events: Events
  readonly meter: Meter
  /** Without `keepsGoing` a process that ends by itself ends the run, because the run can no longer pass. */
  readonly settings: {readonly keepsGoing: boolean}
  /** Where the cluster's files are. */
  readonly folder?: string | undefined
  /** After each sample. */
  sampled(): void
  halt(why: string): void
}

export class Sampler {
  readonly usage: UsageLog
  readonly #o: SamplerOptions
  readonly #clockWatch: ClockWatch

  constructor(options: SamplerOptions) {
    this.#o = options
    this.usage = new UsageLog(options.driver)
    this.#clockWatch = new ClockWatch(options.clock.now, options.clock.wallMs, CLOCK_STEP_MS)
  }

  async during(work: () => Promise<void>): Promise<void> {
    const timer = setInterval(() => this.#sample(), SAMPLE_MS)
    try {
      await work()
    } finally {
      clearInterval(timer)
      this.#sample()
    }
  }

  #sample(): void {
    const {clock, driver, events, meter} = this.#o
    const stepMs = this.#clockWatch.look()
    if (stepMs !== 0) events.add(`the wall clock was set ${stepMs > 0 ? 'forward' : 'back'} by ${Math.abs(stepMs)} ms`)
    meter.sample(clock.now())
    this.#o.sampled()
    const [crash] = driver.crashes ?? []
    if (crash !== undefined && !this.#o.settings.keepsGoing) this.#o.halt(crash)
    this.#lookAtFaults()
    if (meter.samples.length % USAGE_EVERY_SAMPLES !== 1) return
    void this.usage.look(Math.round(clock.now()))
    this.#lookAtDisk().catch((error: Error) => events.add(`cannot read the free disk space: ${error.message}`))
  }

  /** A stuck fault may keep all nodes down and hold back all other faults. That time would count as tested. */
  #lookAtFaults(): void {
    const {clock, driver} = this.#o
    const oldest = driver.faults.find(({endedMs}) => endedMs === null)
    if (!oldest || clock.now() - oldest.beganMs < CHAOS_FAULT_STUCK_MS) return
    const minutes = CHAOS_FAULT_STUCK_MS / 60_000
    this.#o.halt(`the fault ${oldest.kind} at ${oldest.places.join(', ')} has not ended after ${minutes} minutes`)
  }

  async #lookAtDisk(): Promise<void> {
    const {folder} = this.#o
    if (folder === undefined || (await freeBytes(folder)) >= CHAOS_DISK_FREE_BYTES_MIN) return
    this.#o.halt(`the disk of ${folder} is almost full`)
  }
}
