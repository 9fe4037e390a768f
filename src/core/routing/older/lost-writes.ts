/**
 * Without batches, a write whose master was lost is not sent again. A control request takes its place, so that its
 * error comes in order among the replies.
 */
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {MAY_REPLICATE, mayWrite} from '../../execution/command/command.ts'
import {declaresNoWrites} from '../../execution/script/no-writes.ts'
import {CONTROL_UNKNOWN, controlRequest} from '../stream-protocol.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {Unanswered} from '../outgoing/unanswered.ts'

export const UNKNOWN = controlRequest(CONTROL_UNKNOWN)

type Commands = Pick<CommandPort, 'table' | 'scripting'>

/**
 * Called when the outcome of the requests in flight is unknown. It replaces the writes with UNKNOWN, and also each read
 * that would now see the effect of a later write. The first `kept` requests stay as they are. The first `spent` must
 * not run again, and are replaced even if they only read. Returns true if any request was replaced.
 */
export function giveUpWrites(unanswered: Unanswered, engine: Commands, kept: number, spent = 0): boolean {
  const all = unanswered.all()
  const written = new Set<string | null>()
  const replaced = new Set<number>()
  for (let i = unanswered.sentCount - 1; i >= kept; i--) {
    const {isWrite, keys} = accessOf(all[i]!, engine)
    const isOvertaken = written.size > 0 && keys.some((key) => key === null || written.has(key) || written.has(null))
    if (isWrite) for (const key of keys) written.add(key)
    if (isWrite || isOvertaken || i < spent) replaced.add(i)
  }
  unanswered.replace(replaced, UNKNOWN)
  return written.size > 0 || spent > kept
}

/** Whether the requests in these bytes may write, and which keys they use. A null key stands for any key. */
function accessOf(bytes: Buffer, engine: Commands): {isWrite: boolean; keys: (string | null)[]} {
  const decoder = new RequestDecoder()
  const keys: (string | null)[] = []
  let isWrite = false
  while (decoder.used < bytes.length && decoder.next(bytes, decoder.used, bytes.length) === COMPLETE) {
    const {request} = decoder
    const text = (i: number): string => bytes.toString('latin1', request.off[i], request.off[i]! + request.len[i]!)
    const found = engine.table.find(request)
    const command = (request.argc > 1 && found?.subcommands?.get(text(1).toLowerCase())) || found
    if (!command) continue
    const {bits, spec} = command
    isWrite ||= (mayWrite(command) && !declaresNoWrites(engine, {command, request})) || (bits & MAY_REPLICATE) !== 0
    const first = command.firstKeyOf(request)
    const last = Math.min(command.lastKeyOf(request), request.argc - 1)
    if (first === 0 || spec.formsKeys) keys.push(null)
    else for (let i = first; i <= last; i = command.nextKey(i, last)) keys.push(text(i))
  }
  return {isWrite, keys}
}
