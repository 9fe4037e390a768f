/** `help`: all that can be typed, by group, or one command. Pure. */
import type {ChalkInstance} from 'chalk'
import {OWN_WORDS, type Catalogue} from './catalogue.ts'
import {syntaxOf} from './syntax.ts'
import type {CommandDocs} from './command-docs.ts'

const WIDTH = 76
const NAME_CHARS = 22
/** The width of the column with the name of a topic or a group of data commands. */
const LIST_CHARS = 14

/** Without a line end; undefined if there is no such command. */
export function helpText(catalogue: Catalogue, words: readonly string[], style: ChalkInstance): string | undefined {
  if (words.length === 0) return overview(catalogue, style)
  const found = catalogue.find(words)
  if (found?.kind === 'own')
    return `${style.bold(`${found.word.name} ${found.word.syntax}`.trim())}\n${found.word.summary}`
  if (found?.kind === 'data') return dataHelp(found.docs, catalogue, style)
  const name = words[0]!.toLowerCase()
  if (found || words.length > 1) return undefined
  const inTopic = catalogue.namesAfter([name]).map((sub) => catalogue.admin.get(`${name} ${sub}`))
  const inGroup = catalogue.offered.filter((docs) => docs.group === name && !docs.name.includes(' '))
  const list = (inTopic.length > 0 ? inTopic : inGroup).filter((one) => one !== undefined)
  if (list.length === 0) return undefined
  const nameChars = Math.max(...list.map((one) => one.name.length))
  return list.map((one) => line(one.name, one.summary, style, nameChars)).join('\n')
}

/** `GET key`. */
export function usageOf({name, args}: CommandDocs): string {
  return `${name.toUpperCase()} ${syntaxOf(args)}`.trim()
}

function dataHelp(docs: CommandDocs, catalogue: Catalogue, style: ChalkInstance): string {
  const {name, summary, group, since, complexity} = docs
  const subcommands = catalogue.namesAfter([name]).filter((sub) => catalogue.data.has(`${name} ${sub}`))
  const facts = [group && `group ${group}`, since && `since ${since}`, complexity].filter((fact) => fact !== '')
  return [
    style.bold(usageOf(docs)),
    ...(summary === '' ? [] : [summary]),
    ...(facts.length === 0 ? [] : [style.dim(facts.join(', '))]),
    ...subcommands.map((sub) => line(`${name} ${sub}`, catalogue.data.get(`${name} ${sub}`)!.summary, style)),
  ].join('\n')
}

/** One screen that lists every name. `help` with a command, topic or group gives the descriptions. */
function overview(catalogue: Catalogue, style: ChalkInstance): string {
  const own = OWN_WORDS.map(({name, syntax, summary}) => line(`${name} ${syntax}`.trim(), summary, style))
  const admin = [...catalogue.admin.keys()].sort().map((name) => name.split(' '))
  const alone = admin.flatMap(([name, sub]) => (sub === undefined ? [name!] : []))
  const topics = listed(admin.flatMap(([topic, sub]) => (sub === undefined ? [] : [[topic!, sub]])))
  const data = catalogue.offered.filter(({name}) => !name.includes(' '))
  const groups = listed(data.map(({name, group}) => [group || 'other', name]))
  return [
    style.bold('In here'),
    ...own,
    '',
    style.bold('The cluster'),
    ...topics.map(([topic, names]) => wrapped(topic, names, style)),
    wrapped('', alone, style),
    '',
    style.bold('Data'),
    ...groups.map(([group, names]) => wrapped(group, names.sort(), style)),
    '',
    'help COMMAND explains one: help set, help node, help hash. Tab completes.',
    '"| program" and "> file" take the output; jq gets JSON.',
  ].join('\n')
}

/** Second words by their first one, in the order in which those come. */
function listed(pairs: readonly (readonly string[])[]): [string, string[]][] {
  const lists = new Map<string, string[]>()
  for (const [first, second] of pairs) lists.set(first!, [...(lists.get(first!) ?? []), second!])
  return [...lists]
}

function line(name: string, summary: string, style: ChalkInstance, nameChars = NAME_CHARS): string {
  return wrapped(name, summary.split(' '), style, nameChars + 2)
}

/** A name, and beside it words in as many lines as they need. */
function wrapped(name: string, words: readonly string[], style: ChalkInstance, nameChars = LIST_CHARS): string {
  const lines: string[] = []
  let current = ''
  for (const word of words) {
    if (current.length + 1 + word.length > WIDTH - nameChars) {
      lines.push(current)
      current = ''
    }
    current += `${current === '' ? '' : ' '}${word}`
  }
  const texts = [...lines, current]
  return texts.map((text, i) => `  ${style.green((i === 0 ? name : '').padEnd(nameChars))}${text}`.trimEnd()).join('\n')
}
