/** Measures the size of a log's folder for INFO and the metrics. It does so periodically, because those callers cannot wait for the disk. */
import {readdir, stat} from 'node:fs/promises'
import {join} from 'node:path'

const LOOK_MS = 1_000

export class FolderMeter {
  /** Bytes of its files. */
  bytes = 0
  /** As it was when it was opened, or when old segments went last. */
  baseBytes = 0

  readonly #dir: string
  #timer: NodeJS.Timeout | undefined
  #looking: Promise<void> | null = null
  #isNew = true

  constructor(dir: string) {
    this.#dir = dir
  }

  /** The folder was opened. */
  begin(): void {
    this.stop()
    this.#isNew = true
    this.#timer = setInterval(() => void (this.#looking ?? this.look()), LOOK_MS).unref()
    void this.look()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Resolves when the figures are of a look that began after this call. */
  async look(): Promise<void> {
    while (this.#looking) await this.#looking
    this.#looking = this.#measure()
    await this.#looking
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
