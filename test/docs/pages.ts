/**
 * The parts of the manual that are generated from the code: all of commands.md and errors.md, and tables in other
 * pages. `npm run docs` writes them, and a test checks that they are current.
 */
import {readFileSync} from 'node:fs'
import {ALL_COMMANDS} from '../../src/core/commands/all.ts'
import {ERROR_KINDS, EXIT} from '../../src/errors.ts'
import {ALLOWED} from '../compat/conversations/allowed.ts'
import {KNOWN_DIFFERENCES} from '../compat/differential/known-differences.ts'
import {REPO_ROOT} from '../support/kv.ts'

export const COMMANDS_PAGE = 'src/docs/commands.md'
export const ERRORS_PAGE = 'src/docs/errors.md'

interface Flag {
  readonly name: string
  readonly char?: string
  readonly description?: string
  readonly summary?: string
  readonly default?: string | number | boolean
  readonly type: 'boolean' | 'option'
  readonly allowNo?: boolean
  readonly helpValue?: string | readonly string[]
  readonly options?: readonly string[]
  readonly required?: boolean
  readonly multiple?: boolean
  readonly hidden?: boolean
  readonly helpGroup?: string
  readonly env?: string
}

interface ManifestCommand {
  readonly id: string
  readonly summary: string
  readonly description: string
  readonly args: Readonly<Record<string, {readonly description: string; readonly required?: boolean}>>
  readonly flags: Readonly<Record<string, Flag>>
  readonly examples: readonly (string | {readonly description: string; readonly command: string})[]
  readonly usage?: string
  readonly hidden?: boolean
}

const HEAD = `# Commands

Generated from the code by \`npm run docs\`; \`kv COMMAND --help\` shows the same. In every command:

- stdout is data, stderr is progress, warnings and errors. There is no colour or animation in a pipe, or under \`NO_COLOR\` or \`TERM=dumb\`. kv never prompts without a terminal.
- \`--json\` prints one document, or one object per line for a stream. Field names are stable. An error is \`{"error": {"code", "exitCode", "message", "hint"}}\` ([codes](errors.md)).
- \`--node host:port\` or \`KV_NODE\` names any node of the cluster; the default is [the \`kv start\` of the working directory](start.md#how-other-commands-find-it), or else 127.0.0.1:7379. Commands that manage a cluster accept a comma-separated list, and use
  the first node that answers.
- A *context* is a name for a cluster: \`kv context add prod --node 10.0.0.1:7379,10.0.0.2:7379\`, then \`kv context use prod\`, or \`--context prod\` for one command. Flags (\`--node\`, then
  \`--context\`) take precedence over variables (\`KV_NODE\`, then \`KV_CONTEXT\`).
- Passwords come from \`--password-file\` or \`KV_PASSWORD\`, never from a flag's value, which every user of the machine can read.
- Each flag of \`kv start\` and \`kv node start\` is also a variable and a directive of its [configuration file](configuration.md).
- Sizes are those of redis.conf (\`512mb\`, \`2gb\`), times are \`250ms\`, \`5s\`, \`1h30m\`, \`2d\`, numbers may be \`100k\`.
`

/** What each exit code means to a script. */
const EXIT_MEANINGS: Readonly<Record<keyof typeof EXIT, string>> = {
  ok: 'done',
  failed: 'failed, or `kv database check` saw a request that the spread database would refuse',
  usage: 'a flag or an argument is wrong',
  unhealthy:
    'the cluster or a migration has a problem, a log or backup is damaged or incomplete, or `kv chaos` was inconclusive',
  notFound: 'not found',
  cannotConnect: 'cannot connect',
  refused: 'refused; it needs `--yes`',
  partial: 'partly done, partly failed',
  violation: 'a consistency check was violated',
  respawn: 'a node has stopped for `kv cluster restart`, and its supervisor is to start it again',
  timeout: 'it took too long',
  unknownCommand: 'there is no such command',
  interrupted: 'Ctrl-C',
}

