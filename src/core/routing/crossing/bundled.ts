/** Reads a proxy's KVBATCH PIPELINE (protocol/proxy-talk.ts). */
import {BUNDLE_BYTES_MAX} from '../../../protocol/proxy-talk.ts'
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {copyRequest, type Request} from '../../../resp/request.ts'
import {isSurelyPermitted} from '../../execution/admission/guard.ts'
import {RUNS_SCRIPT} from '../../execution/command/command.ts'
import {keysRefusal} from '../../execution/database/spread-buckets.ts'
import {takesLane} from '../plain.ts'
import {ERR_BUNDLE} from '../branch-protocol.ts'
import type {QueuedCommand, Session} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'
import type {CrossingRequest} from './task.ts'

export function isBundle({table}: ForwardingEngine, request: Request): boolean {
  const {argc, buf, off, len} = request
  if (argc !== 3 || table.find(request)?.fullName !== 'kvbatch') return false
  return buf.toString('latin1', off[1], off[1]! + len[1]!) === 'PIPELINE'
}

/** Null if it is not a list of valid requests, so that no attempt can have run it. */
export function readBundle(
  engine: ForwardingEngine,
  session: Session,
  {buf, off, len}: Request,
): CrossingRequest | null {
  const {databases, table} = engine
  const [decoder, bytes] = [new RequestDecoder(), buf.subarray(off[2], off[2]! + len[2]!)]
  const commands: QueuedCommand[] = []
  if (bytes.length === 0 || bytes.length > BUNDLE_BYTES_MAX) return null
  for (let at = 0; at < bytes.length; at = decoder.used) {
    const isWhole = decoder.next(bytes, at, bytes.length) === COMPLETE && decoder.request.argc > 0
    const command = isWhole ? table.resolve(decoder.request) : null
    if (command === null || !takesLane(command) || (command.bits & RUNS_SCRIPT) !== 0) return null
    if (!command.acceptsArity(decoder.request.argc)) return null
    commands.push({command, request: copyRequest(decoder.request)})
  }
  const mayRun = ({command, request}: QueuedCommand): boolean =>
    isSurelyPermitted(engine, session, command, request) && keysRefusal(databases.spread, command, request) === null
  const refusal = databases.hasCommits && commands.every(mayRun) ? null : ERR_BUNDLE
  return {commands, isTransaction: false, isBundle: true, database: session.database, isExcepted: false, refusal}
}
