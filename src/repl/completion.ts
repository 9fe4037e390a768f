/**
 * Tab completion: commands and subcommands, flags and their values, nodes, tokens (`NX`), and existing keys and fields.
 * The sources of the words are passed in, so that it can be tested without a terminal or a cluster.
 */
import {isNamed} from './hints.ts'
import {nextArgument, openTokens} from './syntax.ts'
import {piecesOf, type Piece} from '../cli/input/command-line.ts'
import {quoteWord} from '../resp/quote.ts'
import {BLOOM_TYPE_NAME, JSON_TYPE_NAME, SUGGESTIONS_TYPE_NAME} from '../base/modules.ts'
import type {AdminCommand, Catalogue, Found} from './catalogue.ts'
import type {CommandDocs} from './command-docs.ts'

export interface Names {
  readonly names: readonly Buffer[]
  /** True if no other name matches. */
  readonly isAll: boolean
}

export interface Sources {
  /** Addresses and ids of the nodes. */
  nodes(): readonly string[]
  /** Some keys that begin with these bytes. `type` limits them to one type, as SCAN names it. */
  keys(prefix: Buffer, type?: string): Promise<Names>
  /**
   * Some fields of a hash, or members of a set or sorted set, that begin with these bytes. `group`: the command's
   * group.
   */
  fields(key: Buffer, prefix: Buffer, group: string): Promise<Names>
}

/**
 * Appended to an incomplete list of names. It shares no prefix with them, so the line is not completed to a prefix that
 * only the listed names have in common.
 */
const MORE = '…'
/** The type of the keys of each group of commands. */
const TYPES: Readonly<Record<string, string>> = {
  string: 'string',
  hash: 'hash',
  list: 'list',
  set: 'set',
  'sorted-set': 'zset',
  stream: 'stream',
  json: JSON_TYPE_NAME,
  bloom: BLOOM_TYPE_NAME,
  suggestion: SUGGESTIONS_TYPE_NAME,
}

/** The candidates for the last word, and that word as it was typed. */
export type Completion = [candidates: string[], typed: string]

const NODE_FLAGS: ReadonlySet<string> = new Set(['to', 'node', 'from', 'join'])
const NODE_ARGUMENTS: ReadonlySet<string> = new Set(['node', 'address'])

export async function complete(line: string, catalogue: Catalogue, sources: Sources): Promise<Completion> {
  const pieces = piecesOf(line)
  if (!pieces) return [[], '']
  const last = pieces.at(-1)
  const isInWord =
    last !== undefined && (last.to === line.length || last.isOpen) && !(/[ \t]$/.test(line) && !last.isOpen)
  const before = isInWord ? pieces.slice(0, -1) : pieces
  const current = isInWord ? last.word.bytes : Buffer.alloc(0)
  const typed = isInWord ? line.slice(last.from) : ''
  const offered = await offer(before, current, catalogue, sources)
  return [[...new Set(offered)], typed]
}

async function offer(
  before: readonly Piece[],
  current: Buffer,
  catalogue: Catalogue,
  sources: Sources,
): Promise<string[]> {
  const words = before.map(({word}) => word.text)
  const text = current.toString()
  if (words.length === 0) return inCaseOf(text, catalogue.namesAfter([]))
  const found = catalogue.find(words)
  const names = words.length === 1 ? inCaseOf(text, catalogue.namesAfter(words)) : []
  if (!found) return names
  const more = await offerFor(found, before, current, catalogue, sources)
  return found.length < words.length ? more : [...names, ...more]
}

async function offerFor(
  found: Found,
  before: readonly Piece[],
  current: Buffer,
  catalogue: Catalogue,
  sources: Sources,
): Promise<string[]> {
  const rest = before.slice(found.length)
  if (found.kind === 'admin')
    return offerAdmin(
      found.command,
      rest.map(({word}) => word.text),
      current.toString(),
      sources,
    )
  if (found.kind === 'data') return offerData(found.docs, found.length, before, current, sources)
  if (found.word.name === 'help') return offer(rest, current, catalogue, {...sources, keys: none, fields: none})
  if (found.word.name === 'exact') return offer(rest, current, catalogue, sources)
  const isNode = found.word.name === 'use' || found.word.name === 'on'
  if (isNode && rest.length === 0)
    return starting(current.toString(), [...sources.nodes(), ...(found.word.name === 'on' ? ['all'] : [])])
  const hasCommand = (found.word.name === 'watch' || found.word.name === 'on') && rest.length >= 1
  return hasCommand ? offer(rest.slice(1), current, catalogue, sources) : []
}

async function none(): Promise<Names> {
  return {names: [], isAll: true}
}

function quotedNames({names, isAll}: Names): string[] {
  return [...names.map(quoteWord), ...(isAll || names.length === 0 ? [] : [MORE])]
}

function offerAdmin(command: AdminCommand, rest: readonly string[], text: string, sources: Sources): string[] {
  const lastFlag = command.flags.find((flag) => flag.hasValue && isNamed(flag, rest.at(-1) ?? ''))
  if (lastFlag) {
    if (lastFlag.options.length > 0) return starting(text, lastFlag.options)
    return NODE_FLAGS.has(lastFlag.name) ? starting(text, sources.nodes()) : []
  }
  if (text.startsWith('-')) {
    const open = command.flags.filter((flag) => !rest.some((word) => isNamed(flag, word)))
    return starting(
      text,
      open.map(({name}) => `--${name}`),
    )
  }
  return command.args.some(({name}) => NODE_ARGUMENTS.has(name)) ? starting(text, sources.nodes()) : []
}

async function offerData(
  docs: CommandDocs,
  length: number,
  before: readonly Piece[],
  current: Buffer,
  sources: Sources,
): Promise<string[]> {
  const typed = before.slice(length).map(({word}) => word.text)
  const tokens = inCaseOf(current.toString(), openTokens(docs.args, typed))
  const next = nextArgument(docs.args, typed)
  if (next?.type === 'key') return [...quotedNames(await sources.keys(current, TYPES[docs.group])), ...tokens]
  const key = before[docs.firstKey]
  if ((next?.name !== 'field' && next?.name !== 'member') || !key || docs.firstKey === 0) return tokens
  return [...quotedNames(await sources.fields(key.word.bytes, current, docs.group)), ...tokens]
}

function starting(text: string, words: readonly string[]): string[] {
  return words.filter((word) => word.startsWith(text))
}

/** Matches words regardless of case. If the user began in capitals, the completions are in capitals too. */
function inCaseOf(text: string, words: readonly string[]): string[] {
  const isUpper = text !== '' && text === text.toUpperCase() && text !== text.toLowerCase()
  return words
    .filter((word) => word.toLowerCase().startsWith(text.toLowerCase()))
    .map((word) => (isUpper ? word.toUpperCase() : text === '' ? word : word.toLowerCase()))
}