/** Every exit code and error code. */
export function errorsPage(): string {
  const exits = Object.entries(EXIT_MEANINGS).map(([name, text]) => `| ${EXIT[name as keyof typeof EXIT]} | ${text} |`)
  const codes = Object.entries(ERROR_KINDS).map(([code, {exitCode, when}]) => `| \`${code}\` | ${exitCode} | ${when} |`)
  return `# Exit codes and error codes

Generated from the code by \`npm run docs\`.

| exit code | meaning |
|---|---|
${exits.join('\n')}

With \`--json\`, an error has one of the following values as its \`code\`. Its message says what happened, why, and what to type next.

| code | exit code | when |
|---|---|---|
${codes.join('\n')}
`
}

/** All commands of `kv`, from the manifest of the build. */
export function commandsPage(): string {
  const {commands} = JSON.parse(readFileSync(`${REPO_ROOT}/.oclif.manifest.json`, 'utf8')) as {
    readonly commands: Readonly<Record<string, ManifestCommand>>
  }
  const shown = Object.values(commands).filter(({hidden}) => hidden !== true)
  const access = Object.values(commands['exec']!.flags).filter(isOfAccess)
  const common = [
    'Commands that talk to a node take these [flags of access](security.md):',
    '',
    ...tableOf(access.map(flagRow)),
  ].join('\n')
  shown.sort((a, b) => (a.id < b.id ? -1 : 1))
  return [
    HEAD,
    common,
    ['## Index', '', ...tableOf(shown.map(indexRow))].join('\n'),
    ...shown.map(commandSection),
  ].join('\n')
}

function indexRow({id, summary}: ManifestCommand): string[] {
  return [`[kv ${id.replaceAll(':', ' ')}](#kv-${id.replaceAll(':', '-')})`, summary]
}

function isOfAccess({helpGroup}: Flag): boolean {
  return helpGroup === 'ACCESS'
}

function flagRow(flag: Flag): string[] {
  return [flagText(flag), flagDescription(flag)]
}

function tableOf(rows: readonly (readonly string[])[]): string[] {
  return rows.length === 0
    ? []
    : ['| | |', '|---|---|', ...rows.map((cells) => `| ${cells.map(cell).join(' | ')} |`), '']
}

function commandSection(command: ManifestCommand): string {
  const {id, summary, description, args, flags, examples} = command
  const name = `kv ${id.replaceAll(':', ' ')}`
  const rows = [
    ...Object.entries(args).map(([arg, {description: text}]) => [`\`${arg.toUpperCase()}\``, text]),
    ...Object.values(flags)
      .filter(({hidden, name: flag}) => hidden !== true && flag !== 'json')
      .filter((flag) => !isOfAccess(flag))
      .map(flagRow),
    ...(Object.values(flags).some(isOfAccess) ? [['`--user`, `--ca` ...', 'The flags of access.']] : []),
  ]
  return [
    `## ${name}`,
    '',
    `${summary} ${unwrapped(description)}`,
    '',
    '```',
    usage(name, command),
    '```',
    '',
    ...tableOf(rows),
    '```',
    ...examples.flatMap(exampleLines),
    '```',
    '',
  ].join('\n')
}

function usage(name: string, {args, flags, usage: own}: ManifestCommand): string {
  if (own !== undefined) return `kv ${own}`
  const shownArgs = Object.entries(args).map(([arg, {required}]) =>
    required === true ? arg.toUpperCase() : `[${arg.toUpperCase()}]`,
  )
  const required = Object.values(flags)
    .filter((flag) => flag.required === true)
    .map((flag) => `--${flag.name} ${valueOf(flag)}`)
  return [name, ...shownArgs, ...required, '[flags]'].join(' ')
}

function exampleLines(example: ManifestCommand['examples'][number]): string[] {
  const lines = typeof example === 'string' ? [example] : [`# ${example.description}`, example.command]
  return lines.map((line) => line.replaceAll('<%= config.bin %>', 'kv'))
}

function flagText(flag: Flag): string {
  const short = flag.char === undefined ? '' : `-${flag.char}, `
  const long = flag.allowNo === true ? `--[no-]${flag.name}` : `--${flag.name}`
  return `\`${short}${long}${flag.type === 'option' ? ` ${valueOf(flag)}` : ''}\``
}

function valueOf({options, helpValue}: Flag): string {
  if (options && options.length > 0) return options.join('|')
  return typeof helpValue === 'string' ? helpValue : 'value'
}

