/**
 * Measures the size of a log's folder for INFO and the metrics. It does so once a second, because those callers cannot
 * wait for the disk. The folder's owner uses the same timer for its own chores.
 */
import {readdir, stat} from 'node:fs/promises'
import {join} from 'node:path'

const LOOK_MS = 1_000

export class FolderMeter {
  /** The total size of the folder's files. */
  bytes = 0
  /** The folder's size when it was opened, was last rewritten, or last shrank. */
  baseBytes = 0

  readonly #dir: string
  readonly #chore: () => Promise<void>
  #choring: Promise<void> | null = null
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | null = null
  #isNew = true

  /** `chore` runs with each periodic measurement, unless its last run is still in progress. */
  constructor(dir: string, chore: () => Promise<void>) {
    this.#chore = chore
    this.#dir = dir
  }

  /** Starts the periodic measurements. Called when the folder was opened. */
  begin(): void {
    clearInterval(this.#timer)
    this.#isNew = true
    this.#timer = setInterval(() => this.#tick(), LOOK_MS).unref()
    void this.look()
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.#choring
  }

  #tick(): void {
    void (this.#looking ?? this.look())
    this.#choring ??= this.#chore().finally(() => (this.#choring = null))
  }

  /** Resolves when the sizes come from a measurement that started after this call. */
  async look(): Promise<void> {
    while (this.#looking) await this.#looking
    this.#looking = this.#measure()
    await this.#looking
  }

  /** Called after a rewrite. The folder need not be smaller than at the last measurement, which may be a second old. */
  async rewritten(): Promise<void> {
    await this.look()
    this.baseBytes = this.bytes
  }

  async #measure(): Promise<void> {
    const names = await readdir(this.#dir).catch(() => [])
    const sizes = await Promise.all(
      names.map((name) =>
        stat(join(this.#dir, name)).then(
          (found) => (found.isFile() ? found.size : 0),
          () => 0,
        ),
      ),
    )
    const bytes = sizes.reduce((total, size) => total + size, 0)
    if (this.#isNew || bytes < this.bytes) this.baseBytes = bytes
    this.#isNew = false
    this.bytes = bytes
    this.#looking = null
  }
}
