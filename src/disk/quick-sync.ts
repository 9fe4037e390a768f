/**
 * Runs fdatasync(2) in a separate thread, while the caller blocks for a short moment. A fast disk finishes sooner than
 * the event loop could turn and deliver the result. A slow disk delays only the requests that wait for it, and while it
 * is slow the caller does not block at all.
 *
 * One file is synced at a time.
 */
import {getSystemErrorName} from 'node:util'
import {Worker} from 'node:worker_threads'
import {ASKED, CELLS, ERRNO, FD, OVER} from './sync-cells.ts'

/** The thread's module is beside this file, both in the sources and in the build. */
const THREAD = new URL(`./sync-thread${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url)
/** How long the event loop may block for a sync, in ms. */
const WAIT_MS = 2
/**
 * After a sync that took longer than WAIT_MS, the loop does not block for syncs for this multiple of that sync's
 * duration. So on a slow disk it rarely blocks in vain.
 */
const REST_SHARE = 10

export class QuickSync {
  readonly #cells = new Int32Array(new SharedArrayBuffer(CELLS * Int32Array.BYTES_PER_ELEMENT))
  #hasTried = false
  #isUp = false
  /** True while a sync that has outlasted the blocking wait is still running. */
  #isLate = false
  #restsUntil = 0
  readonly #death = Promise.withResolvers<never>()
  readonly #waitMs: number

  constructor(waitMs = WAIT_MS) {
    this.#waitMs = waitMs
  }

  /** False: the disk is slow, or the thread does not run (yet). */
  get isReady(): boolean {
    if (!this.#hasTried) this.#start()
    return this.#isUp && !this.#isLate && performance.now() >= this.#restsUntil
  }

  /**
   * Returns null if the file's data is already durable, or a promise if the sync takes longer. Call this only while
   * `isReady`. Errors: the disk's.
   */
  sync(fd: number): Promise<void> | null {
    const cells = this.#cells
    cells[FD] = fd
    const last = Atomics.add(cells, ASKED, 1)
    Atomics.notify(cells, ASKED)
    if (Atomics.wait(cells, OVER, last, this.#waitMs) === 'timed-out') return this.#settle(last)
    this.#check()
    return null
  }

  async #settle(last: number): Promise<void> {
    const began = performance.now()
    this.#isLate = true
    await Promise.race([Atomics.waitAsync(this.#cells, OVER, last).value, this.#death.promise])
    this.#isLate = false
    const now = performance.now()
    this.#restsUntil = now + REST_SHARE * (this.#waitMs + now - began)
    this.#check()
  }

  #check(): void {
    const errno = this.#cells[ERRNO]!
    if (errno === 0) return
    const code = getSystemErrorName(errno)
    throw Object.assign(new Error(`${code}: fdatasync`), {code, errno, syscall: 'fdatasync'})
  }

  /**
   * Starts the thread, which ends with the process and does not keep it alive. If the system allows no thread, callers
   * sync without it.
   */
  #start(): void {
    this.#hasTried = true
    let worker: Worker
    try {
      worker = new Worker(THREAD, {workerData: this.#cells, name: 'sync'})
    } catch {
      return
    }
    const die = (error: Error): void => {
      this.#isUp = false
      this.#death.reject(error)
    }
    this.#death.promise.catch(() => undefined)
    worker.on('online', () => (this.#isUp = true))
    worker.on('error', (error) => die(error instanceof Error ? error : new Error(String(error))))
    worker.on('exit', () => die(new Error('the thread that syncs files has ended')))
    worker.unref()
  }
}
