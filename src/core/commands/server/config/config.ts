/**
 * CONFIG. config-table.ts has the settings. CONFIG SET changes this node on the cluster port, and all nodes on the
 * standalone port (config-cluster.ts).
 */
import {formatAddress} from '../../../../base/address.ts'
import {matchesGlob} from '../../../../base/glob.ts'
import {mainName} from '../../../../protocol/settings.ts'
import {ERR_NO_MASTER} from '../../../../protocol/kvbatch.ts'
import {assignmentText} from '../../../cluster/events/entry-events.ts'
import {clientText} from '../../../cluster/events/wording.ts'
import {changeCatalog, newToken} from '../../../execution/cluster-wide/catalog-change.ts'
import {ERR_SYNTAX} from '../../../execution/context.ts'
import {withSubcommands} from '../../../execution/handlers.ts'
import {helpReply} from '../../shared/help.ts'
import {resetStatsCommand} from '../cluster-stats.ts'
import {CONFIG_SPEC} from '../server-container-specs.ts'
import {eventsEntry, inScope} from './config-cluster.ts'
import {applySettings, failed, isSetting, namesOf, scopeOf, trySettings, valueOf, valuesOf} from './config-table.ts'
import type {Assignment} from '../../../execution/ports.ts'
import type {CommandSpec} from '../../../execution/command/command.ts'
import type {Context} from '../../../execution/context.ts'

const ERR_NO_REWRITE = 'ERR kv does not rewrite its configuration file: the cluster stores what kv config set changes'

function get(c: Context): void {
  const found = new Map<string, string>()
  let names: ReadonlySet<string> | undefined
  for (let i = 2; i < c.argc; i++) {
    const pattern = c.copy(i)
    // An exact name is returned in the spelling that the client used.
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

/** All or nothing. */
function set(c: Context): void {
  if (c.argc % 2 !== 0) return c.fail(ERR_SYNTAX)
  const wrong = wrongName(c)
  if (wrong !== null) return c.fail(wrong)
  const assignments: Assignment[] = []
  for (let i = 2; i < c.argc; i += 2) assignments.push([c.text(i).toLowerCase(), c.text(i + 1)])
  const {engine} = c
  if (c.database === null || inScope(c, assignments, 'stored', 'secret').length === 0) return setOwn(c, assignments)
  if (engine.isLoading || engine.cluster?.isAdmitted === false) return c.fail(ERR_NO_MASTER)
  // An engine without a cluster has nobody to agree with.
  if (engine.calls.isOn) setEverywhere(c, assignments)
  else setOwn(c, assignments)
}

/**
 * Sets them on this node alone, and reports those whose value has changed. Some clients repeat a CONFIG SET on each
 * connection.
 */
function setOwn(c: Context, assignments: readonly Assignment[]): void {
  const before = valuesOf(c, inScope(c, assignments, 'stored', 'secret'))
  setHere(c, assignments)
  const changed = valuesOf(c, before).filter(([, value], i) => value !== before[i]![1])
  const {cluster, events} = c.engine
  if (changed.length === 0 || cluster === null) return
  const words = changed.map(([name, value]) => (scopeOf(c, name) === 'secret' ? name : assignmentText(name, value)))
  const text = `Set ${words.join(', ')} on ${formatAddress(cluster.self)}`
  events.report({kind: 'setting', text, by: clientText(c.session)})
}

function setHere(c: Context, assignments: readonly Assignment[]): void {
  const {engine, session} = c
  const error = applySettings(c, assignments)
  if (error !== null) return c.fail(error)
  // Do not evict in a transaction: the next command may be CLIENT PAUSE, which must keep all keys.
  if (engine.eviction.isOver && !session.inTransaction) engine.eviction.makeRoom()
  if (c.database === null || !assignments.some(([name]) => name === 'notify-keyspace-events')) return c.out.ok()
  // Any node may become the master of a database, so all must have its setting.
  const token = newToken(c)
  changeCatalog(c, (catalog) => eventsEntry(engine, catalog, assignments, token))
}

function setEverywhere(c: Context, wanted: readonly Assignment[]): void {
  const {engine, session} = c
  const tried = trySettings(c, inScope(c, wanted, 'stored', 'secret', 'fixed'))
  if (typeof tried === 'string') return c.fail(tried)
  const shared = inScope(c, tried, 'stored', 'secret')
  if (session.inTransaction) {
    const undo = valuesOf(c, shared)
    setHere(c, wanted)
    if (!c.hasFailed) engine.settings.change({session, assignments: shared, undo, reply: null})
  } else {
    const assignments = [...shared, ...inScope(c, wanted, 'agreed')]
    engine.settings.change({session, assignments, undo: null, reply: c.defer()})
  }
}

/** The error for the first name that is unknown or repeated, or null. */
function wrongName(c: Context): string | null {
  const seen = new Set<string>()
  for (let i = 2; i < c.argc; i += 2) {
    const name = c.text(i).toLowerCase()
    if (!isSetting(c, name)) {
      return `ERR Unknown option or number of arguments for CONFIG SET - '${c.latin1(i)}'`
    }
    const parameter = mainName(name)
    if (seen.has(parameter)) return failed(c.latin1(i), 'duplicate parameter')
    seen.add(parameter)
  }
  return null
}

export const CONFIG_COMMAND: CommandSpec = withSubcommands(CONFIG_SPEC, {
  get,
  set,
  resetstat: resetStatsCommand,
  rewrite: (c) =>
    c.fail(c.engine.settings.hasFile ? ERR_NO_REWRITE : 'ERR The server is running without a config file'),
  help: (c) => helpReply(c, CONFIG_SPEC),
})
