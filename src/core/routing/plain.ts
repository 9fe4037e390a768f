/**
 * Decides which requests may travel on a lane. A proxy sends any request of one bucket that does not block. An entry
 * node has other ways to reach the master in one hop, and sends only *plain* requests, which have one key.
 */
import {
  CROSSES_DATABASES,
  IS_ADMIN,
  IS_BLOCKING,
  IS_TRANSACTION_CONTROL,
  RUNS_SCRIPT,
  USES_DATABASE,
  FORMS_KEYS,
  type Command,
} from '../execution/command/command.ts'
import type {Request} from '../../resp/request.ts'

const NEVER_ON_LANE = IS_BLOCKING | IS_TRANSACTION_CONTROL | CROSSES_DATABASES | IS_ADMIN | FORMS_KEYS

/** True if the command takes a lane when its keys have one bucket. The proxy's table of commands is made from this. */
export function takesLane({bits, firstKey, after, destination}: Command): boolean {
  // A proxy knows only the keys that have fixed places, or follow their count.
  const hasKnownKeys = firstKey !== 0 && after === '' && destination === null
  return hasKnownKeys && (bits & (USES_DATABASE | NEVER_ON_LANE)) === USES_DATABASE
}

export function isPlain(command: Command, {argc}: Request): boolean {
  const {bits, firstKey, lastKey, keyStep, countAt} = command
  if (!takesLane(command) || (bits & RUNS_SCRIPT) !== 0) return false
  if (firstKey !== 1 || countAt !== 0 || !command.acceptsArity(argc)) return false
  return lastKey === 1 || (lastKey === -1 && keyStep === 1 && argc === 2)
}
