/**
 * Keeps a busy node from being declared dead. The thread that serves clients also renews the node's lease, so any stall
 * of 0.8 s looks like a crash. The watchdog is a second thread that tells the peers when the first one is stalled but
 * working.
 *
 *   node's thread    --ticks (shared memory), briefings-->   watchdog-thread.ts
 *   watchdog thread  --a notice every 100 ms, over its own connections-->   every peer: core/cluster/peer/stalls.ts
 *
 * A kill, SIGSTOP or a cut network silences the watchdog too. So does a thread that waits, for example for a hung disk.
 * This file is the node's side. The thread costs memory, so it starts only when there is a peer to tell.
 */
import {readlinkSync} from 'node:fs'
import {Worker} from 'node:worker_threads'
import type {NodeLog} from '../log.ts'
import type {Briefing, WatchdogData} from './briefing.ts'

/** The thread's script is next to this file, both in the source tree and in the build. */
const THREAD = new URL(`./watchdog-thread${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url)
/** The briefing is checked for changes once in this many ticks. */
const BRIEFING_TICKS = 8
/** A minimal young generation is enough, because the thread allocates almost nothing. */
const YOUNG_GENERATION_MB = 1

export class Watchdog {
  readonly #ticks = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  readonly #briefing: () => Briefing
  readonly #log: NodeLog
  #worker: Worker | null = null
  /** The last briefing that was sent, as JSON. */
  #sent = ''
  #isStopped = false

  constructor(briefing: () => Briefing, log: NodeLog) {
    this.#briefing = briefing
    this.#log = log
  }

  /** Shows the watchdog that the event loop is running. Call it several times in every 100 ms. */
  tick(): void {
    if (Atomics.add(this.#ticks, 0, 1) % BRIEFING_TICKS === 0 && !this.#isStopped) this.#brief()
  }

  /** Resolves when the thread and its connections are gone. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#worker?.terminate()
  }

  #brief(): void {
    const briefing = this.#briefing()
    if (this.#worker === null && briefing.routes.length === 0) return
    const text = JSON.stringify(briefing)
    if (text === this.#sent) return
    this.#sent = text
    try {
      this.#worker ??= this.#start()
      this.#worker.postMessage(briefing)
    } catch (error) {
      this.#fail(error)
    }
  }

  #start(): Worker {
    const workerData: WatchdogData = {ticks: this.#ticks, statPath: ownStatPath()}
    const resourceLimits = {maxYoungGenerationSizeMb: YOUNG_GENERATION_MB}
    const worker = new Worker(THREAD, {workerData, resourceLimits, execArgv: [], name: 'watchdog'})
    worker.once('message', () => this.#log.debug({}, 'the watchdog is running'))
    worker.on('error', (error) => this.#fail(error))
    worker.unref()
    return worker
  }

  /** Logs the failure and disables the watchdog. The node keeps running without it. */
  #fail(error: unknown): void {
    this.#isStopped = true
    this.#log.error({error: String(error)}, 'the watchdog failed: a long stall of this node will cause a failover')
  }
}

function ownStatPath(): string | null {
  try {
    return `/proc/${readlinkSync('/proc/thread-self')}/stat`
  } catch {
    return null
  }
}
