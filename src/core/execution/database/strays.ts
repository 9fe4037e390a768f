/**
 * The scripts that have lately used keys outside the bucket of their declared ones. Their first run in that bucket
 * would be wasted, so they begin as transactions over several buckets.
 */
import {sha1} from '../../../base/native/sha1.ts'
import {RUNS_SCRIPT} from '../command/command.ts'
import type {QueuedCommand} from '../session/session.ts'

const NAMES_MAX = 1000
/** A script is remembered for at least this long, so that its sender's next attempt finds it here. */
const KEPT_MS = 1000

export class Strays {
  /** By SHA-1 or a function's name: when it was first seen to stay in one bucket since it strayed, in monotonic ms. */
  readonly #names = new Map<string, number | null>()

  has(queued: QueuedCommand): boolean {
    return this.#names.size > 0 && this.#names.has(scriptName(queued))
  }

  add(name: string): void {
    if (this.#names.size === NAMES_MAX) this.#names.clear()
    this.#names.set(name, null)
  }

  /** Called when a request has run as a transaction, and has used only one bucket. */
  stayed(queued: QueuedCommand, now: number): void {
    if ((queued.command.bits & RUNS_SCRIPT) === 0 || !this.has(queued)) return
    const name = scriptName(queued)
    const since = this.#names.get(name) ?? now
    if (now - since < KEPT_MS) this.#names.set(name, since)
    else this.#names.delete(name)
  }
}

export function scriptName({command, request: {buf, off, len}}: QueuedCommand): string {
  const argument = buf.subarray(off[1], off[1]! + len[1]!)
  const hasSource = command.fullName === 'eval' || command.fullName === 'eval_ro'
  return hasSource ? sha1(argument) : argument.toString('latin1', 0, 256).toLowerCase()
}
