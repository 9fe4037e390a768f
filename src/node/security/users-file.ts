/**
 * The file of --acl-file, or the `user` directives of the configuration file. The file is small and seldom read, so
 * reads block the engine. Writes sync the file, and do not block it.
 */
import {readFileSync, statSync} from 'node:fs'
import {USERS_BYTES_MAX} from '../../constants.ts'
import {readUsers} from '../../core/execution/acl/users-file.ts'
import {describeErrno, replaceFile} from '../../disk/durable-file.ts'
import {decodeText} from '../../disk/text-file.ts'
import {KvError} from '../../errors.ts'
import type {CommandTable} from '../../core/execution/command/command-table.ts'
import type {UsersFile} from '../../core/execution/acl/users-file.ts'
import type {StoredUser} from '../../record/catalog.ts'
import type {Configuration, NodeOptions} from '../options.ts'

/** The file may be larger than the users in it, to allow for comments and for UTF-16. */
const FILE_BYTES_MAX = 4 * USERS_BYTES_MAX

/** Returns null if the node has neither --acl-file nor `user` directives. */
export function usersFileOf({aclFile, configuration}: NodeOptions): UsersFile | null {
  if (aclFile !== undefined) return usersFileAt(aclFile)
  const lines = configuration?.users.map(({line}) => line) ?? []
  if (lines.length === 0) return null
  const refusal = new Error('kv does not write to its configuration file; move the users to an aclfile')
  return {
    path: 'the user directives',
    isDirectives: true,
    read: () => lines.join('\n'),
    write: (_, done) => void setImmediate(done, refusal),
  }
}

export function usersFileAt(path: string): UsersFile {
  let writes = Promise.resolve()
  return {
    path,
    read: () => read(path),
    write(text, done) {
      writes = writes
        .then(() => replaceFile(path, Buffer.from(text, 'latin1')))
        .then(
          () => done(null),
          (error: unknown) => done(new Error(`it cannot be written: ${describeErrno(error)}`)),
        )
    },
  }
}

function read(path: string): string | Error {
  try {
    if (statSync(path).size > FILE_BYTES_MAX) return new Error(`it has more than ${FILE_BYTES_MAX} bytes`)
    const refuse = (why: string, hint: string): KvError => new KvError('E_USAGE', `it ${why}. ${hint.slice(0, -1)}`)
    return Buffer.from(decodeText(readFileSync(path), refuse)).toString('latin1')
  } catch (error) {
    return error instanceof KvError ? error : new Error(`it cannot be read: ${describeErrno(error)}`)
  }
}

/** Errors: E_USAGE, E_CONFIG. */
export function requireUsers(
  file: UsersFile,
  table: CommandTable,
  configuration?: Configuration,
): readonly StoredUser[] {
  // Look this setting up directly: the users' rules depend on it, and are parsed before settings are applied.
  const channels = configuration?.settings.findLast(({name}) => name === 'acl-pubsub-default')
  const users = readUsers(file, table, channels?.value.toLowerCase() === 'allchannels')
  if (typeof users !== 'string') return users
  if (file.isDirectives) {
    const [, line = 1, problem] = /^(?:line (\d+): )?(.*)$/s.exec(Buffer.from(users, 'latin1').toString())!
    const {origin} = configuration!.users[Number(line) - 1]!
    throw new KvError('E_CONFIG', `${origin}: ${problem}.`, 'A line is: user NAME on >PASSWORD ~* &* +@all.')
  }
  const hint = 'A line is: user NAME on >PASSWORD ~* &* +@all.'
  throw new KvError('E_USAGE', `--acl-file ${file.path}: ${Buffer.from(users, 'latin1').toString()}.`, hint)
}
