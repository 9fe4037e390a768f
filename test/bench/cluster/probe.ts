/**
 * Worker: writes and reads a fixed set of keys and times every request until it succeeded, following whatever the
 * cluster says meanwhile (MOVED, ASK, TRYAGAIN). It sends at a fixed rate, whether or not the earlier requests are
 * answered.
 *
 * Latency counts from the moment a request is first handed to its connection. Timers fire a millisecond late, and that
 * is ours.
 */
import {createHistogram, type RecordableHistogram} from 'node:perf_hooks'
import {setTimeout as sleep} from 'node:timers/promises'
import {parseAddress} from '../../../src/base/address.ts'
import {Router} from '../../../src/client/routing/router.ts'
import {isError, type Reply} from '../../../src/client/protocol/reply.ts'
import {startWorker, serve} from './worker.ts'

const HOST = '127.0.0.1'
const NS_PER_MS = 1e6
const RETRY_MS = 1
const IN_FLIGHT_MAX = 10_000

export interface ProbeOptions {
  readonly ports: readonly number[]
  readonly keys: readonly string[]
  readonly value: string
  /** Requests a second over all keys, every second one a read. */
  readonly rate: number
}

/** Since the last time it was asked. Milliseconds. */
export interface ProbeReport {
  readonly count: number
  readonly p50: number
  readonly p99: number
  readonly p999: number
  readonly max: number
  /**
   * Requests that failed in a way that a client cannot follow: closed connections, other errors. They were tried again.
   */
  readonly failures: number
  readonly firstFailure: string | null
  /** Requests that were sent to another node, or told to wait. */
  readonly redirects: number
}

class Probe {
  readonly #options: ProbeOptions
  readonly #client: Router
  #histogram: RecordableHistogram = createHistogram()
  readonly #sinceStart = createHistogram()
  #failures = 0
  #firstFailure: string | null = null
  #redirects = 0
  #inFlight = 0

  constructor(options: ProbeOptions) {
    this.#options = options
    const seeds = options.ports.map((port) => ({host: HOST, port}))
    this.#client = Router.forTool(seeds, {replyTimeoutMs: 20_000, connectTimeoutMs: 1_000})
  }

  async start(): Promise<void> {
    await this.#client.refresh()
    const {keys, rate} = this.#options
    for (const key of keys) await this.#request(key, false)
    this.take()
    this.#sinceStart.reset()
    void this.#runAtRate(rate)
  }

  take(): ProbeReport {
    const histogram = this.#histogram
    const [failures, firstFailure, redirects] = [this.#failures, this.#firstFailure, this.#redirects]
    this.#sinceStart.add(histogram)
    this.#histogram = createHistogram()
    this.#failures = this.#redirects = 0
    this.#firstFailure = null
    const [p50, p99, p999] = [50, 99, 99.9].map((part) => histogram.percentile(part) / NS_PER_MS)
    const max = histogram.count === 0 ? 0 : histogram.max / NS_PER_MS
    return {count: histogram.count, p50: p50!, p99: p99!, p999: p999!, max, failures, firstFailure, redirects}
  }

  p999InAll(): number {
    return this.#sinceStart.percentile(99.9) / NS_PER_MS
  }

  async #runAtRate(rate: number): Promise<never> {
    const {keys} = this.#options
    const startedMs = performance.now()
    for (let sent = 0; ;) {
      const due = Math.floor(((performance.now() - startedMs) * rate) / 1_000)
      for (; sent < due; sent++) {
        // A key is read and written in turn, whatever the number of keys is.
        const isRead = Math.floor(sent / keys.length) % 2 === 0
        if (this.#inFlight < IN_FLIGHT_MAX) void this.#request(keys[sent % keys.length]!, isRead)
      }
      await sleep(1)
    }
  }

  /** One request until it succeeded. */
  async #request(key: string, isRead: boolean): Promise<void> {
    const args = isRead ? ['GET', key] : ['SET', key, this.#options.value]
    this.#inFlight++
    const startedMs = performance.now()
    for (;;) {
      const reply = await this.#send(args, key)
      if (reply !== undefined && !isError(reply)) break
      await sleep(RETRY_MS)
    }
    const tookMs = performance.now() - startedMs
    this.#histogram.record(Math.max(1, Math.round(tookMs * NS_PER_MS)))
    this.#inFlight--
  }

  /** Undefined, or an error reply: to be tried again. */
  async #send(args: readonly string[], key: string): Promise<Reply | undefined> {
    try {
      const reply = await this.#client.send(args, key)
      if (!isError(reply)) return reply
      const [word, , where] = reply.text.split(' ')
      const address = where === undefined ? undefined : parseAddress(where)
      if (word === 'ASK' && address) {
        this.#redirects++
        const connection = await this.#client.connectionTo(address)
        const [, answer] = await Promise.all([connection.send(['ASKING']), connection.send(args)])
        return answer
      }
      if (word === 'TRYAGAIN') this.#redirects++
      else this.#fail(reply.text)
      return reply
    } catch (error) {
      this.#fail(String(error))
      return undefined
    }
  }

  #fail(text: string): void {
    this.#failures++
    this.#firstFailure ??= text
  }
}

export interface ProbeHandle {
  /** What was measured since the last call. */
  take(): Promise<ProbeReport>
  /** The p99.9 in ms of all that `take` has reported. */
  p999InAll(): Promise<number>
  stop(): Promise<void>
}

/** Starts a probe in a process of its own and resolves once every key was written. */
export async function startProbe(options: ProbeOptions): Promise<ProbeHandle> {
  const worker = startWorker('probe.ts', options)
  await worker.ask('start')
  return {
    take: () => worker.ask<ProbeReport>('take'),
    p999InAll: () => worker.ask<number>('p999InAll'),
    stop: () => worker.stop(),
  }
}

if (import.meta.main) {
  serve((options: ProbeOptions) => {
    const probe = new Probe(options)
    return {start: () => probe.start(), take: () => probe.take(), p999InAll: () => probe.p999InAll()}
  })
}
