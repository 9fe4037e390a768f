/**
 * Decides which requests are *plain*, and so may travel on a lane: they have one key, and neither block nor publish.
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

const NEVER_PLAIN = IS_BLOCKING | IS_TRANSACTION_CONTROL | RUNS_SCRIPT | CROSSES_DATABASES | IS_ADMIN | FORMS_KEYS

/**
 * Whether a command's requests are plain. A command such as DEL is plain only with one key. The proxy's table of
 * commands is generated from this.
 */
export function plainForm(command: Command): 'always' | 'withOneKey' | 'never' {
  const {bits, firstKey, lastKey, keyStep, countAt, after, destination} = command
  if ((bits & (USES_DATABASE | NEVER_PLAIN)) !== USES_DATABASE || firstKey !== 1) return 'never'
  if (countAt !== 0 || after !== '' || destination !== null) return 'never'
  return lastKey === 1 ? 'always' : lastKey === -1 && keyStep === 1 && command.acceptsArity(2) ? 'withOneKey' : 'never'
}

export function isPlain(command: Command, {argc}: Request): boolean {
  const form = plainForm(command)
  return form === 'always' ? command.acceptsArity(argc) : form === 'withOneKey' && argc === 2
}
