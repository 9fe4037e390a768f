/** FCALL and FUNCTION. */
import {matchesGlob} from '../../../base/glob.ts'
import {CATALOG_LIBRARY_BYTES_MAX} from '../../../constants.ts'
import {storedBytes} from '../../cluster/map/catalog.ts'
import {withHandlers, withSubcommands} from '../../execution/handlers.ts'
import {helpReply} from '../shared/help.ts'
import {subcommandSyntax} from '../../execution/admission/unknown.ts'
import {inTurn, isFlushMode, keyCountOf, sourceArgument} from './access.ts'
import {changeCatalog, newToken} from '../../execution/cluster-wide/catalog-change.ts'
import {dumpLibraries, librariesToRestore} from '../generic/dump/function-payload.ts'
import {kill} from './kill.ts'
import {FCALL_SPECS, FUNCTION_SPEC} from './script-specs.ts'
import {Refusal, parseLibrary} from '../../execution/script/shebang.ts'
import type {StoredLibrary} from '../../../record/catalog.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {CatalogEntry} from '../../cluster/map/catalog.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

type Libraries = readonly StoredLibrary[]

const call = inTurn((c) => {
  const {libraries, catalog, runner} = c.engine.scripting
  c.engine.feedMonitors(c)
  const program = libraries.find(catalog.libraries, c.latin1(1))
  runner.run(c, program, keyCountOf(c, 'ERR Bad number of keys provided'))
})

/**
 * `keep` returns the current libraries that stay, or throws a Refusal. It is called again if another change is
 * committed first.
 */
function changeLibraries(
  c: Context,
  added: Libraries,
  keep: (present: Libraries) => Libraries,
  answer?: (out: ReplyWriter) => void,
): void {
  const {session} = c
  const token = newToken(c)
  let entry: Extract<CatalogEntry, {type: 'libraries'}> | null = null
  changeCatalog(
    c,
    ({libraries, version, tokens}) => {
      if (tokens.includes(token)) return null
      if (entry?.version === version) return entry
      const kept = new Set(keep(libraries))
      if (added.length === 0 && kept.size === libraries.length) return null
      if (session.inTransaction) throw new Refusal('ERR Command not allowed inside a transaction')
      checkTogether([...kept, ...added])
      const removed = libraries.filter((library) => !kept.has(library)).map(({name}) => name)
      return (entry = {type: 'libraries', version, token, removed, added})
    },
    answer,
  )
}

/** Throws a Refusal if a cluster cannot have all of these. */
export function checkTogether(libraries: Libraries): void {
  refuseDouble('Library', libraries, (name) => name)
  refuseDouble(
    'Function',
    libraries.flatMap(({functions}) => functions),
    (name) => name.toLowerCase(),
  )
  if (storedBytes(libraries) <= CATALOG_LIBRARY_BYTES_MAX) return
  throw new Refusal(
    `ERR all libraries together may have ${CATALOG_LIBRARY_BYTES_MAX} bytes: see FUNCTION LIST and FUNCTION DELETE`,
  )
}

function refuseDouble(what: string, items: readonly {readonly name: string}[], keyOf: (name: string) => string): void {
  const seen = new Set<string>()
  for (const {name} of items) {
    if (seen.has(keyOf(name))) throw new Refusal(`ERR ${what} ${name} already exists`)
    seen.add(keyOf(name))
  }
}

function without(libraries: Libraries, names: readonly string[]): Libraries {
  const gone = new Set(names)
  return libraries.filter(({name}) => !gone.has(name))
}

function load(c: Context): void {
  for (let i = 2; i < c.argc - 1; i++)
    if (!c.is(i, 'REPLACE')) return c.fail(`ERR Unknown option given: ${c.latin1(i)}`)
  const mayReplace = c.argc > 3
  const source = sourceArgument(c, c.argc - 1).toString('latin1')
  const {name} = parseLibrary(source)
  const keep = (present: Libraries): Libraries => {
    const others = without(present, [name])
    if (mayReplace || others.length === present.length) return others
    throw new Refusal(`ERR Library '${name}' already exists`)
  }
  keep(c.engine.scripting.catalog.libraries)
  changeLibraries(c, [c.engine.scripting.libraries.examine(source)], keep, (out) => out.bulkString(name))
}

