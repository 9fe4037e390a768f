/** Makes the proxy's table of commands from the server's specs. `npm run docs` writes it, and a test compares. */
import {ALL_COMMANDS} from '../../src/core/commands/all.ts'
import {
  Command,
  IS_ADMIN,
  IS_BLOCKING,
  RUNS_SCRIPT,
  USES_DATABASE,
  mayWrite,
} from '../../src/core/execution/command/command.ts'
import {takesLane} from '../../src/core/routing/plain.ts'
import type {Kind} from '../../src/proxy/commands/kinds.ts'

export const KIND_TABLE_FILE = 'src/proxy/commands/kind-table.ts'
/** Prettier leaves lines of this length as they are. */
const LINE_CHARS_MAX = 120

/** What no flag of a spec tells. The first match counts. */
const BY_NAME: readonly (readonly [RegExp, Kind])[] = [
  [/^(move|migrate)$/, 'unrepeatable'],
  [/^s?publish$/, 'publish'],
  [/^(auth|hello|select|readonly|readwrite)$/, 'setting'],
  [/^client\|(setname|setinfo|tracking|caching|no-evict|no-touch|capa)$/, 'setting'],
  [/^[ps]?(un)?subscribe$/, 'subscribe'],
  [/^(quit|goodbye)$/, 'quit'],
  [/^(kvbatch(\|.*)?|p?sync|replconf|datalog|dumpbucket|kvbackup|kvfollow|client\|maint_notifications)$/, 'refused'],
  [/^(ping|echo|asking|info|kvlayout|time|role|lolwut|lastsave|command|(command|pubsub)\|.*|.*\|help)$/, 'harmless'],
  [/^client\|(id|info|list|getname|trackinginfo|getredir|reply)$/, 'harmless'],
  [/^(script\|(exists|load|show)|function\|(dump|list|stats)|config\|get|module\|list)$/, 'harmless'],
  [/^((slowlog|commandlog)\|(get|len)|latency\|(?!reset).*|memory\|(stats|doctor|malloc-stats))$/, 'harmless'],
  [/^(acl\|(getuser|list|users|whoami|cat|genpass|dryrun)|cluster\|(slots|shards|nodes|info|myid))$/, 'harmless'],
]
/** Each is a kind of its own. */
const OWN_KINDS: readonly Kind[] = ['multi', 'exec', 'discard', 'watch', 'unwatch', 'reset', 'monitor']

export function kindTableFile(): string {
  const rows: {readonly fields: string; names: string}[] = []
  const lineOf = (names: string, fields: string): string => `  {names: '${names}', ${fields}},`
  const commands = ALL_COMMANDS.flatMap((spec) => new Command(spec).family)
  for (const command of commands.toSorted((a, b) => (a.fullName < b.fullName ? -1 : 1))) {
    const {fullName, bits} = command
    const lane = takesLane(command) ? ', takesLane: true' : ''
    const fields = `kind: '${kindOf(command)}'${lane}${(bits & RUNS_SCRIPT) === 0 ? '' : ', isScript: true'}`
    const row = rows.findLast((one) => one.fields === fields)
    if (row && lineOf(`${row.names} ${fullName}`, fields).length <= LINE_CHARS_MAX) row.names += ` ${fullName}`
    else rows.push({fields, names: fullName})
  }
  const lines = rows
    .toSorted((a, b) => a.fields.localeCompare(b.fields, 'en'))
    .map((row) => lineOf(row.names, row.fields))
  return `/** Generated from the server's specs by \`npm run docs\`; do not edit. kinds.ts explains the kinds. */
export const KIND_TABLE = [
${lines.join('\n')}
] as const
`
}

function kindOf(command: Command): Kind {
  const {fullName, bits} = command
  const named = OWN_KINDS.find((kind) => kind === fullName) ?? BY_NAME.find(([names]) => names.test(fullName))?.[1]
  if (named !== undefined) return named
  if ((bits & (USES_DATABASE | IS_ADMIN)) !== USES_DATABASE) return 'unrepeatable'
  if ((bits & IS_BLOCKING) !== 0) return mayWrite(command) ? 'blockingWrite' : 'blockingRead'
  return mayWrite(command) ? 'write' : 'read'
}
