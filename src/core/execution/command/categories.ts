/** Redis' ACL categories of commands. Most follow from a command's group and flags. */
import type {Command, CommandGroup} from './command.ts'

/** In the order of ACL CAT and COMMAND. */
export const CATEGORIES = [
  ...['keyspace', 'read', 'write', 'set', 'sortedset', 'list', 'hash', 'string', 'bitmap', 'hyperloglog', 'geo'],
  ...['stream', 'pubsub', 'admin', 'fast', 'slow', 'blocking', 'dangerous', 'connection', 'transaction', 'scripting'],
  ...['json', 'bloom', 'search'],
]

/** The groups whose category has another name. Any other group has the category of the same name, or none. */
const OF_GROUP: Partial<Record<CommandGroup, string>> = {
  'sorted-set': 'sortedset',
  generic: 'keyspace',
  suggestion: 'search',
  transactions: 'transaction',
}

/** Commands whose categories replace that of their group. An entry also covers the command's subcommands. */
const OWN: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    connection: 'asking readonly readwrite wait waitaof command',
    keyspace: 'dbsize clusterscan',
    'keyspace dangerous': 'flushall flushdb swapdb keys restore restore-asking migrate',
    'set sortedset list dangerous': 'sort sort_ro',
    dangerous: 'info bless|set bless|clear',
    'search write': 'ft.create ft.alter ft.aliasadd ft.aliasupdate ft.aliasdel ft.synupdate',
    'search write dangerous': 'ft.dropindex ft.drop',
    'admin dangerous': 'debug lastsave role',
  }).flatMap(([categories, names]) => names.split(' ').map((name) => [name, categories.split(' ')] as const)),
)

export function categoriesOf({spec, fullName}: Command): readonly string[] {
  const {flags, group, subcommands} = spec
  // A container command gets no group category, because that category would then include all its subcommands.
  const ofGroup = subcommands || fullName === 'pubsub|help' ? [] : [OF_GROUP[group] ?? group]
  const all = [
    ...(OWN.get(fullName) ?? OWN.get(fullName.replace(/\|.*/, '')) ?? ofGroup),
    flags.includes('fast') ? 'fast' : 'slow',
    ...(flags.includes('write') ? ['write'] : []),
    ...(flags.includes('readonly') && group !== 'scripting' ? ['read'] : []),
    ...(flags.includes('admin') ? ['admin', 'dangerous'] : []),
    ...(flags.includes('blocking') && fullName !== 'wait' ? ['blocking'] : []),
  ]
  return CATEGORIES.filter((category) => all.includes(category))
}