function remove(c: Context): void {
  const name = c.latin1(2)
  changeLibraries(c, [], (present) => {
    const others = without(present, [name])
    if (others.length === present.length) throw new Refusal('ERR Library not found')
    return others
  })
}

function flush(c: Context): void {
  if (c.argc > 3) return c.fail(subcommandSyntax(c))
  if (!isFlushMode(c)) return c.fail('ERR FUNCTION FLUSH only supports SYNC|ASYNC option')
  changeLibraries(c, [], () => [])
}

function restore(c: Context): void {
  if (c.argc > 4) return c.fail(subcommandSyntax(c))
  const policy = c.argc === 3 ? 'APPEND' : ['APPEND', 'REPLACE', 'FLUSH'].find((word) => c.is(3, word))
  if (policy === undefined)
    return c.fail('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.')
  const added = librariesToRestore(c)
  if (added === null) return
  const replaced = policy === 'REPLACE' ? added.map(({name}) => name) : []
  changeLibraries(c, added, (present) => (policy === 'FLUSH' ? [] : without(present, replaced)))
}

function list(c: Context): void {
  let hasCode = false
  let pattern: Buffer | null = null
  for (let i = 2; i < c.argc; i++) {
    if (!hasCode && c.is(i, 'WITHCODE')) hasCode = true
    else if (pattern !== null || !c.is(i, 'LIBRARYNAME')) return c.fail(`ERR Unknown argument ${c.latin1(i)}`)
    else if (++i === c.argc) return c.fail('ERR library name argument was not given')
    else pattern = c.copy(i)
  }
  const libraries = c.engine.scripting.catalog.libraries.filter(
    ({name}) => !pattern || matchesGlob(pattern, Buffer.from(name), true),
  )
  c.out.array(libraries.length)
  for (const library of libraries) replyLibrary(c.out, library, hasCode)
}

function replyTexts(out: ReplyWriter, ...texts: (string | null)[]): void {
  for (const text of texts) {
    if (text === null) out.null()
    else out.bulkLatin1(text)
  }
}

function replyLibrary(out: ReplyWriter, library: StoredLibrary, hasCode: boolean): void {
  out.map(hasCode ? 4 : 3)
  replyTexts(out, 'library_name', library.name, 'engine', 'LUA', 'functions')
  out.array(library.functions.length)
  for (const {name, description, flags} of library.functions) {
    out.map(3)
    replyTexts(out, 'name', name, 'description', description, 'flags')
    out.set(flags.length)
    for (const flag of flags) out.simple(flag)
  }
  if (hasCode) replyTexts(out, 'library_code', library.source)
}

function stats({engine, out}: Context): void {
  const {libraries} = engine.scripting.catalog
  const running = engine.scripting.runner.running.all.find(({isFunction}) => isFunction)
  out.map(2)
  out.bulkString('running_script')
  if (running === undefined) out.null()
  else {
    out.map(3)
    replyTexts(out, 'name', running.name, 'command')
    out.array(running.command.length)
    replyTexts(out, ...running.command, 'duration_ms')
    out.integer(Math.max(0, engine.now - running.startedAt))
  }
  out.bulkString('engines')
  out.map(1)
  out.bulkString('LUA')
  out.map(2)
  out.bulkString('libraries_count')
  out.integer(libraries.length)
  out.bulkString('functions_count')
  out.integer(libraries.flatMap(({functions}) => functions).length)
}

export const FUNCTION_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(FCALL_SPECS, {fcall: call, fcall_ro: call}),
  withSubcommands(FUNCTION_SPEC, {
    ...{kill, list, stats},
    dump: (c) => c.out.bulkBuffer(dumpLibraries(c)),
    delete: inTurn(remove),
    flush: inTurn(flush),
    help: (c) => helpReply(c, FUNCTION_SPEC),
    load: inTurn(load),
    restore: inTurn(restore),
  }),
]
