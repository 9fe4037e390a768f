/**
 * The commands that a script over several buckets has run so far, with their replies (crossing-script.ts). Lua cannot
 * wait for another node on the main thread. So the script is stopped at each new command, and runs again from its
 * beginning when the reply is here.
 */
import {copyRequest, type Request} from '../../../resp/request.ts'
import type {Command} from '../command/command.ts'
import type {QueuedCommand} from '../session/session.ts'

/** Ends a run of the script. It is made once, because a stack trace costs more than most runs. */
export const STOPPED = new Error('the script waits for a reply')

export interface ScriptCall extends QueuedCommand {
  readonly proto: 2 | 3
}

export class CallMemo {
  /** The command at which the last run stopped. Null if that run has differed from the earlier ones. */
  wanted: ScriptCall | null = null
  readonly #calls: {readonly call: ScriptCall; readonly reply: Buffer}[] = []
  #next = 0

  get count(): number {
    return this.#calls.length
  }

  /** True if the last run has repeated every earlier command. */
  get isUsedUp(): boolean {
    return this.#next === this.#calls.length
  }

  rewind(): void {
    this.#next = 0
  }

  add(reply: Buffer): void {
    this.#calls.push({call: this.wanted!, reply})
  }

  /** Returns the reply that the command has had, or throws STOPPED. */
  answer(command: Command, request: Request, proto: 2 | 3): Buffer {
    const known = this.#calls[this.#next]
    if (known !== undefined && known.call.proto === proto && isSame(known.call.request, request)) {
      this.#next++
      return known.reply
    }
    this.wanted = known === undefined ? {command, request: copyRequest(request), proto} : null
    throw STOPPED
  }
}

function isSame(one: Request, other: Request): boolean {
  if (one.argc !== other.argc) return false
  for (let i = 0; i < one.argc; i++) {
    const [from, otherFrom, length] = [one.off[i]!, other.off[i]!, one.len[i]!]
    if (length !== other.len[i]) return false
    for (let j = 0; j < length; j++) if (one.buf[from + j] !== other.buf[otherFrom + j]) return false
  }
  return true
}
