/**
 * CLUSTER SETTINGS, the server's half of `kv config`. It works on the cluster port, where CONFIG SET changes only one
 * node.
 *
 *   CLUSTER SETTINGS                     this node's values and their sources, as JSON
 *   CLUSTER SETTINGS SET name value ...  as CONFIG SET on the standalone port (config-cluster.ts)
 *   CLUSTER SETTINGS UNSET name ...      removes stored values, so that each node uses its own again
 *
 * A user also needs the permission for CONFIG GET or CONFIG SET. Otherwise a rule such as `-config` would protect
 * nothing.
 */
import {mainName, type SettingReport} from '../../../../protocol/settings.ts'
import {lackText, noteDenial, userOf} from '../../../execution/admission/guard.ts'
import {commandNamed} from '../../../execution/acl/selector-rules.ts'
import {proposalProblem} from '../../cluster/cluster-change.ts'
import {changeCatalog, newToken} from '../../../execution/cluster-wide/catalog-change.ts'
import {ERR_SYNTAX} from '../../../execution/context.ts'
import {nodeContext} from '../../../execution/cluster-wide/whole-cluster.ts'
import {EVENTS, inScope} from './config-cluster.ts'
import {clusterPortContext, failed, isSetting, namesOf, scopeOf, trySettings, valueOf} from './config-table.ts'
import type {Catalog, CatalogEntry} from '../../../cluster/map/catalog.ts'
import type {Assignment} from '../../../execution/ports.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'

const ERR_TOO_EARLY = 'ERR this node has not joined its cluster yet: see kv cluster check'
const NO_SECRETS = "the cluster does not store passwords: change each node's file, or use kv user set default"
const ALWAYS_STORED = 'the cluster always has a mode: choose one with kv cluster fsync'

export function settings(c: Context): void {
  if (!mayUse(c, c.argc === 2 ? 'config|get' : 'config|set')) return
  if (c.argc === 2) return c.out.bulkString(JSON.stringify(reportSettings(c.engine)))
  const isSet = c.is(2, 'SET')
  if (c.argc < 4 || (isSet ? c.argc % 2 === 0 : !c.is(2, 'UNSET'))) return c.fail(ERR_SYNTAX)
  const wanted: Assignment[] = []
  for (let i = 3; i < c.argc; i += isSet ? 2 : 1) wanted.push([c.text(i).toLowerCase(), isSet ? c.text(i + 1) : ''])
  const problem = problemOf(c, wanted)
  if (problem !== null) return c.fail(problem)
  if (isSet) set(c, wanted)
  else
    unset(
      c,
      wanted.map(([name]) => mainName(name)),
    )
}

/** True if the user may run the named command. Otherwise logs the denial and writes the error. */
export function mayUse(c: Context, name: string): boolean {
  const user = userOf(c.engine, c.session)
  const command = commandNamed(c.engine.table, name)!
  if (user.mayDoAll || user.selectors.some((selector) => selector.allowsCommand(command))) return true
  const lack = {reason: 'command', object: name} as const
  noteDenial(c, {...lack, context: 'toplevel', user: user.name})
  c.fail(`NOPERM ${lackText(user, lack, true)}`)
  return false
}

function problemOf(c: Context, wanted: readonly Assignment[]): string | null {
  const {cluster, calls} = c.engine
  for (const [name] of wanted) {
    if (!isSetting(c, name)) return failed(name, 'there is no such setting')
    if (scopeOf(c, name) === 'secret') return failed(name, NO_SECRETS)
  }
  return (cluster && proposalProblem(cluster)) ?? (calls.isOn ? null : ERR_TOO_EARLY)
}

function set(c: Context, wanted: readonly Assignment[]): void {
  const {engine, session} = c
  const node = nodeContext(engine)
  const tried = trySettings(node, inScope(node, wanted, 'stored', 'fixed'))
  if (typeof tried === 'string') return c.fail(tried)
  const assignments = [...inScope(node, tried, 'stored'), ...inScope(node, wanted, 'agreed')]
  engine.settings.change({session, assignments, undo: null, reply: c.defer(), isForAllPorts: true})
}

function unset(c: Context, names: readonly string[]): void {
  const mode = names.find((name) => name !== EVENTS && scopeOf(c, name) === 'agreed')
  if (mode !== undefined) return c.fail(failed(mode, ALWAYS_STORED))
  const [first, second] = [newToken(c), newToken(c)]
  changeCatalog(c, ({version, tokens, settings: stored, databaseEvents}: Catalog): CatalogEntry | null => {
    if (names.includes(EVENTS) && databaseEvents !== 0 && !tokens.includes(first))
      return {type: 'database-events', version, token: first, bits: 0}
    const removed = stored.map(({name}) => name).filter((name) => names.includes(mainName(name)))
    const isDone = removed.length === 0 || tokens.includes(second)
    return isDone ? null : {type: 'settings', version, token: second, removed, added: []}
  })
}

export function reportSettings(engine: CommandPort): SettingReport[] {
  const c = clusterPortContext(engine)
  const names = [...new Set(namesOf(c).map(mainName))].sort()
  return names.map((name) => {
    const value = shownValue(c, name)
    const origin = engine.settings.origins.get(name)
    const startValue = engine.settings.startValues.get(name) ?? value
    const isChanged = startValue !== value
    const own = isChanged ? 'node' : origin === undefined ? 'default' : 'start'
    return {
      name,
      value,
      source: isStored(engine, name, value) ? 'cluster' : own,
      ...(origin !== undefined && {origin}),
      ...(origin !== undefined && isChanged && {overridden: startValue}),
      isCommon: name === 'databases' || name === EVENTS || scopeOf(c, name) === 'stored',
    }
  })
}

function shownValue(c: Context, name: string): string {
  const value = valueOf(c, name) ?? ''
  if (scopeOf(c, name) === 'secret') return value === '' ? '' : '(hidden)'
  // The standalone port has its own values for these. A node without that port has no use for the databases' events.
  const isOfDatabases = name === 'databases' || (name === EVENTS && c.engine.cluster?.self.standalonePort)
  return isOfDatabases ? valueOf(nodeContext(c.engine), name)! : value
}

function isStored({scripting: {catalog}, cluster}: CommandPort, name: string, value: string): boolean {
  if (name === 'appendfsync') return true
  if (name === EVENTS && cluster?.self.standalonePort) return catalog.databaseEvents !== 0
  return catalog.settings.findLast((one) => mainName(one.name) === name)?.value === value
}
