/** Users as lines of text, in the format of ACL LIST and Redis' aclfile. Strings have one character for each byte. */
import {DEFAULT_USER, NODE_USER, RESCUE_USER, roleKey} from '../../../base/user-names.ts'
import {USERS_BYTES_MAX} from '../../../constants.ts'
import {BLANK, commandNamed} from './selector-rules.ts'
import {allowsCommand} from './selector.ts'
import {STORED_DEFAULT, UserRules, rolesOf} from './user-rules.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {CommandTable} from '../command/command-table.ts'
import type {Users} from './users.ts'

/** The file that ACL LOAD reads and ACL SAVE writes. Its text has one character for each byte. */
export interface UsersFile {
  readonly path: string
  /**
   * True if the text consists of the configuration file's `user` directives, as read at startup. It is then read-only.
   */
  readonly isDirectives?: boolean
  read(): string | Error
  /** `done` is called later, when the file is durable or has failed. Writes happen in order. */
  write(text: string, done: (error: Error | null) => void): void
}

const LOCKED_OUT =
  'this would leave no user who can log in and change users. Make one first: kv user set admin on allcommands allkeys allchannels --generate-password'

/** The roles come first, so that each is defined before its users. */
export function userLines({roles, all}: Users): string[] {
  const ofRoles = roles.map(({name, rules}) => [name, ...rules.permissions])
  return [...ofRoles, ...all.map(({name, rules}) => ['user', name, ...rules.words])].map((words) => words.join(' '))
}

/** Why no role can have this name, or null. */
export function roleProblem(name: string): string | null {
  if (name === '') return "Role names can't be empty"
  if (/[^!-~]/.test(name)) return 'Role names can only contain printable ASCII characters'
  if (name.includes(',')) return "Role names can't contain commas"
  return /["'\\]/.test(name) ? "Role names can't contain quotes or backslashes" : null
}

/** Returns an error text if the user has a role that is not among `all`. */
export function unknownRole(user: StoredUser, all: readonly StoredUser[]): string | null {
  if (rolesOf(user).every((role) => all.some(({name}) => name === roleKey(role)))) return null
  return `Error in ACL SETUSER modifier '${user.rules.at(-1)}': The specified ACL role does not exist`
}

/** Why no user can have this name, or null. */
export function nameProblem(name: string): string | null {
  if (BLANK.test(name)) return "Usernames can't contain spaces or null characters"
  if (name === '') return "Usernames can't be empty"
  return name === NODE_USER || name === RESCUE_USER ? `The name '${name}' is kv's own: choose another` : null
}

interface UserFacts {
  /** The size of the user's stored form, as JSON. */
  readonly bytes: number
  readonly canLogIn: boolean
  /** True if the user's own rules allow it to change users. */
  readonly setsUsers: boolean
}

/** A stored user never changes, and the catalog keeps the same object until a change replaces it. */
const knownFacts = new WeakMap<StoredUser, UserFacts>()

function factsOf(stored: StoredUser, table: CommandTable): UserFacts {
  const known = knownFacts.get(stored)
  if (known) return known
  const setuser = commandNamed(table, 'acl|setuser')!
  const {isOn, passwords, selectors} = UserRules.of(stored, '')
  const setsUsers = selectors.some((rules) => allowsCommand(rules, setuser, table))
  const facts = {bytes: JSON.stringify(stored).length, canLogIn: isOn && passwords?.size !== 0, setsUsers}
  knownFacts.set(stored, facts)
  return facts
}

/**
 * Returns why a client may not set exactly these users, or null: they are too large, or include no administrator. Redis
 * allows such a lockout, because a restart ends it. In kv it would be permanent.
 */
export function usersProblem(users: readonly StoredUser[], table: CommandTable): string | null {
  return sizeProblem(users, table) ?? (hasAdmin(users, table) ? null : LOCKED_OUT)
}

function sizeProblem(users: readonly StoredUser[], table: CommandTable): string | null {
  // The length of the JSON array: a bracket, then each user with a comma or the closing bracket.
  if (users.reduce((sum, user) => sum + factsOf(user, table).bytes + 1, 1) > USERS_BYTES_MAX)
    return `all users together may take ${USERS_BYTES_MAX} bytes: delete some, or use patterns`
  return null
}

export function hasAdmin(users: readonly StoredUser[], table: CommandTable): boolean {
  const all = users.some(({name}) => name === DEFAULT_USER) ? users : [STORED_DEFAULT]
  const withRoles = (user: StoredUser): StoredUser[] => [
    user,
    ...rolesOf(user).flatMap((role) => users.find(({name}) => name === roleKey(role)) ?? []),
  ]
  return all.some(
    (user) => factsOf(user, table).canLogIn && withRoles(user).some((one) => factsOf(one, table).setsUsers),
  )
}

/** Parses the users file. On failure it returns an error text, with the line number if there is one. */
export function readUsers(
  file: UsersFile,
  table: CommandTable,
  grantsChannels = false,
): readonly StoredUser[] | string {
  const text = file.read()
  if (text instanceof Error) return text.message
  const users = new Map<string, StoredUser>()
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const [keyword, name, ...words] = line.split(/[ \t]+/).filter(Boolean)
    if (keyword === undefined || keyword.startsWith('#')) continue
    if ((keyword !== 'user' && keyword !== 'role') || name === undefined)
      return `line ${index + 1} should start with user keyword followed by the username`
    const rules = new UserRules(grantsChannels)
    const isOfRole = keyword === 'role'
    const key = isOfRole ? roleKey(name) : name
    const problem = users.has(key)
      ? `Duplicate ${keyword} '${name}' found`
      : ((isOfRole ? roleProblem : nameProblem)(name) ?? rules.applyAll(words, table, isOfRole))
    if (problem !== null) return `line ${index + 1}: ${problem}`
    users.set(key, rules.stored(key))
  }
  const all = [...users.values()]
  return sizeProblem(all, table) ?? all.map((user) => unknownRole(user, all)).find((text) => text !== null) ?? all
}

/**
 * Returns the names of the users that the file and the cluster define differently, or an error text if the file cannot
 * be read.
 */
export function differingUsers(file: UsersFile, users: Users, table: CommandTable): readonly string[] | string {
  const ofFile = readUsers(file, table, users.grantsChannels)
  if (typeof ofFile === 'string') return ofFile
  const rulesOf = (all: readonly StoredUser[]): Map<string, string> =>
    new Map([STORED_DEFAULT, ...all].map((one) => [one.name, UserRules.of(one, users.nodePassword).words.join(' ')]))
  const [written, agreed] = [rulesOf(ofFile), rulesOf(users.stored)]
  return [...new Set([...written.keys(), ...agreed.keys()])].filter((name) => written.get(name) !== agreed.get(name))
}
