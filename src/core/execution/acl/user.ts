/**
 * A user as sessions see it. It stays the same object while the user exists, so a change of its rules applies to all
 * its sessions at once.
 */
import {passwordHash} from '../../../base/native/password-hash.ts'
import {ALLOWED, Selector} from './selector.ts'
import type {Command} from '../command/command.ts'
import type {CommandTable} from '../command/command-table.ts'
import type {UserRules} from './user-rules.ts'
import type {Request} from '../../../resp/request.ts'

type RoleOf = (name: string) => UserRules | undefined

export class User {
  readonly name: string
  rules!: UserRules
  /** True if the user has all permissions, so that its requests need no check. */
  mayDoAll = false
  readonly #table: CommandTable
  readonly #roleOf: RoleOf
  #selectors: readonly Selector[] | null = null

  constructor(name: string, rules: UserRules, table: CommandTable, roleOf: RoleOf = () => undefined) {
    this.#roleOf = roleOf
    this.name = name
    this.#table = table
    this.define(rules)
  }

  define(rules: UserRules): void {
    const {commands, keys, channels, databases} = rules.selectors[0]!
    this.rules = rules
    this.#selectors = null
    this.mayDoAll = commands.join() === '+@all' && keys === null && channels === null && databases === null
  }

  /** Compiled on first use, because a node may have thousands of users of which few connect. */
  get selectors(): readonly Selector[] {
    return (this.#selectors ??= [this.rules, ...this.rules.roles.flatMap((name) => this.#roleOf(name) ?? [])]
      .flatMap(({selectors}) => selectors)
      .map((rules) => new Selector(rules, this.#table)))
  }

  /** Compares hashes, so that the timing reveals nothing about the password. */
  accepts(password: Buffer): boolean {
    const {isOn, passwords} = this.rules
    const hash = passwordHash(password)
    return isOn && (passwords?.has(hash) ?? true)
  }

  /** Returns ALLOWED if any selector allows the request, or else the greatest denial (the verdicts of selector.ts). */
  check(command: Command, request: Request, database: number, databaseCount: number): number {
    const {selectors} = this
    let worst = ALLOWED
    for (let i = 0; i < selectors.length; i++) {
      const verdict = selectors[i]!.check(command, request, database, databaseCount)
      if (verdict === ALLOWED) return ALLOWED
      if (verdict > worst) worst = verdict
    }
    return worst
  }
}
