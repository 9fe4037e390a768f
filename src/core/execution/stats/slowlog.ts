/**
 * The logs of COMMANDLOG: slow commands (SLOWLOG), large requests and large replies. Each keeps a few entries, newest
 * first, with truncated arguments.
 *
 * The core reads no clock, so the driver times each chunk of input, and an entry has the time of its chunk. That is one
 * command if the client waits for each reply. For a pipeline it is the whole pipeline, and the entry shows its last
 * command.
 */
import type {Session} from '../session/session.ts'
import type {Request} from '../../../resp/request.ts'

const ARGS_MAX = 32
const ARG_BYTES_MAX = 128

export const SLOW_US_DEFAULT = 10_000
export const LARGE_BYTES_DEFAULT = 1024 * 1024

export interface LoggedCommand {
  readonly unixMs: number
  /** Microseconds or bytes. */
  readonly value: number
  /** The arguments, as Latin-1. */
  readonly args: readonly string[]
  readonly address: string
  readonly name: string
}

export class CommandLog {
  /** Commands that reach this value are logged. A negative threshold turns the log off. */
  threshold: number
  /** The number of entries ever added. The newest has the id `added - 1`. */
  added = 0
  #lengthMax = 128
  #entries: LoggedCommand[] = []

  constructor(threshold: number) {
    this.threshold = threshold
  }

  get entries(): readonly LoggedCommand[] {
    return this.#entries
  }

  get lengthMax(): number {
    return this.#lengthMax
  }

  set lengthMax(length: number) {
    this.#lengthMax = length
    this.#entries.length = Math.min(this.#entries.length, length)
  }

  clear(): void {
    this.#entries = []
  }

  takes(value: number): boolean {
    return value >= this.threshold && this.threshold >= 0
  }

  /** `shown` is the result of `shownArguments`. */
  add({address, name}: Session, unixMs: number, value: number, shown: readonly Buffer[]): void {
    const args = shown.map((arg) => arg.toString('latin1'))
    this.added++
    this.#entries.unshift({unixMs, value: Math.round(value), args, address, name})
    this.#entries.length = Math.min(this.#entries.length, this.#lengthMax)
  }
}

/**
 * Copies of the arguments, truncated as in Redis: 32 arguments and 128 bytes of each, with a note of how much was cut.
 */
export function shownArguments(request: Request): Buffer[] {
  const {argc} = request
  const count = argc > ARGS_MAX ? ARGS_MAX - 1 : argc
  const args = Array.from({length: count}, (_, i) => cutArgument(request, i))
  if (count < argc) args.push(Buffer.from(`... (${argc - count} more arguments)`))
  return args
}

function cutArgument({buf, off, len}: Request, i: number): Buffer {
  const from = off[i]!
  const length = len[i]!
  if (length <= ARG_BYTES_MAX) return Buffer.from(buf.subarray(from, from + length))
  const more = `... (${length - ARG_BYTES_MAX} more bytes)`
  return Buffer.concat([buf.subarray(from, from + ARG_BYTES_MAX), Buffer.from(more)])
}
