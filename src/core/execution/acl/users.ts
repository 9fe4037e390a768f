/**
 * The users that are in effect on this node, which come from the cluster's catalog. Until the node is admitted it keeps
 * the users that it knew last, because replaying the Raft log passes through every past state. `default` is in the
 * catalog only if it has been changed.
 */
import {passwordHash} from '../../../base/native/password-hash.ts'
import {DEFAULT_USER, NODE_USER, RESCUE_USER, isRole, roleKey} from '../../../base/user-names.ts'
import {DenialLog} from './denial-log.ts'
import {ExportPasswords} from './export-passwords.ts'
import {User} from './user.ts'
import {STORED_DEFAULT, UserRules} from './user-rules.ts'
import {changesBetween} from '../../../record/user-changes.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {CommandTable} from '../command/command-table.ts'

/**
 * How a change affects a user's sessions. `login` means that they logged in under rules that differ from the cluster's.
 */
export type UserChange = 'rules' | 'login' | 'deleted'

/** Returns the corrected list of users, or the same array if no change is needed. */
export type Amendment = (users: readonly StoredUser[]) => readonly StoredUser[]

export class Users {
  /** The users last passed to `follow`, with the amendment applied. */
  stored: readonly StoredUser[] = []
  readonly default: User
  /** Has all permissions. Used for requests between nodes, and for logins as RESCUE_USER. */
  readonly root: User
  /** Has no permissions. Stands in for a user that this node does not know. */
  readonly nobody: User
  /** The user of a login as NODE_USER with one of the export passwords. */
  readonly exporter: User
  readonly exportPasswords = new ExportPasswords()
  readonly denials = new DenialLog()
  /** acl-pubsub-default is `allchannels`: a new user or selector begins with all channels. */
  grantsChannels = false
  /** The password with which another node logs in as NODE_USER. If null, only a node's certificate is accepted. */
  nodeProof: string | null = null
  /** Whether a node's certificate is accepted as its login. True if there is no cluster secret. */
  trustsCertificates = true
  /**
   * Called with the names of users that were added, changed, deleted or saved. The users file then holds no newer
   * definition of them.
   */
  onSettled: ((names: readonly string[]) => void) | null = null
  readonly #table: CommandTable
  readonly #changed: (changes: ReadonlyMap<User, UserChange>) => void
  readonly #byName = new Map<string, User>()
  /** The stored definition of each user, by name. */
  readonly #definitions = new Map([[DEFAULT_USER, STORED_DEFAULT]])
  #nodePassword = ''
  #clusterId: string | null = null
  #followed = this.stored
  #amendment: Amendment | null = null

  constructor(table: CommandTable, changed: (changes: ReadonlyMap<User, UserChange>) => void) {
    this.#table = table
    this.#changed = changed
    this.default = new User(DEFAULT_USER, UserRules.of(STORED_DEFAULT, ''), table, this.role)
    this.root = new User(RESCUE_USER, UserRules.of({name: RESCUE_USER, rules: STORED_DEFAULT.rules}, ''), table)
    this.root.rules.passwords = new Set()
    this.nobody = new User('(unknown)', new UserRules(), table)
    const rules = ['on', '%R~*', '+kvbackup', '+cluster|state']
    this.exporter = new User(NODE_USER, UserRules.of({name: NODE_USER, rules}, ''), table)
    this.#byName.set(DEFAULT_USER, this.default)
  }

  /** The password that the node was started with, or that CONFIG SET requirepass has set. Empty if there is none. */
  get nodePassword(): string {
    return this.#nodePassword
  }

  set nodePassword(password: string) {
    this.#nodePassword = password
    this.default.define(UserRules.of(this.storedDefault ?? STORED_DEFAULT, password))
  }

  /** The stored definition of `default`. Undefined if it was never changed. */
  get storedDefault(): StoredUser | undefined {
    return this.stored.find(({name}) => name === DEFAULT_USER)
  }

  /** True if a new connection is logged in as `default` without AUTH. */
  get isOpen(): boolean {
    const {isOn, passwords} = this.default.rules
    return isOn && passwords === null
  }

  /** All users, sorted by name. */
  get all(): readonly User[] {
    return this.#sorted().filter((user) => !isRole(user))
  }

  /** All roles, sorted by name. */
  get roles(): readonly User[] {
    return this.#sorted().filter(isRole)
  }

  #sorted(): User[] {
    return [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  readonly role = (name: string): UserRules | undefined => this.#byName.get(roleKey(name))?.rules

  named(name: string): User | undefined {
    return isRole({name}) ? undefined : this.#byName.get(name)
  }

  allowRescue(password: string): void {
    this.root.rules.passwords = new Set([passwordHash(password)])
  }

  /** Returns null if the user does not exist, is off, or has no such password. All three cases take the same time. */
  authenticate(name: string, password: Buffer): User | null {
    const user = name === RESCUE_USER ? this.root : (this.named(name) ?? this.nobody)
    return user.accepts(password) ? user : null
  }

  /**
   * Puts these users into effect. `clusterId` names the cluster that agreed on them, or is null if they are only the
   * node's own record.
   */
  follow(stored: readonly StoredUser[], clusterId: string | null): void {
    const isNews = clusterId !== this.#clusterId
    if (stored === this.#followed && !isNews) return
    this.#followed = stored
    this.#clusterId = clusterId
    this.#define(isNews)
  }

  /** Sets an amendment, which is applied to every list that `follow` gets. Null removes it. */
  amend(amendment: Amendment | null): void {
    this.#amendment = amendment
    this.#define(false)
  }

  #define(isNews: boolean): void {
    const stored = this.#amendment?.(this.#followed) ?? this.#followed
    const difference = changesBetween(this.stored, stored)
    this.stored = stored
    const added: string[] = []
    const fallback = difference.removed.includes(DEFAULT_USER) ? [STORED_DEFAULT] : []
    const wanted = new Map([...fallback, ...difference.added].map((one) => [one.name, one]))
    const changes = new Map<User, UserChange>()
    for (const name of difference.removed) {
      const user = this.#byName.get(name)
      if (user === undefined || wanted.has(name)) continue
      this.#byName.delete(name)
      this.#definitions.delete(name)
      user.define(new UserRules())
      changes.set(user, 'deleted')
    }
    for (const [name, one] of wanted) {
      const before = this.#definitions.get(name)
      if (one === before) continue
      this.#definitions.set(name, one)
      // A snapshot of the catalog brings new objects for unchanged users too.
      if (before && JSON.stringify(one) === JSON.stringify(before)) continue
      const rules = UserRules.of(one, this.#nodePassword)
      const user = this.#byName.get(name)
      if (user) {
        changes.set(user, isNews && rules.login !== user.rules.login ? 'login' : 'rules')
        user.define(rules)
      } else {
        added.push(name)
        this.#byName.set(name, new User(name, rules, this.#table, this.role))
      }
    }
    const settled = [...added, ...[...changes.keys()].map(({name}) => name)]
    if (settled.some((name) => isRole({name}))) this.#redefineMembers(changes)
    if (changes.size > 0) this.#changed(changes)
    if (settled.length > 0) this.onSettled?.(settled)
  }

  #redefineMembers(changes: Map<User, UserChange>): void {
    for (const user of this.#byName.values()) {
      if (user.rules.roles.length === 0) continue
      user.define(user.rules)
      changes.getOrInsert(user, 'rules')
    }
  }
}
