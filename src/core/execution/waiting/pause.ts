/**
 * Decides which commands are paused. There are four independent reasons:
 *
 *   CLIENT PAUSE    data commands, or only writes and messages, until a time; a second pause can only make it longer
 *                   and stricter
 *   stop            writes, while a node that stops saves its data; no client can end it
 *   backup          writes, for the few milliseconds of a cut (backup/backups.ts)
 *   disk            writes, while the node's own log is too far ahead of its disk (replication/disk-window.ts),
 *                   or while other nodes take the buckets of a disk that fails (recovery/own-disk.ts)
 *
 * The data does not change meanwhile: expired keys are hidden but not deleted, and nothing is evicted. When the final
 * save is done, waiting requests are refused, because a write would be lost by then.
 */
import {IS_ADMIN, IS_READ_ONLY, IS_WRITE, MAY_REPLICATE, RUNS_SCRIPT} from '../command/command.ts'
import type {Command} from '../command/command.ts'
import type {QueuedCommand, Session} from '../session/session.ts'

export const RUN = 0
export const WAIT = 1
export const REFUSE = 2

type IsRead = (queued: QueuedCommand | null) => boolean

export class Pause {
  /** False if nothing is paused. The hot path checks only this. */
  isOn = false
  /** The end of CLIENT PAUSE in Unix ms, or 0 if there is none. */
  #until = 0
  #isForWritesOnly = false
  #isForStop = false
  #isForBackup = false
  #isForDisk = false
  #isRefusing = false

  /** Begins or extends CLIENT PAUSE. `until` is in Unix ms. */
  begin(until: number, isForWritesOnly: boolean): void {
    this.#isForWritesOnly = isForWritesOnly && (this.#until === 0 || this.#isForWritesOnly)
    this.#until = Math.max(this.#until, until)
    this.#update()
  }

  /** CLIENT UNPAUSE. */
  end(): void {
    this.#until = 0
    this.#update()
  }

  /** Ends CLIENT PAUSE if it has expired. Returns true if it did. */
  tick(now: number): boolean {
    if (this.#until === 0 || now < this.#until) return false
    this.end()
    return true
  }

  /**
   * Moves the end of the pause after the wall clock has jumped forward by `stepMs`, so that the pause keeps its length.
   */
  clockSet(stepMs: number): void {
    if (this.#until !== 0) this.#until += stepMs
  }

  forStop(): void {
    this.#isForStop = true
    this.#update()
  }

  release(): void {
    this.#isForStop = false
    this.#update()
  }

  forBackup(isOn: boolean): void {
    this.#isForBackup = isOn
    this.#update()
  }

  forDisk(isOn: boolean): void {
    this.#isForDisk = isOn
    this.#update()
  }

  /** From now on writes are refused instead of paused, because the node is about to exit. */
  refuse(): void {
    this.#isRefusing = true
    this.#until = 0
    this.#update()
  }

  /** True while CLIENT PAUSE is in effect. */
  get isOfClient(): boolean {
    return this.#until !== 0
  }

  get holdsReads(): boolean {
    return this.#until !== 0 && !this.#isForWritesOnly
  }

  get isRefusing(): boolean {
    return this.#isRefusing
  }

  /**
   * Decides whether the command runs, waits or is refused. `isRead` returns true for a script that only reads. It gets
   * a queued command, or null for the command itself.
   */
  verdict(command: Command, session: Session, isRead: IsRead = () => false): typeof RUN | typeof WAIT | typeof REFUSE {
    if (session.inTransaction && command.spec.name !== 'exec') return RUN
    const isExec = command.spec.name === 'exec'
    const bits = isExec ? queuedBits(session, isRead) : bitsOf(command, isRead(null))
    if ((bits & (IS_ADMIN | IS_WRITE)) === IS_ADMIN && command.firstKey === 0) return RUN
    if ((bits & IS_WRITE) !== 0) {
      if (this.#isRefusing) return REFUSE
      return WAIT
    }
    if ((bits & MAY_REPLICATE) !== 0 && this.#until !== 0) return WAIT
    const isData = command.firstKey !== 0 || (bits & IS_READ_ONLY) !== 0
    return isData && this.holdsReads ? WAIT : RUN
  }

  #update(): void {
    this.isOn = this.#until !== 0 || this.#isForStop || this.#isForBackup || this.#isForDisk || this.#isRefusing
  }
}

/** A script counts as a write, unless it is known to be a read. */
function bitsOf({bits}: Command, isRead: boolean): number {
  if ((bits & (RUNS_SCRIPT | IS_READ_ONLY)) !== RUNS_SCRIPT) return bits
  return bits | (isRead ? IS_READ_ONLY : IS_WRITE)
}

/** The combined access bits of all commands in the session's transaction. */
function queuedBits(session: Session, isRead: IsRead): number {
  let bits = 0
  for (const queued of session.queue) bits |= bitsOf(queued.command, isRead(queued))
  return bits & (IS_WRITE | IS_READ_ONLY | MAY_REPLICATE)
}
