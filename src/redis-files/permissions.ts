/** Compares the users of a Redis server with kv's, by the rules and the command table of the engine. */
import {allowsCommand} from '../core/execution/acl/selector.ts'
import {UserRules} from '../core/execution/acl/user-rules.ts'
import {ALL_COMMANDS} from '../core/commands/all.ts'
import {CommandTable} from '../core/execution/command/command-table.ts'
import {MODULES} from '../base/modules.ts'
import type {SelectorRules} from '../core/execution/acl/selector-rules.ts'
import type {StoredUser} from '../record/catalog.ts'

export type Rules = UserRules

let made: CommandTable | undefined
const table = (): CommandTable => (made ??= new CommandTable(ALL_COMMANDS))

/** Replication commands. They give no more access than reading all keys does. */
const OF_REPLICAS = /^(p?sync|replconf)$/

/** Redis 6.0 has no rules for channels, and allows all. */
export function rulesOf({name, rules}: StoredUser): UserRules {
  const hasChannels = rules.some((rule) => rule === 'resetchannels' || rule.startsWith('&'))
  return UserRules.of({name, rules: hasChannels ? rules : ['&*', ...rules]}, '')
}

/**
 * True if `own` allows nothing that `old` does not, except for the `ignored` commands. Patterns are compared as text,
 * so the result errs towards false.
 */
export function isWithin(own: UserRules, old: UserRules, ignored = OF_REPLICAS): boolean {
  if (own.roles.some((role) => !old.roles.includes(role))) return false
  return own.selectors.every((selector) => old.selectors.some((wider) => isSelectorWithin(selector, wider, ignored)))
}

function isSelectorWithin(own: SelectorRules, old: SelectorRules, ignored: RegExp): boolean {
  const within = <T>(mine: Iterable<T> | null, theirs: unknown, has: (one: T) => boolean): boolean =>
    theirs === null || (mine !== null && [...mine].every(has))
  return (
    within(own.keys, old.keys, ([pattern, access]) => (access & ~(old.keys!.get(pattern) ?? 0)) === 0) &&
    within(own.channels, old.channels, (pattern) => old.channels!.has(pattern)) &&
    within(own.databases, old.databases, (index) => old.databases!.includes(index)) &&
    (own.commands.join() === old.commands.join() ||
      table().all.every(
        (command) =>
          ignored.test(command.fullName) ||
          !allowsCommand(own, command, table()) ||
          allowsCommand(old, command, table()),
      ))
  )
}

/** True if the user may run this command, or one of its subcommands. */
export function mayRun({selectors}: UserRules, name: string): boolean {
  const {family} = table().byName.get(name)!
  return selectors.some((one) => family.some((command) => allowsCommand(one, command, table())))
}

/**
 * The commands of kv that every Redis and Valkey of this major version has. kv's own, and those that only one of the
 * two has, are younger than 7.0.
 */
export function commandsOf(major: number): string[] {
  // The `since` of a module's command is a version of that module.
  const ofServer = ALL_COMMANDS.filter(
    ({group}) => group !== 'suggestion' && !MODULES.some((module) => module.group === group),
  )
  return ofServer.filter(({since}) => Number.parseFloat(since) <= Math.min(major, 7)).map(({name}) => name)
}
