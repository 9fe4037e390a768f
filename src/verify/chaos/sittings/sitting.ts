/**
 * One sitting of a run that can be paused. A sitting is checked by itself: it has keys and a checker of its own, and
 * ends with a healed cluster and a read of every key. The next one starts the same nodes from their disks. It leaves
 * the earlier keys alone, and they must never change.
 */
import {selfCommand, shellQuote} from '../../../tools/text/shell-quote.ts'
import {checked, compare} from '../run/aftermath.ts'
import {readContent, type Content} from '../run/content.ts'
import {saveRun} from './saved-run.ts'
import type {WorkKey} from '../../workload/kinds.ts'
import type {KvDriver} from '../drivers/kv/kv-driver.ts'
import type {ChaosFlags} from '../flags.ts'
import type {Check, RunRecord} from '../run-record.ts'
import type {Settings} from '../settings.ts'
import type {SavedRun} from './saved-run.ts'

export interface SittingPlan {
  readonly flags: ChaosFlags
  /** How long the clients work before the pause. With Infinity, only Ctrl-C pauses the run. */
  readonly pauseAfterMs: number
  /** Undefined: this is the first sitting. */
  readonly saved: SavedRun | undefined
}

export function resumeCommand(folder: string): string {
  return `${selfCommand()} chaos --resume ${shellQuote(folder)}`
}

export class Sitting {
  readonly pauseAfterMs: number
  /** The record of the earlier sittings, and their keys. */
  readonly earlier: RunRecord | undefined
  readonly earlierKeys: readonly WorkKey[]
  readonly resumeCommand: string
  readonly #plan: SittingPlan
  readonly #driver: KvDriver
  readonly #settings: Settings
  readonly #folder: string
  #left: Pick<SavedRun, 'keys' | 'content'> | undefined

  constructor(plan: SittingPlan, driver: KvDriver, settings: Settings, folder: string) {
    this.pauseAfterMs = plan.pauseAfterMs
    this.earlier = plan.saved?.record
    this.earlierKeys = plan.saved?.keys ?? []
    this.resumeCommand = resumeCommand(folder)
    this.#plan = plan
    this.#driver = driver
    this.#settings = settings
    this.#folder = folder
  }

  /** Call this only while no fault is active. */
  async checkEarlierKeys(when: 'beginning' | 'end'): Promise<Check[]> {
    const {saved} = this.#plan
    if (saved === undefined) return []
    const look = async (): Promise<string> => compare(await this.#read(saved.keys), new Map(saved.content))
    return [await checked(`the keys of earlier sittings are unchanged at the ${when}`, look)]
  }

  /** Reads this sitting's `keys` and stops the cluster. It replaces the last checks of a run. */
  pause(keys: readonly WorkKey[]): Promise<Check> {
    return checked('the cluster stops gracefully for the pause', async () => {
      const content = [...(this.#plan.saved?.content ?? []), ...(await this.#read(keys))]
      await this.#driver.stopTogether()
      this.#left = {keys: [...this.earlierKeys, ...keys], content}
      return ''
    })
  }

  /** Call this after `pause`. Errors: those of the disk. */
  save(record: RunRecord, clusterFolder: string): Promise<void> {
    const run = {kvVersion: record.kvVersion, flags: this.#plan.flags, record, ports: this.#driver.ports}
    return saveRun(this.#folder, {...run, ...this.#left!}, clusterFolder)
  }

  #read(keys: readonly WorkKey[]): Promise<Content> {
    return readContent(this.#driver.addresses(), keys, {...this.#settings, access: this.#driver.access})
  }
}
