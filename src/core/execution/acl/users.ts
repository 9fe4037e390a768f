/**
 * The users that are in effect on this node, which come from the cluster's catalog. Until the node is admitted it keeps
 * the users that it knew last, because replaying the Raft log passes through every past state. `default` is in the
 * catalog only if it has been changed.
 */
import {passwordHash} from '../../../base/password-hash.ts'
import {DEFAULT_USER, NODE_USER, RESCUE_USER} from '../../../base/user-names.ts'
import {DenialLog} from './denial-log.ts'
import {ExportPasswords} from './export-passwords.ts'
import {User} from './user.ts'
import {STORED_DEFAULT, UserRules} from './user-rules.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {CommandTable} from '../command/command-table.ts'

/** What has changed for the sessions of a user. `login`: they got in by rules that were not the cluster's. */
export type UserChange = 'rules' | 'login' | 'deleted'

/** What the users should be instead of these; the same array if they are right. */
export type Amendment = (users: readonly StoredUser[]) => readonly StoredUser[]

export class Users {
  /** As `follow` was given them last, with the amendment. */
  stored: readonly StoredUser[] = []
  readonly default: User
  /** For what nodes ask of each other, and for who is let in as RESCUE_USER. */
  readonly root: User
  /** Stands for one that this node does not know. */
  readonly nobody: User
  /** For NODE_USER with one of the export passwords. */
  readonly exporter: User
  readonly exportPasswords = new ExportPasswords()
  readonly denials = new DenialLog()
  /** acl-pubsub-default is `allchannels`: a new user or selector begins with all channels. */
  grantsChannels = false
  /** What another node gives as NODE_USER; null: only its certificate counts. */
  nodeProof: string | null = null
  /** Without a cluster secret a node's certificate counts too. */
  trustsCertificates = true
  /** Told the names of the users that were added, changed, deleted or saved: the users file has no news of them. */
  onSettled: ((names: readonly string[]) => void) | null = null
  readonly #table: CommandTable
  readonly #changed: (changes: ReadonlyMap<User, UserChange>) => void
  readonly #byName = new Map<string, User>()
  /** Of each user the stored form that defines it. */
  readonly #definitions = new Map([[DEFAULT_USER, STORED_DEFAULT]])
  #nodePassword = ''
  #clusterId: string | null = null
  #followed = this.stored
  #amendment: Amendment | null = null

  constructor(table: CommandTable, changed: (changes: ReadonlyMap<User, UserChange>) => void) {
    this.#table = table
    this.#changed = changed
    this.default = new User(DEFAULT_USER, UserRules.of(STORED_DEFAULT, ''), table)
    this.root = new User(RESCUE_USER, UserRules.of({name: RESCUE_USER, rules: STORED_DEFAULT.rules}, ''), table)
    this.root.rules.passwords = new Set()
    this.nobody = new User('(unknown)', new UserRules(), table)
    const rules = ['on', '%R~*', '+kvbackup', '+cluster|state']
    this.exporter = new User(NODE_USER, UserRules.of({name: NODE_USER, rules}, ''), table)
    this.#byName.set(DEFAULT_USER, this.default)
  }

  /** What the node was started with, or CONFIG SET requirepass gave it; empty: none. */
  get nodePassword(): string {
    return this.#nodePassword
  }

  set nodePassword(password: string) {
    this.#nodePassword = password
    this.default.define(UserRules.of(this.storedDefault ?? STORED_DEFAULT, password))
  }

  /** Undefined: nobody has changed it. */
  get storedDefault(): StoredUser | undefined {
    return this.stored.find(({name}) => name === DEFAULT_USER)
  }

  /** A new connection is `default` without a word. */
  get isOpen(): boolean {
    const {isOn, passwords} = this.default.rules
    return isOn && passwords === null
  }

  /** By name. */
  get all(): readonly User[] {
    return [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  named(name: string): User | undefined {
    return this.#byName.get(name)
  }

  allowRescue(password: string): void {
    this.root.rules.passwords = new Set([passwordHash(password)])
  }

  /** Null: there is no such user, it is off, or it has no such password; each takes as long. */
  authenticate(name: string, password: Buffer): User | null {
    const user = name === RESCUE_USER ? this.root : (this.#byName.get(name) ?? this.nobody)
    return user.accepts(password) ? user : null
  }

  /** `clusterId`: of the cluster that has agreed on them; null: they are what the node remembers. */
  follow(stored: readonly StoredUser[], clusterId: string | null): void {
    const isNews = clusterId !== this.#clusterId
    if (stored === this.#followed && !isNews) return
    this.#followed = stored
    this.#clusterId = clusterId
    this.#define(isNews)
  }

  /** It applies to whatever `follow` is given. Null ends that. */
  amend(amendment: Amendment | null): void {
    this.#amendment = amendment
    this.#define(false)
  }

  #define(isNews: boolean): void {
    const stored = (this.stored = this.#amendment?.(this.#followed) ?? this.#followed)
    const added: string[] = []
    const wanted = new Map([STORED_DEFAULT, ...stored].map((one) => [one.name, one]))
    const changes = new Map<User, UserChange>()
    for (const [name, user] of this.#byName) {
      if (wanted.has(name)) continue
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
        this.#byName.set(name, new User(name, rules, this.#table))
      }
    }
    if (changes.size > 0) this.#changed(changes)
    if (changes.size + added.length > 0) this.onSettled?.([...added, ...[...changes.keys()].map(({name}) => name)])
  }
}
