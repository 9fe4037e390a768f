/** oclif calls this for a command that does not exist. It reports that, and suggests the nearest command. */
import type {Hook} from '@oclif/core'
import {KvError} from '../../errors.ts'
import {flagFor} from './misplaced-arguments.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {meantCommands} from './suggest-command.ts'

/** Data commands that people type straight after `kv`; they want `kv exec`. */
const DATA_COMMANDS = new Set(
  [
    'append client command config dbsize decr decrby del echo exists expire flushall get getdel getex hdel hget hgetall',
    'hincrby hkeys hlen hmget hset hvals incr incrby info keys mget mset persist ping rename scan set setnx strlen ttl',
    'type unlink',
  ].flatMap((line) => line.split(' ')),
)

const commandNotFound: Hook.CommandNotFound = function ({id, config}) {
  const words = typedWords(id)
  const typed = words.join(' ')
  if (DATA_COMMANDS.has(words[0]!.toLowerCase())) {
    const line = ['exec', ...process.argv.slice(2)].map(shellQuote).join(' ')
    throw new KvError(
      'E_UNKNOWN_COMMAND',
      `There is no command "kv ${words[0]}".`,
      `To send it to a node, type \`kv ${line}\`.`,
    )
  }
  const commands = config.commandIDs.map((name) => name.replaceAll(':', ' '))
  // A command that takes no arguments was given one: oclif takes that for the end of its name.
  const whole = commands.find((name) => typed.startsWith(`${name} `))
  if (whole !== undefined) {
    const rest = words.slice(whole.split(' ').length)
    const text = `"kv ${whole}" takes no argument, but was given "${rest.join(' ')}".`
    const flags = Object.keys(config.findCommand(whole.replaceAll(' ', ':'))?.flags ?? {})
    const flag = rest.length === 1 ? flagFor(rest[0]!, flags) : undefined
    const hint = flag ? `Did you mean \`kv ${whole} ${flag} ${shellQuote(rest[0]!)}\`?` : `See \`kv ${whole} --help\`.`
    throw new KvError('E_USAGE', text, hint)
  }
  const topics = config.topics.map(({name}) => name.replaceAll(':', ' '))
  const meant = meantCommands(words, commands, topics).map((line) => `\`kv ${line}\``)
  const see = topics.includes(words[0]!) ? `kv ${words[0]} --help` : 'kv --help'
  const hint = meant.length === 0 ? `See \`${see}\`.` : `Did you mean ${meant.join(' or ')}?`
  throw new KvError('E_UNKNOWN_COMMAND', `There is no command "kv ${typed}".`, hint)
}

/** Recovers the typed words from process.argv. oclif has joined them with colons, which also occur in addresses. */
function typedWords(id: string): string[] {
  const argv = process.argv.slice(2)
  const count = argv.findIndex((_, i) => argv.slice(0, i + 1).join(':') === id) + 1
  return count > 0 ? argv.slice(0, count) : id.split(':')
}

export default commandNotFound
