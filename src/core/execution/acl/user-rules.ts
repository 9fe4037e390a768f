/**
 * A user's rules, which ACL SETUSER changes, ACL LIST shows and the cluster map stores. Strings have one character for
 * each byte.
 */
import {passwordHash} from '../../../base/native/password-hash.ts'
import {DEFAULT_USER, isRole} from '../../../base/user-names.ts'
import {SelectorRules, SYNTAX} from './selector-rules.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {CommandTable} from '../command/command-table.ts'

/** The definition of `default` until it is changed. */
export const STORED_DEFAULT: StoredUser = {
  name: DEFAULT_USER,
  rules: ['on', '~*', '&*', '+@all'],
  hasNodePassword: true,
}

const ASSIGNS = 'role='
/** The rules that a role cannot have. */
const OF_USERS = /^([<>#!]|role=|(on|off|nopass|resetpass|reset|resetroles|(skip-)?sanitize-payload)$)/i
const BAD_HASH = 'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters'
const NO_SUCH_PASSWORD = 'The password you are trying to remove from the user does not exist'

export class UserRules {
  isOn = false
  /** The hashes of the user's passwords. Null means that any password is accepted. */
  passwords: Set<string> | null = new Set()
  /**
   * True for `default` until a rule changes its passwords. On each node it then has the password configured for that
   * node.
   */
  hasNodePassword = false
  /** This flag is only reported back. The payload of RESTORE is always checked. */
  isSanitized = true
  /** The first is the root selector. A request is allowed if a single selector allows all of it. */
  selectors: SelectorRules[]
  /** The names of the roles whose selectors the user has too. */
  roles: readonly string[] = []
  #grantsChannels: boolean

  /** With `grantsChannels`, the user and any added selectors start with access to all channels. */
  constructor(grantsChannels = false) {
    this.#grantsChannels = grantsChannels
    this.selectors = [this.#newSelector()]
  }

  #newSelector(): SelectorRules {
    const selector = new SelectorRules()
    if (this.#grantsChannels) selector.channels = null
    return selector
  }

  /**
   * Parses a stored user. Command names are not validated, because another version may have written them.
   * `nodePassword` is empty if the node has none.
   */
  static of({rules, hasNodePassword}: StoredUser, nodePassword: string, grantsChannels = false): UserRules {
    const user = new UserRules()
    for (const rule of rules) user.#apply(rule, null)
    if (hasNodePassword) user.passwords = nodePassword === '' ? null : new Set([passwordHash(nodePassword)])
    user.hasNodePassword = hasNodePassword === true
    // Set this last, so that it affects only later rules: the stored rules already list all channels.
    user.#grantsChannels = grantsChannels
    return user
  }

  /**
   * Applies the rules of ACL SETUSER, or with `isOfRole` those of ACL SETROLE. Returns Redis' error text, or null on
   * success. A selector may span several words.
   */
  applyAll(words: readonly string[], table: CommandTable, isOfRole = false): string | null {
    const rules: string[] = []
    for (let i = 0; i < words.length; i++) {
      const last = words[i]!.startsWith('(') ? indexOfEnd(words, i) : i
      if (last < 0) return `Unmatched parenthesis in acl selector starting at '${shown(words[i]!)}'.`
      rules.push(words.slice(i, last + 1).join(' '))
      i = last
    }
    for (const rule of rules) {
      const problem = isOfRole && OF_USERS.test(rule) ? SYNTAX : this.#apply(rule, table)
      if (problem !== null)
        return `Error in ACL ${isOfRole ? 'SETROLE' : 'SETUSER'} modifier '${shown(rule)}': ${problem}`
    }
    return null
  }

  #apply(rule: string, table: CommandTable | null): string | null {
    const word = rule.toLowerCase()
    if (word === 'on' || word === 'off') this.isOn = word === 'on'
    else if (/^(skip-)?sanitize-payload$/.test(word)) this.isSanitized = !word.startsWith('skip')
    else if (word === 'clearselectors') this.selectors.length = 1
    else if (word === 'resetroles') this.roles = []
    else if (word === ASSIGNS) return SYNTAX
    else if (word.startsWith(ASSIGNS)) this.roles = [...new Set(rule.slice(ASSIGNS.length).split(','))]
    else if (word === 'reset') Object.assign(this, new UserRules(this.#grantsChannels))
    else if (/^([<>#!]|nopass$|resetpass$)/.test(word)) return this.#changePasswords(rule)
    else if (word.startsWith('(')) return this.#addSelector(rule.slice(1, -1), table)
    else if (word !== '') return this.selectors[0]!.apply(rule, table)
    return null
  }

  #changePasswords(rule: string): string | null {
    this.hasNodePassword = false
    if (/^\w/.test(rule)) {
      this.passwords = rule.toLowerCase() === 'nopass' ? null : new Set()
      return null
    }
    const hash = /^[<>]/.test(rule) ? passwordHash(Buffer.from(rule.slice(1), 'latin1')) : rule.slice(1)
    if (!/^[0-9a-f]{64}$/.test(hash)) return BAD_HASH
    if (/^[<!]/.test(rule)) return this.passwords?.delete(hash) ? null : NO_SUCH_PASSWORD
    ;(this.passwords ??= new Set()).add(hash)
    return null
  }

  #addSelector(rules: string, table: CommandTable | null): string | null {
    const selector = this.#newSelector()
    for (const rule of rules.split(' ').filter(Boolean)) {
      const problem = rule.startsWith('(') ? SYNTAX : selector.apply(rule, table)
      if (problem !== null) return problem
    }
    this.selectors.push(selector)
    return null
  }

  get flags(): readonly string[] {
    const sanitizing = `${this.isSanitized ? '' : 'skip-'}sanitize-payload`
    return [this.isOn ? 'on' : 'off', ...(this.passwords === null ? ['nopass'] : []), sanitizing]
  }

  /** The rules that recreate this user. Each further selector is one rule, in parentheses. */
  get words(): readonly string[] {
    const hashes = [...(this.passwords ?? [])].map((hash) => `#${hash}`)
    return [
      ...this.flags,
      ...hashes,
      ...this.permissions,
      ...(this.roles.length > 0 ? [ASSIGNS + this.roles.join()] : []),
    ]
  }

  /** The rules of the selectors alone. */
  get permissions(): readonly string[] {
    const [own, ...others] = this.selectors.map(({words}) => words)
    return [...own!, ...others.map((words) => `(${words.join(' ')})`)]
  }

  /** The on/off flag and the passwords as one string, to compare whether the conditions for logging in have changed. */
  get login(): string {
    return [this.isOn, ...(this.passwords ?? ['nopass'])].join()
  }

  stored(name: string): StoredUser {
    if (!this.hasNodePassword) return {name, rules: isRole({name}) ? this.permissions : this.words}
    return {name, rules: this.words.filter((word) => !/^(#|nopass$)/.test(word)), hasNodePassword: true}
  }
}

export function rolesOf({rules}: StoredUser): string[] {
  const last = rules.at(-1)
  return last?.startsWith(ASSIGNS) ? last.slice(ASSIGNS.length).split(',') : []
}

function indexOfEnd(words: readonly string[], from: number): number {
  for (let i = from; i < words.length; i++) if (words[i]!.endsWith(')')) return i
  return -1
}

/** Redacts passwords in a rule, because errors end up in the logs of applications. Redis does not redact them. */
function shown(rule: string): string {
  return rule.replace(/(^\(?| )([<>#!]).*/s, '$1$2(redacted)')
}

/** True if a client of a cluster with these users gets in without logging in. */
export function isOpenWith(users: readonly StoredUser[], hasNodePassword: boolean): boolean {
  const stored = users.find(({name}) => name === DEFAULT_USER) ?? STORED_DEFAULT
  const {isOn, passwords} = UserRules.of(stored, hasNodePassword ? 'any' : '')
  return isOn && passwords === null
}
