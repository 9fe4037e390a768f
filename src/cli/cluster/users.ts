/** The users of a cluster, for `kv user`. No password leaves this process: nodes are given hashes. */
import {randomBytes} from 'node:crypto'
import {passwordHash} from '../../base/native/password-hash.ts'
import {quoteBytes} from '../../resp/quote.ts'
import {ReplyError} from '../../client/errors.ts'
import {isList, replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {readPasswordLine} from '../../tools/text/secret-file.ts'
import {renderTable} from '../output/table.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

const PASSWORD_BYTES = 32

export interface UserFacts {
  readonly name: string
  readonly isOn: boolean
  /** The number of passwords. Null if any password is accepted. */
  readonly passwords: number | null
  /** The user's permissions, in the syntax of ACL SETUSER. */
  readonly rules: string
}

/** Errors: those of `ClusterLink.call`. */
export async function listUsers(link: ClusterLink): Promise<UserFacts[]> {
  const reply = await ask(link, 'LIST')
  return (isList(reply) ? reply : []).map((line) => {
    const [, name = '', ...words] = (replyText(line) ?? '').split(' ')
    return {
      name,
      isOn: words.includes('on'),
      passwords: words.includes('nopass') ? null : words.filter((word) => word.startsWith('#')).length,
      rules: words
        .filter((word) => !/^(on|off|nopass|#.*|(skip-)?sanitize-payload|resetchannels)$/.test(word))
        .join(' '),
    }
  })
}

export interface PasswordFlags {
  readonly 'new-password-file': string | undefined
  readonly 'old-password-file': string | undefined
  readonly 'generate-password': boolean
}

/**
 * Resolves when the change applies on every running node. `password` is the generated one, if any. Errors: E_USAGE, and
 * as `listUsers`.
 */
export async function setUser(
  link: ClusterLink,
  name: string,
  rules: readonly string[],
  {'new-password-file': added, 'old-password-file': removed, 'generate-password': generates}: PasswordFlags,
): Promise<{readonly user: UserFacts | undefined; readonly password: string | undefined}> {
  if (rules.some((rule) => /(^|\s)[<>]/.test(rule))) {
    const hint = 'Use --new-password-file FILE, --generate-password or --old-password-file FILE.'
    throw new KvError('E_USAGE', 'A password among the arguments stays in the history of the shell.', hint)
  }
  const password = generates ? randomBytes(PASSWORD_BYTES).toString('hex') : undefined
  const passwords = [password ?? [], added === undefined ? [] : readPasswordLine(added)].flat()
  const removal = removed === undefined ? [] : [`!${passwordHash(readPasswordLine(removed))}`]
  const words = rules.flatMap((rule) => rule.split(/\s+/).filter(Boolean))
  await ask(link, 'SETUSER', name, ...words, ...removal, ...passwords.map((one) => `#${passwordHash(one)}`))
  // A user who has changed their own rules may no longer be allowed to list users.
  const all = await listUsers(link).catch(() => [])
  return {user: all.find((user) => user.name === name), password}
}

/** Errors: E_NOT_FOUND, and as `listUsers`. */
export async function requireUser(link: ClusterLink, name: string): Promise<void> {
  if ((await ask(link, 'GETUSER', name)) === null)
    throw new KvError('E_NOT_FOUND', `There is no user "${name}".`, 'See `kv user list`.')
}

/** Errors: as `listUsers`. */
export async function deleteUser(link: ClusterLink, name: string): Promise<void> {
  await ask(link, 'DELUSER', name)
}

/** Names and patterns may have any bytes. */
export function usersTable(users: readonly UserFacts[], bold: (text: string) => string): string {
  const shown = (text: string): string => (/\p{C}/u.test(text) ? quoteBytes(Buffer.from(text)) : text)
  const columns = ['NAME', 'STATE', 'PASSWORDS', 'MAY'].map((title) => ({title}))
  const rows = users.map(({name, isOn, passwords, rules}) => [
    shown(name),
    isOn ? 'on' : 'off',
    `${passwords ?? 'any'}`,
    shown(rules),
  ])
  return renderTable(columns, rows, bold)
}

/** Warns if the user cannot do anything, or needs no password. Returns null if neither applies. */
export function userNote({name, isOn, passwords, rules}: UserFacts): string | null {
  if (!isOn) return `It is off: \`kv user set ${name} on\`.`
  if (passwords === 0)
    return `Without a password only a certificate lets it in: \`kv user set ${name} --generate-password\`.`
  if (passwords === null) return 'Anybody can log in as this user, with any password.'
  return /(^| |\()\+/.test(rules) ? null : `It may run no command: \`kv user set ${name} +@read\`.`
}

const HINTS: readonly (readonly [RegExp, string])[] = [
  [
    /^NOPERM/,
    'Name a user with that permission: --user NAME. If there is none, start one node with --rescue-password-file FILE.',
  ],
  [/Unknown command or category/, 'See `kv exec ACL CAT` and `kv exec COMMAND LIST`.'],
  [/Syntax error/, 'See `kv user set --help`.'],
]

function ask(link: ClusterLink, ...args: readonly string[]): ReturnType<ClusterLink['call']> {
  return link.call(['ACL', ...args]).catch((error: unknown) => {
    if (!(error instanceof ReplyError)) throw error
    throw new ReplyError(error.message, HINTS.find(([words]) => words.test(error.message))?.[1])
  })
}
