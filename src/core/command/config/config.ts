/**
 * CONFIG: settings by their Redis names. Where each is:
 *
 *   config-live.ts         takes effect in the engine
 *   config-idle.ts         may be anything: it is about ways of packing that kv does not have
 *   node/settings.ts       takes effect in the process, or is given when it starts
 *   config-fixed.ts        cannot be changed here, and why
 */
import {matchesGlob} from '../../../base/glob.ts'
import {helpReply} from '../help.ts'
import {resetStats} from '../server/info-stats.ts'
import {withSubcommands} from '../handlers.ts'
import {ERR_SYNTAX} from '../context.ts'
import {FIXED, setFixed} from './config-fixed.ts'
import {LIVE} from './config-live.ts'
import {CONFIG_SPEC} from '../server/server-container-specs.ts'
import {changeCatalog, newToken} from '../../script/catalog-change.ts'
import {parseEvents} from '../../changes/events.ts'
import type {CommandSpec} from '../command.ts'
import type {Context} from '../context.ts'

/** Some parameters have two names, which cannot be set in one command. */
function parameterOf(name: string): string {
  return name.replace('ziplist', 'listpack').replace('min-slaves', 'min-replicas')
}

function namesOf(c: Context): readonly string[] {
  const fixed = [...FIXED].filter(([, {value, isHidden}]) => value !== null && !isHidden).map(([name]) => name)
  return [...LIVE.keys(), ...c.engine.host.configNames(), ...fixed]
}

/** What the standalone port says in its own way. */
function standaloneValue({engine}: Context, name: string): string | undefined {
  if (name === 'databases') return String(engine.databases.count)
  if (name === 'port') return engine.host.facts().standalonePort?.toString()
  return name === 'cluster-enabled' ? 'no' : undefined
}

function valueOf(c: Context, name: string): string | null {
  const own = c.database === null ? undefined : standaloneValue(c, name)
  return own ?? LIVE.get(name)?.get(c) ?? c.engine.host.configGet(name) ?? FIXED.get(name)?.value ?? null
}

function get(c: Context): void {
  const found = new Map<string, string>()
  let names: ReadonlySet<string> | undefined
  for (let i = 2; i < c.argc; i++) {
    const pattern = c.copy(i)
    // A name, not a pattern, is answered as it was written.
    const word = c.latin1(i).toLowerCase()
    const exact = /[[*?]/.test(word) ? null : valueOf(c, word)
    if (exact !== null) {
      found.set(c.latin1(i), exact)
      continue
    }
    names ??= new Set(namesOf(c))
    if (!/[[*?\\]/.test(word) && !names.has(word)) continue
    for (const name of names) {
      if (matchesGlob(pattern, Buffer.from(name), true)) found.set(name, valueOf(c, name) ?? '')
    }
  }
  c.out.map(found.size)
  for (const [name, value] of found) {
    c.out.bulkString(name)
    c.out.bulkString(value)
  }
}

function failed(name: string, why: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${why}`
}

/** All or nothing: names are looked at first, and what was set before a value is refused is set back. */
function set(c: Context): void {
  if (c.argc % 2 !== 0) return c.fail(ERR_SYNTAX)
  const wrong = wrongName(c)
  if (wrong !== null) return c.fail(wrong)
  const done: [string, string][] = []
  for (let i = 2; i < c.argc; i += 2) {
    const name = c.text(i).toLowerCase()
    const before = valueOf(c, name)
    const error = change(c, name, c.text(i + 1))
    if (error !== null) {
      for (const [changed, value] of done.reverse()) change(c, changed, value)
      return c.fail(error.startsWith('ERR ') ? error : failed(name, error))
    }
    if (before !== null) done.push([name, before])
  }
  if (done.some(([name]) => name === 'requirepass'))
    c.engine.cluster?.membership.password.note(c.engine.users.nodePassword !== '')
  // Only now: keys that went for a limit that is set back would be gone.
  if (c.engine.eviction.isOver) makeRoom(c)
  for (let i = 2; i < c.argc; i += 2) {
    if (c.database !== null && c.is(i, 'NOTIFY-KEYSPACE-EVENTS')) return agreeOnEvents(c, parseEvents(c.text(i + 1))!)
  }
  c.out.ok()
}

/** Any node may become the master of a database, so all must have its setting. */
function agreeOnEvents(c: Context, bits: number): void {
  const token = newToken(c)
  changeCatalog(c, ({databaseEvents, version, tokens}) =>
    databaseEvents === bits || tokens.includes(token) ? null : {type: 'database-events', version, token, bits},
  )
}

/** In a transaction, what comes next may be CLIENT PAUSE, which keeps all keys. */
function makeRoom({engine, session}: Context): void {
  if (session.inTransaction) engine.host.requestWork()
  else engine.eviction.makeRoom()
}

/** The first name that is none, or comes twice. */
function wrongName(c: Context): string | null {
  const seen = new Set<string>()
  for (let i = 2; i < c.argc; i += 2) {
    const name = c.text(i).toLowerCase()
    if (!LIVE.has(name) && !FIXED.has(name) && c.engine.host.configGet(name) === null) {
      return `ERR Unknown option or number of arguments for CONFIG SET - '${c.latin1(i)}'`
    }
    const parameter = parameterOf(name)
    if (seen.has(parameter)) return failed(c.latin1(i), 'duplicate parameter')
    seen.add(parameter)
  }
  return null
}

function change(c: Context, name: string, value: string): string | null {
  if (c.database !== null && standaloneValue(c, name) !== undefined) return "can't set immutable config"
  const live = LIVE.get(name)
  if (live) return live.set(c, value)
  if (c.engine.host.configGet(name) !== null) return c.engine.host.configSet(name, value)
  return setFixed(FIXED.get(name)!, value)
}

export const CONFIG_COMMAND: CommandSpec = withSubcommands(CONFIG_SPEC, {
  get,
  set,
  resetstat: (c) => {
    resetStats(c)
    c.out.ok()
  },
  rewrite: (c) => c.fail('ERR The server is running without a config file'),
  help: (c) => helpReply(c, CONFIG_SPEC),
})
