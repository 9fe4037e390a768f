/** COMMAND, which describes the command table to clients. */
import {matchesGlob} from '../../../base/glob.ts'
import {helpReply} from '../shared/help.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {COMMAND_SPEC} from './server-container-specs.ts'
import {categoriesOf} from '../../execution/command/categories.ts'
import {DESTINATION_FLAGS, flagsOfKey} from '../../execution/command/key-flags.ts'
import {requestFrom} from '../../../resp/request.ts'
import {MODULES} from '../../../base/modules.ts'
import type {ArgumentSpec, Command, CommandSpec, KeySpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

function all(c: Context): void {
  const commands = [...c.engine.tableOf(c.session).byName.values()]
  c.out.array(commands.length)
  for (const command of commands) replyInfo(c.out, command)
}

function info(c: Context): void {
  if (c.argc === 2) return all(c)
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) {
    const command = findByName(c, c.text(i))
    if (command) replyInfo(c.out, command)
    else c.out.null()
  }
}

/** `get` or `config|get`. */
function findByName(c: Context, name: string): Command | undefined {
  const [first, second, ...more] = name.toLowerCase().split('|')
  const command = c.engine.tableOf(c.session).byName.get(first ?? '')
  if (more.length > 0) return undefined
  return second === undefined ? command : command?.subcommands?.get(second)
}

function replyInfo(out: ReplyWriter, command: Command): void {
  const {spec} = command
  out.array(10)
  out.bulkString(command.fullName)
  out.integer(spec.arity)
  out.set(spec.flags.length)
  for (const flag of spec.flags) out.simple(flag)
  const hasFixedKeys =
    (command.after === '' || spec.keys?.listFrom !== undefined) &&
    (command.countAt === 0 || command.firstKey < command.countAt)
  const keys = hasFixedKeys ? (spec.keys ?? spec.routedBy) : undefined
  for (const position of [keys?.first, keys?.last, keys?.step]) out.integer(position ?? 0)
  const categories = categoriesOf(command)
  out.set(categories.length)
  for (const category of categories) out.simple(`@${category}`)
  const tips = spec.tips ?? []
  out.array(tips.length)
  for (const tip of tips) out.bulkString(tip)
  replyKeySpecs(out, spec)
  const subcommands = [...(command.subcommands?.values() ?? [])]
  out.array(subcommands.length)
  for (const sub of subcommands) replyInfo(out, sub)
}

function replyKeySpecs(out: ReplyWriter, spec: CommandSpec): void {
  const keys = spec.keys ?? spec.routedBy
  const each = keys?.flagsOfEach
  const counted = keys?.countAt ?? 0
  const specs: KeySpec[] = []
  if (keys && keys.first < counted) {
    specs.push({first: keys.first, last: keys.first, step: 1, flags: each![0]!}, {...keys, first: counted + 1})
  } else if (keys && each) {
    specs.push(...each.map((flags, n) => ({first: keys.first + n, last: keys.first + n, step: keys.step, flags})))
    if (keys.last < 0) specs.push({...keys, first: keys.first + each.length})
  } else if (keys?.listFrom !== undefined) {
    const {first, last, step, flags} = keys
    specs.push({first, last, step, flags}, {...keys, first: -2, last: -1, flags: [...flags, 'incomplete']})
  } else if (keys) specs.push(keys)
  if (keys?.destination) {
    const {from, words} = keys.destination
    specs.push(...words.map((after) => ({first: from, last: from, step: 1, after, flags: DESTINATION_FLAGS})))
  }
  out.array(specs.length)
  for (const one of specs) replyKeySpec(out, one)
}

function replyKeySpec(out: ReplyWriter, keys: KeySpec): void {
  out.map(3)
  out.bulkString('flags')
  out.set(keys.flags.length)
  for (const flag of keys.flags) out.simple(flag)
  out.bulkString('begin_search')
  out.map(2)
  out.bulkString('type')
  out.bulkString(keys.after === undefined ? 'index' : 'keyword')
  out.bulkString('spec')
  out.map(keys.after === undefined ? 1 : 2)
  if (keys.after !== undefined) {
    out.bulkString('keyword')
    out.bulkString(keys.after)
  }
  out.bulkString(keys.after === undefined ? 'index' : 'startfrom')
  out.integer(keys.countAt ?? keys.first)
  out.bulkString('find_keys')
  out.map(2)
  if (keys.countAt !== undefined) return replyCountedKeys(out, keys, keys.countAt)
  out.bulkString('type')
  out.bulkString('range')
  out.bulkString('spec')
  out.map(3)
  out.bulkString('lastkey')
  out.integer(keys.last < 0 ? keys.last : keys.last - keys.first)
  out.bulkString('keystep')
  out.integer(keys.step)
  out.bulkString('limit')
  out.integer(keys.after !== undefined && keys.last < 0 && keys.listFrom === undefined ? 2 : 0)
}

function replyCountedKeys(out: ReplyWriter, {first, step}: KeySpec, countAt: number): void {
  out.bulkString('type')
  out.bulkString('keynum')
  out.bulkString('spec')
  out.map(3)
  out.bulkString('keynumidx')
  out.integer(0)
  out.bulkString('firstkey')
  out.integer(first - countAt)
  out.bulkString('keystep')
  out.integer(step)
}

function docs(c: Context): void {
  const commands: Command[] = []
  if (c.argc === 2) commands.push(...c.engine.tableOf(c.session).byName.values())
  for (let i = 2; i < c.argc; i++) {
    const command = findByName(c, c.text(i))
    if (command) commands.push(command)
  }
  c.out.map(commands.length)
  for (const command of commands) replyDocs(c.out, command)
}

