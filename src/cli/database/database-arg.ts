/** The argument of the `kv database` commands. */
import {Args} from '@oclif/core'
import {DATABASES_MAX} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {cleanTyped} from '../../tools/text/pasted-text.ts'

export const databaseArg = {
  database: Args.string({required: true, ignoreStdin: true, description: 'Its number, such as 0 or db0.'}),
}

/** Errors: E_USAGE. */
export function requireDatabase(text: string): number {
  const database = Number(/^(?:db)?(\d+)$/i.exec(cleanTyped(text))?.[1])
  if (database < DATABASES_MAX) return database
  throw new KvError('E_USAGE', `"${text}" is not a database.`, 'Write its number, such as 0.')
}
