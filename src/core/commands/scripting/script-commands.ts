/** EVAL, EVALSHA and SCRIPT. */
import {latin1} from '../../../base/latin1.ts'
import {sha1} from '../../../base/native/sha1.ts'
import {withHandlers, withSubcommands} from '../../execution/handlers.ts'
import {helpReply} from '../shared/help.ts'
import {inTurn, isFlushMode, keyCountOf, sourceArgument} from './access.ts'
import {changeCatalog} from '../../execution/cluster-wide/catalog-change.ts'
import {kill} from './kill.ts'
import {SHA_CHARS, type Script} from '../../execution/script/script-cache.ts'
import {EVAL_SPECS, SCRIPT_SPEC} from './script-specs.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

const ERR_NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.'

function scriptArgument(c: Context, i: number): Script {
  const {scripting} = c.engine
  const source = sourceArgument(c, i)
  const sha = sha1(source)
  return scripting.cache.get(sha) ?? scripting.compiled(sha, source.toString('latin1'))
}

const evaluate = inTurn((c) => {
  const {scripting} = c.engine
  c.engine.feedMonitors(c)
  const keyCount = keyCountOf(c)
  const {program} = scriptArgument(c, 1)
  scripting.share(program.name)
  scripting.runner.run(c, program, keyCount)
})

const evaluateBySha = inTurn((c) => {
  const {scripting} = c.engine
  const {buf, off, len} = c.request
  c.engine.feedMonitors(c)
  if (len[1] !== SHA_CHARS) return c.fail(ERR_NO_SCRIPT)
  const keyCount = keyCountOf(c)
  const script = scripting.cache.get(latin1(buf, off[1]!, SHA_CHARS)) ?? fromCatalog(c)
  if (script === undefined) c.fail(ERR_NO_SCRIPT)
  else scripting.runner.run(c, script.program, keyCount)
})

function fromCatalog(c: Context): Script | undefined {
  const source = sourceAt(c, 1)
  return source === undefined ? undefined : c.engine.scripting.compiled(c.latin1(1).toLowerCase(), source)
}

function sourceAt(c: Context, i: number): string | undefined {
  return c.engine.scripting.sourceOf(c.latin1(i).toLowerCase())
}

function load(c: Context): void {
  const {source, program} = scriptArgument(c, 2)
  const sha = program.name
  changeCatalog(
    c,
    ({scripts, flushes}) =>
      scripts.get(sha)?.isLoaded ? null : {type: 'scripts', flushes, scripts: [{source, isLoaded: true}]},
    (out) => out.bulkString(sha),
  )
}

function flush(c: Context): void {
  if (!isFlushMode(c)) return c.fail('ERR SCRIPT FLUSH only support SYNC|ASYNC option')
  const {cache, catalog} = c.engine.scripting
  const before = catalog.flushes
  cache.clear()
  changeCatalog(c, ({flushes}) => (flushes === before ? {type: 'scripts-flushed', flushes} : null))
}

function exists(c: Context): void {
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) c.out.integer(sourceAt(c, i) === undefined ? 0 : 1)
}

function show(c: Context): void {
  const source = sourceAt(c, 2)
  if (source === undefined) c.fail(ERR_NO_SCRIPT)
  else c.out.bulkLatin1(source)
}

function debug(c: Context): void {
  if (c.is(2, 'NO')) c.out.ok()
  else
    c.fail(
      "ERR kv has no debugger for scripts: redis.log writes to the node's output, and MONITOR shows their commands",
    )
}

export const SCRIPT_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(EVAL_SPECS, {eval: evaluate, eval_ro: evaluate, evalsha: evaluateBySha, evalsha_ro: evaluateBySha}),
  withSubcommands(SCRIPT_SPEC, {
    debug,
    exists,
    flush,
    help: (c) => helpReply(c, SCRIPT_SPEC),
    kill,
    load: inTurn(load),
    show,
  }),
]