function replyDocs(out: ReplyWriter, command: Command): void {
  const {spec} = command
  const args = spec.args ?? []
  const subcommands = [...(command.subcommands?.values() ?? [])]
  out.bulkString(command.fullName)
  out.map(3 + (spec.complexity === undefined ? 0 : 1) + (args.length > 0 ? 1 : 0) + (subcommands.length > 0 ? 1 : 0))
  const texts: [string, string][] = [
    ['summary', spec.summary],
    ['since', spec.since],
    ['group', spec.group],
  ]
  if (spec.complexity !== undefined) texts.push(['complexity', spec.complexity])
  for (const [name, value] of texts) {
    out.bulkString(name)
    out.bulkString(value)
  }
  if (args.length > 0) {
    out.bulkString('arguments')
    replyArguments(out, args)
  }
  if (subcommands.length === 0) return
  out.bulkString('subcommands')
  out.map(subcommands.length)
  for (const sub of subcommands) replyDocs(out, sub)
}

function replyArguments(out: ReplyWriter, args: readonly ArgumentSpec[]): void {
  out.array(args.length)
  for (const arg of args) {
    const flags: string[] = []
    if (arg.optional) flags.push('optional')
    if (arg.multiple) flags.push('multiple')
    if (arg.multipleToken) flags.push('multiple_token')
    const isPlain = arg.type !== 'oneof' && arg.type !== 'block'
    const isKey = arg.type === 'key'
    const pairs =
      2 +
      (isPlain ? 1 : 0) +
      (isKey ? 1 : 0) +
      (arg.token === undefined ? 0 : 1) +
      (flags.length > 0 ? 1 : 0) +
      (arg.args ? 1 : 0)
    out.map(pairs)
    const texts: [string, string][] = [
      ['name', arg.name],
      ['type', arg.type],
    ]
    if (isPlain) texts.push(['display_text', arg.name])
    if (arg.token !== undefined) texts.push(['token', arg.token])
    for (const [name, value] of texts) {
      out.bulkString(name)
      out.bulkString(value)
    }
    if (isKey) {
      out.bulkString('key_spec_index')
      out.integer(0)
    }
    if (flags.length > 0) {
      out.bulkString('flags')
      out.set(flags.length)
      for (const flag of flags) out.simple(flag)
    }
    if (arg.args) {
      out.bulkString('arguments')
      replyArguments(out, arg.args)
    }
  }
}

function list(c: Context): void {
  let commands = c.engine.tableOf(c.session).all
  if (c.argc > 2) {
    const filter = listFilter(c)
    if (filter === null) return c.fail(ERR_SYNTAX)
    commands = commands.filter(filter)
  }
  c.out.array(commands.length)
  for (const {fullName} of commands) c.out.bulkString(fullName)
}

/** Parses FILTERBY of COMMAND LIST. Null for a syntax error. */
function listFilter(c: Context): ((command: Command) => boolean) | null {
  if (c.argc !== 5 || !c.is(2, 'FILTERBY')) return null
  const wanted = c.copy(4)
  if (c.is(3, 'ACLCAT')) {
    const category = c.text(4).toLowerCase()
    return (command) => categoriesOf(command).includes(category)
  }
  if (c.is(3, 'PATTERN')) return ({fullName}) => matchesGlob(wanted, Buffer.from(fullName), true)
  const group = MODULES.find(({name}) => name === c.text(4))?.group
  return c.is(3, 'MODULE') ? ({spec}) => spec.group === group : null
}

/** Indices, in this request, of the keys of the command that begins at argument 2; null if the error is written. */
function keyIndices(c: Context): {readonly indices: readonly number[]; readonly spec: KeySpec} | null {
  const inner = requestFrom(c.request, 2)
  const command = c.engine.tableOf(c.session).resolve(inner)
  if (!command) {
    c.fail('ERR Invalid command specified')
    return null
  }
  if (!command.acceptsArity(inner.argc)) {
    c.fail('ERR Invalid number of arguments specified for command')
    return null
  }
  if (command.firstKey === 0 || command.spec.keys?.flags.includes('not_key')) {
    c.fail('ERR The command has no key arguments')
    return null
  }
  const last = command.lastKeyOf(inner)
  if (last === 0 && command.spec.flags.includes('no_mandatory_keys')) return {indices: [], spec: command.spec.keys!}
  const indices: number[] = []
  for (let i = command.firstKeyOf(inner); i <= last; i = command.nextKey(i, last)) indices.push(i + 2)
  if (indices.length === 0) {
    c.fail('ERR Invalid arguments specified for command')
    return null
  }
  return {indices, spec: command.spec.keys!}
}

function getkeys(c: Context, hasFlags: boolean): void {
  const keys = keyIndices(c)
  if (!keys) return
  const {buf, off, len} = c.request
  const inner = requestFrom(c.request, 2)
  c.out.array(keys.indices.length)
  for (const [n, i] of keys.indices.entries()) {
    if (hasFlags) c.out.array(2)
    c.out.bulk(buf, off[i]!, len[i]!)
    if (!hasFlags) continue
    const flags = flagsOfKey(keys.spec, inner, n)
    c.out.set(flags.length)
    for (const flag of flags) c.out.simple(flag)
  }
}

export const COMMAND_COMMAND: CommandSpec = {
  ...withSubcommands(
    COMMAND_SPEC,
    {
      count: (c) => c.out.integer(c.engine.tableOf(c.session).byName.size),
      info,
      docs,
      list,
      getkeys: (c) => getkeys(c, false),
      getkeysandflags: (c) => getkeys(c, true),
      help: (c) => helpReply(c, COMMAND_SPEC),
    },
    all,
  ),
  arity: -1,
}
