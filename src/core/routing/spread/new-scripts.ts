/**
 * Clients such as ioredis send a script once with EVAL, and from then on with EVALSHA, whatever its keys are. The other
 * masters learn the script only a moment later (script/scripting.ts). So the entry node keeps the scripts that it
 * forwards, and turns EVALSHA back into EVAL while a script is new.
 */
import {latin1} from '../../../base/latin1.ts'
import {requestOfList, type Request} from '../../../resp/request.ts'
import {isSurelyPermitted} from '../../execution/admission/guard.ts'
import {RUNS_SCRIPT, type Command} from '../../execution/command/command.ts'
import {SHA_CHARS} from '../../execution/script/script-cache.ts'
import type {QueuedCommand, Session} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'

/** The request to forward in place of this one. Its keys are at the same positions. */
export function withNewScript(
  engine: ForwardingEngine,
  session: Session,
  database: number,
  command: Command,
  request: Request,
): Request {
  const {bits, fullName} = command
  if ((bits & RUNS_SCRIPT) === 0 || !fullName.startsWith('eval') || !hasManyMasters(engine, database)) return request
  const {buf, argc, off, len} = request
  const argument = (i: number): Buffer => buf.subarray(off[i], off[i]! + len[i]!)
  if (!fullName.startsWith('evalsha')) {
    engine.scripting.keep(argument(1))
    return request
  }
  if (len[1] !== SHA_CHARS) return request
  const source = engine.scripting.newSourceOf(latin1(buf, off[1]!, SHA_CHARS).toLowerCase())
  if (source === undefined) return request
  const rest = Array.from({length: argc - 2}, (_, i) => argument(i + 2))
  const withSource = requestOfList([fullName.replace('sha', ''), Buffer.from(source, 'latin1'), ...rest])
  // The master checks the permissions again, and the user may have one for EVALSHA only.
  return isSurelyPermitted(engine, session, engine.table.find(withSource)!, withSource) ? withSource : request
}

export function withNewScripts(
  engine: ForwardingEngine,
  session: Session,
  database: number,
  queue: QueuedCommand[],
): QueuedCommand[] {
  if (!hasManyMasters(engine, database)) return queue
  return queue.map(({command, request}) => ({
    command,
    request: withNewScript(engine, session, database, command, request),
  }))
}

/** True if the database is spread, and its requests are not passed to the old server of a migration. */
function hasManyMasters({databases, roles}: ForwardingEngine, database: number): boolean {
  return databases.of(database).isSpread && !roles.isPassing
}
