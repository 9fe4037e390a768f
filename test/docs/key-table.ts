/**
 * Makes the client library's table of key positions from the server's specs. `npm run docs` writes it, and a test
 * compares.
 */
import {ALL_COMMANDS} from '../../src/core/commands/all.ts'
import {keyPlaces, type KeyPlaces} from '../../src/client/commands/key-positions.ts'
import type {CommandSpec, KeySpec} from '../../src/core/execution/command/command.ts'

export const KEY_TABLE_FILE = 'src/client/commands/key-table.ts'
/** Prettier leaves lines of this length as they are. */
const LINE_CHARS_MAX = 120

export function keyTableFile(): string {
  const rows: {readonly fields: string; names: string}[] = []
  const lineOf = (names: string, fields: string): string => `  {names: '${names}', ${fields}},`
  for (const spec of ALL_COMMANDS.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const fields = fieldsOf(spec)
    if (fields === '') continue
    const row = rows.findLast((one) => one.fields === fields)
    if (row && lineOf(`${row.names} ${spec.name}`, fields).length <= LINE_CHARS_MAX) row.names += ` ${spec.name}`
    else rows.push({fields, names: spec.name})
  }
  return `/**
 * Generated from the server's specs by \`npm run docs\`; do not edit. Each row says how its commands differ from a write
 * whose only key is its first argument. key-positions.ts explains the fields.
 */
export const KEY_TABLE = [
${rows.map(({names, fields}) => lineOf(names, fields)).join('\n')}
]

/** The commands that have no keys. */
export const WITHOUT_KEYS = [
${keylessLines().join('\n')}
]
`
}

function keylessLines(): string[] {
  const lineOf = (names: string): string => `  '${names}',`
  const keyless = ALL_COMMANDS.filter((spec) => keyedOf(spec).length === 0).map(({name}) => name)
  const rows: string[] = []
  for (const name of keyless.sort()) {
    const longer = `${rows.at(-1)} ${name}`
    if (rows.length > 0 && lineOf(longer).length <= LINE_CHARS_MAX) rows[rows.length - 1] = longer
    else rows.push(name)
  }
  return rows.map(lineOf)
}

/** The command and its subcommands, as far as they have keys. */
function keyedOf(command: CommandSpec): CommandSpec[] {
  return [command, ...(command.subcommands ?? [])].filter(({keys}) => keys !== undefined)
}

/** Empty for a command without keys, and for one that needs no row. */
function fieldsOf(command: CommandSpec): string {
  const keyed = keyedOf(command)
  if (keyed.length === 0) return ''
  const [where, ...others] = keyed.map(({keys}) => whereOf(keys!))
  if (others.some((other) => JSON.stringify(other) !== JSON.stringify(where)))
    throw new Error(`The subcommands of ${command.name} have their keys in different places.`)
  const isRead = keyed.every(({flags}) => flags.includes('readonly'))
  const places = {...where, isRead, secondsAt: secondsAt(command)}
  // A name without a row has the library's defaults.
  const usual: Readonly<Record<string, unknown>> = {...keyPlaces('')}
  return Object.entries(places)
    .flatMap(([name, value]) => (value === usual[name] ? [] : `${name}: ${value}`))
    .join(', ')
}

function whereOf({first, last, step, countAt = 0, after}: KeySpec): Partial<KeyPlaces> {
  if (after === 'STREAMS') return {first: 0, last: 0, hasStreams: true}
  // A spec's `first` is the first of the counted keys, unless another key comes before the count.
  return countAt > 0 && first > countAt ? {first: 0, last: 0, step, countAt} : {first, last, step, countAt}
}

/** The arguments before a timeout are single words, unless it is the last. XREAD has an option for it instead. */
function secondsAt({flags, args = []}: CommandSpec): number {
  const index = flags.includes('blocking') ? args.findIndex((arg) => arg.name === 'timeout') : -1
  return index > 0 && index === args.length - 1 ? -1 : index + 1
}