function flagDescription(flag: Flag): string {
  const text = flag.description ?? flag.summary ?? ''
  const {default: initial} = flag
  const isShown = initial !== undefined && initial !== false && initial !== '' && flag.type === 'option'
  const variable = isOfAccess(flag) && flag.env !== undefined ? ` \`${flag.env}\` does the same.` : ''
  return (isShown ? `${text} Default ${String(initial)}.` : text) + variable
}

function unwrapped(text: string): string {
  return text.replaceAll('\n\n', '\n\n').trim()
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ')
}

/** Puts what is made from the code between its marks: `<!-- made: NAME -->` ... `<!-- end -->`. */
export function filled(page: string, made: Readonly<Record<string, string>>): string {
  return page.replace(/<!-- made: (\S+) -->[^]*?<!-- end -->/g, (whole, name: string) => {
    const text = made[name]
    return text === undefined ? whole : `<!-- made: ${name} -->\n\n${text}\n\n<!-- end -->`
  })
}

/** The generated tables of each page that is otherwise written by hand. */
export function tablesByPage(): [path: string, tables: Readonly<Record<string, string>>][] {
  return [
    ['src/docs/wire.md', {commands: dataCommandsTable(), differences: differencesTable()}],
    ['src/docs/differences.md', {allowed: allowedTable()}],
  ]
}

function allowedTable(): string {
  const rows = Object.values(ALLOWED).map(({where, text}) => `| ${where} | ${cell(text)} |`)
  return ['| where | difference |', '|---|---|', ...rows].join('\n')
}

function dataCommandsTable(): string {
  const groups = new Map<string, string[]>()
  for (const spec of ALL_COMMANDS) {
    const subcommands = (spec.subcommands ?? []).map(({name}) => name.toUpperCase())
    const text = `\`${spec.name.toUpperCase()}\`${subcommands.length > 0 ? ` (${subcommands.join(' ')})` : ''}`
    groups.set(spec.group, [...(groups.get(spec.group) ?? []), text])
  }
  const rows = [...groups].map(([group, names]) => `| ${group} | ${names.sort().join(', ')} |`)
  return ['| group | commands |', '|---|---|', ...rows.sort()].join('\n')
}

const ONLY_FROM_REDIS_7_0 = null

/**
 * What a user sees of each known difference, by `family: section` of its test. The manual leaves out those in which kv
 * answers as a later Redis or Valkey does.
 */
const DIFFERENCES_FOR_USERS: Readonly<Record<string, readonly [command: string, text: string] | null>> = {
  'command-info: Server and cluster': ONLY_FROM_REDIS_7_0,
  'server: COMMAND': ONLY_FROM_REDIS_7_0,
  'sets: OBJECT ENCODING of sets': ONLY_FROM_REDIS_7_0,
  'sort: Patterns': ONLY_FROM_REDIS_7_0,
  'connection: HELLO': ['`HELLO`', "The reply has one more field, `kv_version`, with kv's own version."],
  'lists: Many elements': [
    '`OBJECT ENCODING` of a list',
    'A list that shrinks is a `listpack` again as soon as it fits `list-max-listpack-size`. Redis 7.2 converts it at half that size.',
  ],
  'maps: OBJECT ENCODING of maps': [
    '`OBJECT ENCODING` of a hash',
    'A hash is a `listpack` up to 128 fields, not 512, because a lookup in it reads the fields one by one.',
  ],
  'strings-parts: OBJECT ENCODING of strings': [
    '`OBJECT ENCODING` of a string',
    'An integer is an `int` whichever command wrote it, even `INCRBYFLOAT`.',
  ],
}

function differencesTable(): string {
  const sections = new Set(KNOWN_DIFFERENCES.map(({family, section}) => `${family}: ${section}`))
  const rows = [...sections].flatMap((section) => {
    const row = DIFFERENCES_FOR_USERS[section]
    if (row === undefined) throw new Error(`DIFFERENCES_FOR_USERS has no entry for "${section}"`)
    return row === null ? [] : [`| ${row.map(cell).join(' | ')} |`]
  })
  return ['| command | difference |', '|---|---|', ...rows].join('\n')
}
