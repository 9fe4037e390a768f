/**
 * The parts of a run that check whether clients are served, while the checker checks whether answers are right. Outages
 * are judged only if the driver records its faults, because the limits are kv's and nothing else may disturb the nodes.
 */
import {Prng} from '../../../base/prng.ts'
import {StandaloneWatch} from '../clients/standalone-watch.ts'
import {Subscribers} from '../clients/subscribers.ts'
import {workAddresses} from '../driver.ts'
import {OutageWatch} from '../outages/outage-watch.ts'
import type {Ended} from '../../workload/sender.ts'
import type {ChaosClientOptions} from '../clients/client.ts'
import type {Check, Incident} from '../run-record.ts'
import type {RunOptions} from './run-options.ts'

export class Service {
  /** How every client of the run connects and complains. */
  readonly clientOptions: Omit<ChaosClientOptions, 'random'>
  readonly subscribers: Subscribers | undefined
  readonly #outages: OutageWatch | undefined
  readonly #standalone: StandaloneWatch | undefined

  constructor({driver, settings, clock, events}: Pick<RunOptions, 'driver' | 'settings' | 'clock' | 'events'>) {
    const {hasProxies, isStandalone, hasSubscribers, prefix, rate, seed} = settings
    const port = hasProxies ? 'proxy' : isStandalone ? 'standalone' : 'cluster'
    if (driver.moments) this.#outages = new OutageWatch(driver, port, clock, events.add)
    if (isStandalone) this.#standalone = new StandaloneWatch(driver, clock.now)
    this.clientOptions = {
      addresses: () => workAddresses(driver),
      ports: settings,
      access: driver.access,
      complain: (complaint) => {
        this.#outages?.complain(complaint)
        this.#standalone?.complain(complaint)
      },
    }
    const own = {prefix, rate, random: new Prng(seed), now: clock.now, event: events.add}
    if (hasSubscribers) this.subscribers = new Subscribers({...this.clientOptions, ...own})
  }

  get incidents(): readonly Incident[] {
    return this.#outages?.incidents ?? []
  }

  /** The progress line shows these too, although they do not end the run. */
  get violationCount(): number {
    return this.incidents.filter(({isInStall}) => !isInStall).length + Number(this.subscribers?.hasWrong ?? false)
  }

  ended(ended: Ended): void {
    this.#standalone?.ended(ended)
  }

  advance(): void {
    this.subscribers?.advance()
    this.#outages?.advance()
  }

  /** Call this when no more faults begin. A stall from then on cannot be made up for. */
  endFaults(): void {
    if (this.#outages) this.#outages.marksFaults = false
  }

  /** Call this before the tester freezes or stops the nodes. */
  close(): void {
    this.subscribers?.close()
    this.#outages?.close()
  }

  checks(): Check[] {
    return [this.#standalone?.checks(), this.#outages?.check(), this.subscribers?.check()].flatMap((made) => made ?? [])
  }
}
