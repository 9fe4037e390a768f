/**
 * A script or function with the flag `no-writes` counts as a read, as if it were called by EVAL_RO: it runs during
 * CLIENT PAUSE WRITE and on a replica, and it is sent again after a failover. Only those paths check the flag, so that
 * other requests do not pay for finding the script.
 */
import {IS_READ_ONLY, RUNS_SCRIPT} from '../command/command.ts'
import {Refusal, parseScript} from './shebang.ts'
import type {Catalog} from '../../cluster/map/catalog.ts'
import type {QueuedCommand} from '../session/session.ts'

/** Only this many bytes of the argument are read. No shebang line or function name is longer. */
const HEAD_BYTES_MAX = 2048

interface KnownScripts {
  readonly catalog: Catalog
  sourceOf(sha: string): string | undefined
}

/** True if the request is an EVAL, EVALSHA or FCALL whose script declares that it does not write. */
export function declaresNoWrites(
  engine: {readonly scripting: KnownScripts},
  {command, request}: QueuedCommand,
): boolean {
  if ((command.bits & (RUNS_SCRIPT | IS_READ_ONLY)) !== RUNS_SCRIPT || request.argc < 2) return false
  const {scripting} = engine
  const {buf, off, len} = request
  const head = buf.toString('latin1', off[1], off[1]! + Math.min(len[1]!, HEAD_BYTES_MAX))
  if (command.fullName === 'fcall') return isReadingFunction(scripting.catalog, head.toLowerCase())
  return isReadingScript(command.fullName === 'eval' ? head : (scripting.sourceOf(head.toLowerCase()) ?? ''))
}

function isReadingFunction({libraries}: Catalog, wanted: string): boolean {
  return libraries.some(({functions}) =>
    functions.some(({name, flags}) => flags.includes('no-writes') && name.toLowerCase() === wanted),
  )
}

function isReadingScript(source: string): boolean {
  try {
    return !parseScript(source).flags.mayWrite
  } catch (error) {
    if (error instanceof Refusal) return false
    throw error
  }
}
