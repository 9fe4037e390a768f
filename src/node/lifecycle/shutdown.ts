/**
 * Shuts a node down. The shutdown runs once, whatever triggers it (a signal, SHUTDOWN, `stop()`). The parts then stop
 * in this order:
 *
 *   hand buckets to other nodes -> redirect clients for a while -> close clients -> statistics -> lock
 *
 * or, if it keeps its buckets, as the last node or with its whole cluster:
 *
 *   serve what has arrived -> refuse new clients, pause writes -> finish jobs -> complete the log -> save
 *   -> refuse the paused writes -> close clients -> withdraw from the cluster -> statistics -> lock
 *
 * A node that restarts hands over its masters and redirects its clients, and then takes the second path without a save.
 *
 * Reads are served until the end. If the save fails, the shutdown is cancelled: the node accepts clients again and
 * loses nothing. A second signal forces the stop without further waiting or saving, and the reason says what was lost.
 * A stop that leaves an incomplete log exits with 1.
 *
 * A cluster without a majority serves nothing, but has all its data in memory. So a node that finds no node to take its
 * buckets for 2 s saves all its copies, including its replicas, as a snapshot. No start loads that file automatically,
 * because only the cluster knows whether another node has newer data.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {EXIT, KvError} from '../../errors.ts'
import {redirectClients, type RedirectParts} from './redirect-clients.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {Departure} from '../cluster/planned-stop.ts'
import type {NodeLog} from '../log.ts'
import type {NodeExit} from '../options.ts'

/**
 * DRAIN_MS limits the wait for running jobs and scripts. CLOSE_MS limits the wait for clients to read their replies.
 */
const DRAIN_MS = 10_000
const CLOSE_MS = 5_000
const POLL_MS = 5
const PROGRESS_MS = 2_000
/**
 * Connections and requests from before the stop may still be queued in the kernel. The node waits until QUIET_POLLS
 * polls in a row bring nothing new, and for at most ARRIVED_POLLS. It counts polls instead of time, because Node.js
 * accepts one connection in each poll, however long the poll takes.
 */
const QUIET_POLLS = 4
const ARRIVED_POLLS = 50

const STOPPED: Readonly<Record<Departure['path'], string>> = {
  left: 'left the cluster and stopped',
  away: 'stopped for a restart',
  cluster: 'stopped with the cluster',
  'in-place': 'stopped',
}

export const PLAIN_STOP: ShutdownOptions = {mode: 'default', isNow: false, isForced: false}

export interface StopOrder extends ShutdownOptions {
  /**
   * The node stays a member and keeps its buckets, because all nodes that could take them are cores that stop with it.
   */
  readonly isInPlace?: boolean
}

export interface ShutdownParts extends RedirectParts {
  readonly log: NodeLog
  listenAgain(): Promise<void>
  /** Hands over buckets, as far as the kind of stop and the cluster allow. Absent outside of a cluster. */
  readonly depart?: (order: StopOrder, isForced: () => boolean) => Promise<Departure>
  /**
   * Tells the cluster that this node owes no more replies. Resolves when the other nodes need nothing more from it. The
   * result is true if the whole cluster stops.
   */
  readonly withdraw?: (isForced: () => boolean) => Promise<boolean>
  /** Describes the work that delays the stop, for the log. */
  readonly workLeft?: () => string
  /** The setting `on-stop`. */
  readonly onStop?: () => string | null
  /** Called when the stop is cancelled, so that the node stays in its cluster. */
  readonly stay?: () => void
  /** For cores that stop in place: reports that this core owes no replies, and resolves when no other core does. */
  readonly drained?: () => Promise<void>
  /**
   * Closes the connections of this node's own clients, except one that sent SHUTDOWN. Returns true if none was left.
   */
  readonly dismissClients?: () => boolean
  /** True while snapshots are being written to the node's journal. */
  readonly isLogBusy?: () => boolean
  /** Turns the killing of long scripts on or off. */
  killScripts(isOn: boolean): void
  /** True while a long script or transaction is running. */
  hasHolds(): boolean
  /** Makes all further writes wait until `release`. */
  pauseWrites(): void
  /** Ends the pause. The waiting writes are refused if `isStopping`, and executed otherwise. */
  release(isStopping: boolean): void
  /** A counter that grows with each new client and each byte received. */
  arrivalCount(): number
  /** The number of connections that have an accepted but unanswered request. */
  busyCount(): number
  /** Writes the savefile. Null without --save-file. */
  readonly save: (() => Promise<void>) | null
  /** True if the journal has all of the node's data, so that the next start can resume from it. */
  isLogged(): boolean
  /** True if the journal lacks some buckets, and is still writing them. */
  isLogBehind(): boolean
  /** Describes what the journal lacks. Returns '' if it is complete, or if there is no journal. */
  logLack(): string
  /** True if all of the node's data was saved while it waited to leave the cluster. */
  hasSaved(): boolean
  cancelSave(): void
  keyCount(): number
  /**
   * The last step: stops the statistics and releases the locks. `isOver` is true for a graceful stop, which ends the
   * cluster if this was its last node.
   */
  finish(isOver: boolean): Promise<void>
}

