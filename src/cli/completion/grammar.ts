/**
 * The words that may follow `kv`, from oclif's manifest: the one source of all three completion files. Pure:
 * manifest in, words out.
 */

export const SHELLS = ['bash', 'zsh', 'fish'] as const
export type Shell = (typeof SHELLS)[number]

interface ManifestFlag {
  readonly name: string
  readonly char?: string | undefined
  readonly description?: string | undefined
  readonly type: 'boolean' | 'option'
  readonly allowNo?: boolean | undefined
  readonly helpValue?: string | readonly string[] | undefined
  readonly options?: readonly string[] | undefined
  readonly hidden?: boolean | undefined
}

interface ManifestArg {
  readonly options?: readonly string[] | undefined
}

/** The part of oclif's manifest that is used here. */
export interface Manifest {
  readonly commands: Readonly<
    Record<
      string,
      {
        readonly summary?: string | undefined
        readonly hidden?: boolean | undefined
        readonly args: Readonly<Record<string, ManifestArg>>
        readonly flags: Readonly<Record<string, ManifestFlag>>
      }
    >
  >
}

/** The kinds of names that the shell requests from kv at completion time (names.ts). */
export type NameKind = 'nodes' | 'contexts'

/** A word that may come next, with its description. */
export interface Word {
  readonly word: string
  readonly text: string
}

export interface FlagGrammar extends Word {
  /** With dashes: the long form first. */
  readonly forms: readonly string[]
  /** The values that the flag accepts. Null if it takes no value, and empty if it takes any. */
  readonly values: readonly string[] | null
  readonly isPath: boolean
  readonly names?: NameKind
}

export interface CommandGrammar {
  /** `buckets list`. */
  readonly name: string
  readonly text: string
  readonly flags: readonly FlagGrammar[]
  /** The values that the first argument accepts. Empty if it takes any. */
  readonly argValues: readonly string[]
  readonly hasArgs: boolean
  /** The kind of run-time names that the first argument accepts. */
  readonly argNames?: NameKind
}

export interface Grammar {
  /** The words that may come first. */
  readonly first: readonly Word[]
  /** The second words of each topic. */
  readonly topics: ReadonlyMap<string, readonly Word[]>
  readonly commands: readonly CommandGrammar[]
}

/** Values that are names of files or folders. */
const PATH_VALUES: ReadonlySet<string> = new Set(['file', 'dir', 'path', 'command'])
/** Values that name a node, as flags and arguments call them. */
const NODE_VALUES = /^(node|address|host:port(,\.\.\.)?)$/
/** Commands whose argument is an existing context. */
const OF_CONTEXTS: ReadonlySet<string> = new Set(['context:use', 'context:remove'])
const HELP: FlagGrammar = {word: '--help', forms: ['--help', '-h'], text: 'Show help.', values: null, isPath: false}

/** `topicTexts`: what each topic is, from package.json. */
export function grammarOf(manifest: Manifest, topicTexts: Readonly<Record<string, string>>): Grammar {
  const shown = Object.entries(manifest.commands).filter(([, {hidden}]) => hidden !== true)
  const commands = shown
    .map(([id, command]): CommandGrammar => {
      const args = Object.values(command.args)
      const [argName = ''] = Object.keys(command.args)
      const argNames = OF_CONTEXTS.has(id) ? 'contexts' : NODE_VALUES.test(argName) ? 'nodes' : undefined
      return {
        name: id.replaceAll(':', ' '),
        text: oneLine(command.summary),
        flags: [...Object.values(command.flags).flatMap(flagGrammar), HELP],
        argValues: args[0]?.options ?? [],
        hasArgs: args.length > 0,
        ...(argNames && {argNames}),
      }
    })
    .sort(byName)
  const topics = new Map<string, Word[]>()
  const first: Word[] = []
  for (const {name, text} of commands) {
    const [topic, word] = name.split(' ') as [string, string | undefined]
    if (word === undefined) first.push({word: topic, text})
    else if (topics.has(topic)) topics.get(topic)!.push({word, text})
    else {
      topics.set(topic, [{word, text}])
      first.push({word: topic, text: oneLine(topicTexts[topic])})
    }
  }
  first.sort((a, b) => (a.word < b.word ? -1 : 1))
  first.push({word: 'help', text: 'Show help for a command'}, {word: '--help', text: 'Show help'})
  first.push({word: '--version', text: 'Show the version'})
  return {first, topics, commands}
}

function flagGrammar(flag: ManifestFlag): FlagGrammar[] {
  if (flag.hidden === true) return []
  const word = `--${flag.name}`
  const forms = [word, ...(flag.char === undefined ? [] : [`-${flag.char}`])]
  const values = flag.type === 'option' ? (flag.options ?? []) : null
  const value = typeof flag.helpValue === 'string' ? flag.helpValue : ''
  const names = flag.name === 'context' ? 'contexts' : NODE_VALUES.test(value) ? 'nodes' : undefined
  const text = oneLine(flag.description)
  const own: FlagGrammar = {word, forms, text, values, isPath: PATH_VALUES.has(value), ...(names && {names})}
  const no = `--no-${flag.name}`
  return flag.allowNo === true ? [own, {...own, word: no, forms: [no]}] : [own]
}

/** The first sentence, without its full stop. */
function oneLine(text = ''): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replace(/(\.\s.*|\.)$/, '')
    .trim()
}

function byName(a: CommandGrammar, b: CommandGrammar): number {
  return a.name < b.name ? -1 : 1
}
