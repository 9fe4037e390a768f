/**
 * A user's rules, which ACL SETUSER changes, ACL LIST shows and the cluster map stores. Strings have one character for
 * each byte.
 */
import {passwordHash} from '../../../base/password-hash.ts'
import {DEFAULT_USER} from '../../../base/user-names.ts'
import {SelectorRules, SYNTAX} from './selector-rules.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {CommandTable} from '../command/command-table.ts'

/** While nobody has changed it. */
export const STORED_DEFAULT: StoredUser = {
  name: DEFAULT_USER,
  rules: ['on', '~*', '&*', '+@all'],
  hasNodePassword: true,
}

const BAD_HASH = 'The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters'
const NO_SUCH_PASSWORD = 'The password you are trying to remove from the user does not exist'

export class UserRules {
  isOn = false
  /** Hashes; null: any password will do. */
  passwords: Set<string> | null = new Set()
  /** Of `default`, until a rule speaks of passwords: it has on each node the one that the node was given. */
  hasNodePassword = false
  /** For whoever asks: a payload of RESTORE is always checked. */
  isSanitized = true
  /** The first is the user's own; one of them must allow all of a request. */
  selectors: SelectorRules[]
  #grantsChannels: boolean

  /** `grantsChannels`: the user, and selectors that are added, begin with all channels. */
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
   * Names of commands are not looked at: another version may have written them. `nodePassword`: empty if there is none.
   */
  static of({rules, hasNodePassword}: StoredUser, nodePassword: string, grantsChannels = false): UserRules {
    const user = new UserRules()
    for (const rule of rules) user.#apply(rule, null)
    if (hasNodePassword) user.passwords = nodePassword === '' ? null : new Set([passwordHash(nodePassword)])
    user.hasNodePassword = hasNodePassword === true
    // Only for rules that follow: the stored ones say everything themselves.
    user.#grantsChannels = grantsChannels
    return user
  }

  /** Returns what is wrong, in Redis' words, or null. A selector may be spread over several words. */
  applyAll(words: readonly string[], table: CommandTable): string | null {
    const rules: string[] = []
    for (let i = 0; i < words.length; i++) {
      const last = words[i]!.startsWith('(') ? indexOfEnd(words, i) : i
      if (last < 0) return `Unmatched parenthesis in acl selector starting at '${shown(words[i]!)}'.`
      rules.push(words.slice(i, last + 1).join(' '))
      i = last
    }
    for (const rule of rules) {
      const problem = this.#apply(rule, table)
      if (problem !== null) return `Error in ACL SETUSER modifier '${shown(rule)}': ${problem}`
    }
    return null
  }

  #apply(rule: string, table: CommandTable | null): string | null {
    const word = rule.toLowerCase()
    if (word === 'on' || word === 'off') this.isOn = word === 'on'
    else if (/^(skip-)?sanitize-payload$/.test(word)) this.isSanitized = !word.startsWith('skip')
    else if (word === 'clearselectors') this.selectors.length = 1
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

  /** The rules that make it again; a selector is one of them. */
  get words(): readonly string[] {
    const [own, ...others] = this.selectors.map(({words}) => words)
    const hashes = [...(this.passwords ?? [])].map((hash) => `#${hash}`)
    return [...this.flags, ...hashes, ...own!, ...others.map((words) => `(${words.join(' ')})`)]
  }

  /** All that decides who gets in as this user. */
  get login(): string {
    return [this.isOn, ...(this.passwords ?? ['nopass'])].join()
  }

  stored(name: string): StoredUser {
    if (!this.hasNodePassword) return {name, rules: this.words}
    return {name, rules: this.words.filter((word) => !/^(#|nopass$)/.test(word)), hasNodePassword: true}
  }
}

function indexOfEnd(words: readonly string[], from: number): number {
  for (let i = from; i < words.length; i++) if (words[i]!.endsWith(')')) return i
  return -1
}

/** Errors end up in the logs of applications: a password is not repeated in them, as it is by Redis. */
function shown(rule: string): string {
  return rule.replace(/(^\(?| )([<>#!]).*/s, '$1$2(redacted)')
}

/** True if a client of a cluster with these users gets in without logging in. */
export function isOpenWith(users: readonly StoredUser[], hasNodePassword: boolean): boolean {
  const stored = users.find(({name}) => name === DEFAULT_USER) ?? STORED_DEFAULT
  const {isOn, passwords} = UserRules.of(stored, hasNodePassword ? 'any' : '')
  return isOn && passwords === null
}