/** Returns the stop that a signal requests. The cluster cannot refuse it. */
export function orderOfSignal(onStop: string | null | undefined): StopOrder {
  return {...PLAIN_STOP, ...(onStop === 'restart' && {kind: onStop})}
}

/** The exit code after a graceful stop. Most supervisors do not start a process again that has exited with 0. */
export function exitCodeOf({wantsRespawn}: StopOrder): number {
  return wantsRespawn ? EXIT.respawn : EXIT.ok
}

export class Shutdown {
  readonly #parts: ShutdownParts
  readonly stopped: Promise<NodeExit>
  #settle!: (exit: NodeExit) => void
  #running: Promise<NodeExit> | null = null
  /**
   * True after a second stop request. Not to be confused with `StopOrder.isForced`, which is SHUTDOWN's FORCE option.
   */
  #isForced = false
  #isOver = false
  #loggedLeft: string | undefined
  /** The failure that made the node stop, or null. */
  #failure: string | null = null
  /** The fate of the node's buckets, which is final once the node has stopped. */
  departure: Departure = {path: 'in-place'}

  constructor(parts: ShutdownParts) {
    this.#parts = parts
    this.stopped = new Promise((resolve) => {
      this.#settle = resolve
    })
  }

  get isStopping(): boolean {
    return this.#running !== null
  }

