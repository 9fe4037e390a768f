/**
 * Adjusts a command line before oclif parses it.
 *
 * The arguments of `kv exec` belong to the data command, even those that look like flags: `kv exec SET k --help` must
 * store `--help`. oclif looks for `--help` anywhere and reorders repeated arguments, unless they follow `--`. So a `--`
 * is inserted.
 */

/** `kv help node start` is `kv node start --help`. */
export function helpAsFlag(argv: readonly string[]): readonly string[] {
  return argv[0] === 'help' ? [...argv.slice(1), '--help'] : argv
}

/**
 * `kv -n host:port node list` is `kv node list -n host:port`: flags that many commands have may come before the
 * command.
 */
export function flagsBehind(argv: readonly string[]): readonly string[] {
  let at = 0
  while (argv[at]?.startsWith('-') && argv[at] !== '--') at += EXEC_VALUE_FLAGS.includes(argv[at]!) ? 2 : 1
  if (at === 0 || at >= argv.length || argv[at] === '--') return argv
  const [flags, command] = [argv.slice(0, at), argv.slice(at)]
  // For `exec` the flags go right after its name, because the later words belong to the data command.
  const end = command[0] === 'exec' ? 1 : command.includes('--') ? command.indexOf('--') : command.length
  return [...command.slice(0, end), ...flags, ...command.slice(end)]
}

/**
 * Normalizes the case of values that come from a fixed list, as in `--log-level INFO`,
 * `--log-ack=Sync`, `completion ZSH`.
 */
export function choicesAsListed(
  argv: readonly string[],
  flags: Readonly<Record<string, unknown>>,
  args: Readonly<Record<string, unknown>> = {},
): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  const optionsOf = (one: unknown): readonly string[] =>
    (one as {options?: readonly string[]} | undefined)?.options ?? []
  const ofArguments = Object.values(args).flatMap(optionsOf)
  const listed = (name: string | undefined, value: string): string => {
    const options = name === undefined ? ofArguments : optionsOf(flags[name])
    return options.find((option) => option === value.trim().toLowerCase()) ?? value
  }
  return argv.map((word, i) => {
    if (i >= end) return word
    const [, name, value] = /^--([\w-]+)=(.*)$/s.exec(word) ?? []
    if (name !== undefined) return `--${name}=${listed(name, value!)}`
    return listed(/^--([\w-]+)$/.exec(argv[i - 1] ?? '')?.[1], word)
  })
}

/** Flags of `kv exec` that take a value in the next argument; a test compares them with the command's flags. */
export const EXEC_VALUE_FLAGS: readonly string[] = [
  '--node',
  '-n',
  '--context',
  '--user',
  '--password-file',
  '--ca',
  '--cert',
  '--cert-key',
  '--db',
  '--timeout',
  '--eval',
]

/** The other flags of `kv exec`. */
export const EXEC_SWITCHES: readonly string[] = [
  ...['--tls', '--stdin', '-x', '--raw', '--no-raw', '--exact', '--cluster-keys', '--this-node'],
  ...['--json', '--help', '-h'],
]

/** The flags of `kv exec` that choose where the command goes. */
export const EXEC_TARGET_FLAGS: readonly string[] = [
  '--node',
  '-n',
  '--context',
  '--db',
  '--cluster-keys',
  '--this-node',
]

/** The arguments of the data command that are also flags of `kv exec`. None if `--` was typed before that command. */
export function misplacedExecFlags(argv: readonly string[]): string[] {
  const shielded = shieldExecArguments(argv)
  if (shielded.length === argv.length) return []
  const isFlag = (word: string): boolean =>
    EXEC_SWITCHES.includes(word) || EXEC_VALUE_FLAGS.includes(word.startsWith('--') ? word.split('=')[0]! : word)
  return shielded.slice(shielded.indexOf('--') + 1).flatMap((word) => (isFlag(word) ? [word.split('=')[0]!] : []))
}

/**
 * For `user set`, inserts `--` before the name and the rules, so that `-@admin` and `-hset` are not parsed as flags.
 */
export function shieldRules(argv: readonly string[]): string[] {
  if (argv[0] !== 'user' || argv[1] !== 'set' || argv.includes('--')) return [...argv]
  const flags: string[] = []
  const words: string[] = []
  for (let at = 2; at < argv.length; at++) {
    const arg = argv[at]!
    if (!/^(--|-.$)/.test(arg)) words.push(arg)
    else if (!EXEC_VALUE_FLAGS.includes(arg) && !/^--[\w-]+-file$/.test(arg)) flags.push(arg)
    // The flag lacks its value. Add no `--`, or oclif would take that as the value.
    else if (++at === argv.length) return ['user', 'set', ...flags, arg]
    else flags.push(arg, argv[at]!)
  }
  return ['user', 'set', ...flags, '--', ...words]
}

/** The same arguments with `--` before the data command, if this is `exec` and none is there. */
export function shieldExecArguments(argv: readonly string[]): string[] {
  if (argv[0] !== 'exec') return [...argv]
  let at = 1
  while (at < argv.length) {
    const arg = argv[at]!
    if (arg === '--') return [...argv]
    if (!arg.startsWith('-') || arg === '-') break
    at += EXEC_VALUE_FLAGS.includes(arg) ? 2 : 1
  }
  if (at >= argv.length) return [...argv]
  return [...argv.slice(0, at), '--', ...argv.slice(at)]
}
