/**
 * Finds the lines that would use this machine's files or programs. A script may come from an export or from somebody
 * else, so it runs such lines only with --allow-shell. Pure.
 */
import {isNamed, positionals} from './hints.ts'
import type {Destination} from '../cli/input/command-line.ts'
import type {AdminCommand} from './catalogue.ts'

/** The commands of kv that only talk to servers. A new command counts as local until it is listed here. */
const REMOTE =
  /^(bench|events|exec|keys|top|(buckets|config|database|migrate|user) .*|cluster (?!demo$).*|node (?!start$).*)$/
/** How `--help` calls the value of a flag that names a file. */
const FILE_VALUES: ReadonlySet<string> = new Set(['file', 'dir', 'path'])

/** A sentence that says what the redirection would do, or undefined if there is none. */
export function whyRedirectionIsLocal(to: Destination): string | undefined {
  if (to.kind === 'screen') return undefined
  const [mark, what] = to.kind === 'file' ? [to.isAppended ? '>>' : '>', 'write a file'] : ['|', 'start a shell']
  return `The ${mark} in this line would ${what}. If it is a value, write "${mark}".`
}

/** The same for a command of kv. `rest`: the words after its name. */
export function whyCommandIsLocal(command: AdminCommand, rest: readonly string[]): string | undefined {
  const {name, flags, args} = command
  if (!REMOTE.test(name)) return `kv ${name} uses files or processes of this machine.`
  const typed = rest.map((word) => word.split('=')[0]!)
  const flag = flags.find((one) => FILE_VALUES.has(one.valueName) && typed.some((word) => isNamed(one, word)))
  if (flag) return `--${flag.name} would read a file.`
  const hasFile = args.some((arg) => arg.name === 'file') && positionals(command, rest).length > 0
  return hasFile ? `kv ${name} would read a file.` : undefined
}