  /**
   * Starts the shutdown, or forces it if it has started already. Rejects if the save fails and the node keeps running.
   */
  stop(cause: string): Promise<NodeExit> {
    if (this.#running && !this.#isOver) this.#forceStop(cause)
    return this.join(cause, orderOfSignal(this.#parts.onStop?.()))
  }

  /**
   * Starts the shutdown, or waits for it if it has started already. Unlike `stop` it never forces the stop, so a second
   * client's SHUTDOWN loses no data.
   */
  async join(cause: string, options: StopOrder = PLAIN_STOP): Promise<NodeExit> {
    if (this.#running) return this.#running
    this.#parts.log.info({cause}, 'shutting down')
    const scriptsMs = options.isNow || options.mode === 'nosave' ? 0 : DRAIN_MS
    const timer = setTimeout(() => this.#parts.killScripts(true), scriptsMs)
    const progress = setInterval(() => this.#logProgress(), PROGRESS_MS)
    this.#running = this.#run(cause, options)
    try {
      return await this.#running
    } catch (error) {
      this.#running = null
      this.#parts.killScripts(false)
      throw error
    } finally {
      clearTimeout(timer)
      clearInterval(progress)
    }
  }

  #logProgress(): void {
    const left = this.#parts.workLeft?.()
    if (left !== this.#loggedLeft) this.#parts.log.info({}, `still stopping: ${left}`)
    this.#loggedLeft = left
  }

  /** Stops the node at once after a fatal error, with exit code 1. */
  async fail(reason: string): Promise<void> {
    this.#failure ??= reason
    if (!this.#running) await this.join(reason, {mode: 'default', isNow: true, isForced: true}).catch(() => undefined)
  }

  #forceStop(cause: string): void {
    if (this.#isForced) return
    this.#isForced = true
    this.#parts.log.warn({cause}, 'asked twice: stopping at once')
    this.#parts.cancelSave()
    this.#parts.closeClients(true)
  }

  async #run(cause: string, options: StopOrder): Promise<NodeExit> {
    const parts = this.#parts
    const isForced = (): boolean => this.#isForced
    if (!options.isNow && !options.isInPlace && parts.depart) this.departure = await parts.depart(options, isForced)
    const {path} = this.departure
    if (path === 'left') return this.#goodbye(cause, options)
    const maySave = options.mode !== 'nosave' && path !== 'away'
    const withdraw = async (): Promise<void> => {
      if (await parts.withdraw?.(isForced)) this.departure = {path: 'cluster'}
    }
    if (path === 'away') await this.#redirect()
    else if (!options.isNow) await this.#untilQuiet()
    parts.stopListening()
    parts.pauseWrites()
    if (path === 'cluster') await this.#drainTogether(withdraw)
    else if (options.isInPlace && !options.isNow) await this.#drainTogether(parts.drained)
    else if (!options.isNow) await this.#until(() => parts.busyCount() === 0, DRAIN_MS)
    await this.#until(() => !parts.hasHolds() || this.#failure !== null, Infinity)
    await this.#completeLog()
    const keys = parts.keyCount()
    const isLogged = parts.isLogged()
    const lack = keys === 0 ? '' : parts.logLack()
    const wantsSave = maySave && parts.save !== null
    const isSaved =
      wantsSave && (this.#isForced ? parts.hasSaved() : await this.#save(options.isForced || path === 'cluster'))
    parts.release(true)
    // Give the refused writes a turn to send their error replies.
    await sleep(POLL_MS)
    parts.closeClients(this.#isForced)
    await this.#until(() => parts.clientCount() === 0, CLOSE_MS)
    parts.closeClients(true)
    await this.#until(() => parts.clientCount() === 0, CLOSE_MS)
    if (!options.isNow) await withdraw()
    await parts.finish(!options.isNow && !this.#isForced)
    const isKept = isSaved || isLogged || keys === 0
    const lost = lack !== '' ? `; ${lack}` : isKept ? '' : `; ${keys} keys were not saved and are gone`
    const hasFailed = this.#failure !== null || lack !== '' || (wantsSave && !isKept)
    if (lack !== '') parts.log.error({saved: isSaved}, `${lack}: only other nodes or a savefile can have them`)
    const exit = {exitCode: hasFailed ? EXIT.failed : exitCodeOf(options), reason: `${cause}${lost}`}
    this.#isOver = true
    parts.log.info(
      {cause, keys, saved: isSaved, ...(isLogged && keys > 0 && {inJournal: true})},
      STOPPED[this.departure.path],
    )
    this.#settle(exit)
    return exit
  }

  /**
   * Waits until the journal has all buckets. It may lack whole buckets after a change of the fsync mode, or after a
   * disk failure. There is no timeout, but a second signal ends the wait.
   */
  async #completeLog(): Promise<void> {
    const parts = this.#parts
    if (this.#failure !== null || !parts.isLogBehind()) return
    parts.log.info({}, `${parts.logLack()}: writing them before the stop`)
    await this.#until(() => !parts.isLogBehind() || this.#failure !== null, Infinity)
  }

  /**
   * Keeps this node running until all nodes that stop with it have answered their clients. For that they need its
   * replicas, its vote, and its replies to the writes that they have forwarded.
   */
  async #drainTogether(drained: ShutdownParts['drained']): Promise<void> {
    const parts = this.#parts
    parts.release(true)
    await this.#until(() => parts.busyCount() === 0 && !parts.isLogBusy?.(), DRAIN_MS)
    // Cancel requests that are blocked on another core now, while that core can still confirm that it popped nothing.
    await this.#until(() => parts.dismissClients?.() ?? true, CLOSE_MS)
    let areAllDrained = false
    void drained?.().then(() => (areAllDrained = true))
    await this.#until(() => areAllDrained, DRAIN_MS + CLOSE_MS)
  }

  /** Ends a stop in which other nodes have taken all buckets. Redirects the clients, and has nothing to save. */
  async #goodbye(cause: string, options: StopOrder): Promise<NodeExit> {
    const parts = this.#parts
    await this.#redirect()
    await parts.finish(false)
    const exit = {exitCode: exitCodeOf(options), reason: `${cause}; all buckets are with other nodes`}
    this.#isOver = true
    parts.log.info({cause}, STOPPED.left)
    this.#settle(exit)
    return exit
  }

  #redirect(): Promise<void> {
    return redirectClients(this.#parts, {
      isForced: () => this.#isForced,
      until: (isDone, ms) => this.#until(isDone, ms),
    })
  }

  /**
   * Returns true if the savefile was written. A failure cancels the stop, unless `mayFail` is set or a second request
   * has forced the stop.
   */
  async #save(mayFail: boolean): Promise<boolean> {
    const parts = this.#parts
    try {
      await parts.save!()
      return true
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      parts.log.error({error: message}, 'the savefile was not written')
      if (this.#isForced || mayFail) return false
      parts.release(false)
      parts.stay?.()
      await parts.listenAgain().catch((again: unknown) => {
        parts.log.error({error: String(again)}, 'new clients cannot connect any more')
      })
      throw new KvError(
        'E_SAVEFILE',
        `not stopped, because the savefile was not written: ${message}`,
        'fix that and stop again; a second signal during the stop discards the data',
      )
    }
  }

  /** Waits until no new client or input has arrived for QUIET_POLLS polls, but for at most ARRIVED_POLLS. */
  async #untilQuiet(): Promise<void> {
    let quiet = 0
    for (let polls = 0; polls < ARRIVED_POLLS && quiet < QUIET_POLLS && !this.#isForced; polls++) {
      const seen = this.#parts.arrivalCount()
      await sleep(POLL_MS)
      quiet = seen === this.#parts.arrivalCount() ? quiet + 1 : 0
    }
  }

  async #until(isDone: () => boolean, limitMs: number): Promise<void> {
    // Use a deadline instead of counting sleeps, because each sleep takes longer when the event loop is busy.
    const deadline = performance.now() + limitMs
    while (performance.now() < deadline && !isDone() && !this.#isForced) await sleep(POLL_MS)
    // After a forced stop, the destroyed sockets still need a turn to emit their close events.
    if (this.#isForced) await sleep(POLL_MS)
  }
}
