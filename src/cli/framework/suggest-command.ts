/**
 * Suggests a command for one that does not exist. It handles typos, two swapped words, a missing topic, and other
 * programs' names for the same thing.
 */
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {nearest} from '../../base/suggest.ts'

/** Commands of other programs, and their equivalents in kv. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  'cluster create': 'node start',
  'cluster info': 'cluster status',
  'cluster nodes': 'node list',
  'context current': 'context list',
  'context show': 'context list',
  'log show': 'log tail',
  'node status': 'node info',
}
const SYNONYMS: Readonly<Record<string, string>> = {
  ls: 'list',
  rm: 'remove',
  delete: 'remove',
  kill: 'stop',
  run: 'start',
}

/**
 * Returns the suggested command lines, without `kv`, or none if nothing is close. The names in `commands` and `topics`
 * have spaces between their words.
 */
export function meantCommands(
  words: readonly string[],
  commands: readonly string[],
  topics: readonly string[],
): string[] {
  const [first = '', second = '', ...rest] = words
  const known = (line: string): boolean => commands.includes(line)
  const lineOf = (command: string, args: readonly string[]): string => [command, ...args.map(shellQuote)].join(' ')
  const action = (word: string): string => SYNONYMS[word.toLowerCase()] ?? word.toLowerCase()

  const elsewhere = ELSEWHERE[`${first} ${second}`.toLowerCase()]
  if (elsewhere !== undefined && known(elsewhere)) return [elsewhere]
  if (known(`${second.toLowerCase()} ${action(first)}`))
    return [lineOf(`${second.toLowerCase()} ${action(first)}`, rest)]
  if (topics.includes(first.toLowerCase())) {
    const topic = `${first.toLowerCase()} `
    const actions = commands.filter((name) => name.startsWith(topic)).map((name) => name.slice(topic.length))
    const near = actions.includes(action(second)) ? action(second) : nearest(second, actions)
    return near === undefined ? [] : [lineOf(topic + near, rest)]
  }
  // List `node` commands first, because they are the most likely to be meant.
  const withoutTopic = commands
    .filter((name) => name.endsWith(` ${action(first)}`))
    .sort((a, b) => Number(b.startsWith('node ')) - Number(a.startsWith('node ')))
  if (withoutTopic.length > 0) return withoutTopic.map((name) => lineOf(name, words.slice(1)))
  const near = nearest(words.join(' '), [...commands, ...topics])
  return near === undefined ? [] : [near]
}
