/**
 * Settings for the whole cluster: CONFIG SET on the standalone port, and `kv config set` (config-operator.ts). It works
 * for every setting of config-table.ts, by the setting's `Scope`.
 *
 *   check   every node that is not down tries the values and sets them back. If one refuses or is silent, the client
 *           gets an error and nothing changes.
 *   agree   the values become an entry of the catalog, which Raft keeps on disk
 *   follow  each node applies a value when it applies that entry, and again after each restart. A node that was down
 *           gets it when it returns.
 *
 * A node applies each agreed value once, so a later CONFIG SET on its cluster port holds until that setting is agreed
 * on again or the node restarts. When a value is removed from the catalog, each node returns to the value that it was
 * started with. A transaction cannot wait: its values take effect on its node at once, and are set back there if the
 * cluster refuses them.
 */
import {formatAddress} from '../../../../base/address.ts'
import {mainName} from '../../../../protocol/settings.ts'
import {EVENTS_OFF, formatEvents, parseEvents} from '../../../storage/changes/events.ts'
import {clientText} from '../../../cluster/events/wording.ts'
import {CatalogChange, newToken} from '../../../execution/cluster-wide/catalog-change.ts'
import {nodeContext, procedure} from '../../../execution/cluster-wide/whole-cluster.ts'
import {applySettings, clusterPortContext, failed, namesOf, scopeOf, trySettings, valueOf} from './config-table.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {Catalog, CatalogEntry, StoredSetting} from '../../../cluster/map/catalog.ts'
import type {Assignment, SettingsChange, SharedSettings} from '../../../execution/ports.ts'
import type {CommandPort, Context} from '../../../execution/context.ts'
import type {Scope} from './setting-value.ts'

type Answer = (out: ReplyWriter) => void

export const EVENTS = 'notify-keyspace-events'

const OK: Answer = (out) => out.ok()

/** Tries the values on a node, and returns the client's error or null. */
const CHECK = procedure('config-check', (c, assignments: readonly Assignment[]) => {
  const tried = trySettings(c, assignments)
  return typeof tried === 'string' ? `${tried} (on node ${formatAddress(c.engine.cluster!.self)})` : null
})
const APPLY = procedure('config-apply', applySettings)

export const CONFIG_PROCEDURES = [CHECK, APPLY]

export function inScope(c: Context, assignments: readonly Assignment[], ...scopes: Scope[]): Assignment[] {
  return assignments.filter(([name]) => scopes.includes(scopeOf(c, name)))
}

/**
 * The entry that sets notify-keyspace-events for the databases. Null if that is not among the assignments, or is
 * already set.
 */
export function eventsEntry(
  {calls}: CommandPort,
  catalog: Catalog,
  assignments: readonly Assignment[],
  token: string,
): CatalogEntry | null {
  const {databaseEvents, version, tokens} = catalog
  const value = assignments.find(([name]) => name === EVENTS)?.[1]
  const bits = value === undefined ? databaseEvents : parseEvents(value)! || (calls.isOn ? EVENTS_OFF : 0)
  return bits === databaseEvents || tokens.includes(token) ? null : {type: 'database-events', version, token, bits}
}

/** notify-keyspace-events as CONFIG GET shows it, if it is among the assignments. */
function storedEvents(assignments: readonly Assignment[]): Assignment[] {
  return assignments.flatMap(([name, value]) => (name === EVENTS ? [[name, formatEvents(parseEvents(value)!)]] : []))
}

function settingsEntry({version, tokens}: Catalog, stored: readonly Assignment[], token: string): CatalogEntry | null {
  if (stored.length === 0 || tokens.includes(token)) return null
  const added = stored.map(([name, value]) => ({name, value, token}))
  return {type: 'settings', version, token, removed: added.map(({name}) => name), added}
}

export class ClusterSettings implements SharedSettings {
  readonly startValues = new Map<string, string>()
  origins: ReadonlyMap<string, string> = new Map()
  hasFile = false
  readonly #engine: CommandPort
  /** This node's changes take effect in the order of their commands. The first is under way. */
  readonly #queue: SettingsChange[] = []
  /** By name, the token of the agreed value that was applied last. */
  readonly #applied = new Map<string, string>()
  #followed: readonly StoredSetting[] = []

  constructor(engine: CommandPort) {
    this.#engine = engine
  }

  /**
   * Takes the present values as the node's own. Call it when the configuration is applied, before the node follows its
   * cluster.
   */
  begin(origins: ReadonlyMap<string, string>, hasFile: boolean): void {
    const c = clusterPortContext(this.#engine)
    const {events} = c.effects
    events.databaseSetting = events.startSetting = events.setting
    for (const name of namesOf(c))
      if (name === EVENTS || scopeOf(c, name) === 'stored') this.startValues.set(name, valueOf(c, name)!)
    this.origins = origins
    this.hasFile = hasFile
  }

  /** Changes the node's own value. It takes effect unless the cluster stores one. */
  setStartValue(name: string, value: string): void {
    this.startValues.set(name, value)
    if (!this.#applied.has(name)) applySettings(clusterPortContext(this.#engine), [[name, value]])
  }

  follow(settings: readonly StoredSetting[]): void {
    if (settings === this.#followed) return
    this.#followed = settings
    const {host} = this.#engine
    const c = clusterPortContext(this.#engine)
    this.#restoreRemoved(c)
    const newer = new Set(this.#queue.slice(1).flatMap(({undo}) => undo?.map(([name]) => name) ?? []))
    for (const {name, value, token} of settings) {
      if (this.#applied.get(name) === token) continue
      this.#applied.set(name, token)
      if (!this.startValues.has(name)) this.startValues.set(name, valueOf(c, name) ?? '')
      if (newer.has(name) || valueOf(c, name) === value) continue
      const error = applySettings(c, [[name, value]])
      if (error === null) host.log('info', `${name} ${value}`, 'applied a setting of the cluster')
      else host.log('warn', error, 'cannot apply a setting of the cluster')
    }
  }

  #restoreRemoved(c: Context): void {
    for (const name of this.#applied.keys()) {
      if (this.#followed.some((one) => mainName(one.name) === mainName(name))) continue
      this.#applied.delete(name)
      const value = this.startValues.get(name)!
      const error = applySettings(c, [[name, value]])
      if (error === null) this.#engine.host.log('info', `${name} ${value}`, "returned to the node's own setting")
      else this.#engine.host.log('warn', error, "cannot return to the node's own setting")
    }
  }

  change(change: SettingsChange): void {
    if (this.#queue.push(change) === 1) this.#check(change)
  }

  #check(change: SettingsChange): void {
    const {calls} = this.#engine
    const c = nodeContext(this.#engine)
    const shared = inScope(c, change.assignments, 'stored', 'secret')
    const asClient = nodeContext(this.#engine)
    asClient.session = change.session
    calls.call(shared.length > 0 ? calls.peers : [], CHECK, shared, ({results, silent: [silent], error: fault}) => {
      const error =
        fault ??
        results.find((result) => result !== null) ??
        (silent && failed(shared[0]![0], `node ${formatAddress(silent)} does not answer`)) ??
        applySettings(asClient, inScope(c, change.assignments, 'agreed'))
      if (error === null) return this.#agree(change, c)
      if (change.undo) this.#engine.host.log('warn', error, 'the settings of a transaction were set back')
      else this.#engine.stats.countError(error)
      this.#end(change, (out) => out.error(error))
    })
  }

  #agree(change: SettingsChange, c: Context): void {
    const {cluster, waits, calls, events} = this.#engine
    const {assignments} = change
    const [stored, secrets] = [inScope(c, assignments, 'stored'), inScope(c, assignments, 'secret')]
    if (change.isForAllPorts) stored.push(...storedEvents(assignments))
    const by = clientText(change.session)
    const [first, second] = [newToken(c), newToken(c)]
    const plan = (catalog: Catalog): CatalogEntry | null =>
      eventsEntry(this.#engine, catalog, assignments, first) ?? settingsEntry(catalog, stored, second)
    const agreement = new CatalogChange(cluster!, plan, OK, by)
    const agreed = (answer: Answer): void => {
      if (answer !== OK || secrets.length === 0) return this.#end(change, answer)
      applySettings(c, secrets)
      events.report({kind: 'setting', text: `Changed ${secrets.map(([name]) => name).join(', ')} on all nodes`, by})
      calls.call(calls.peers, APPLY, secrets, () => this.#end(change, OK))
    }
    const look = (): Answer | null => {
      const answer = agreement.look()
      if (answer !== null) agreed(answer)
      return answer
    }
    // The wait has no session, so that it continues if the client disconnects.
    waits.add(null, {look}, 'work')
  }

  #end({undo, reply}: SettingsChange, answer: Answer): void {
    const {eviction} = this.#engine
    if (undo && answer !== OK) this.#setBack(undo)
    this.#queue.shift()
    if (this.#queue[0]) this.#check(this.#queue[0])
    if (!reply) return
    if (eviction.isOver) eviction.makeRoom()
    reply(answer)
  }

  /**
   * Restores the old values, and then applies the agreed ones again, because the cluster may have changed them
   * meanwhile.
   */
  #setBack(undo: readonly Assignment[]): void {
    applySettings(nodeContext(this.#engine), undo)
    for (const [name] of undo) this.#applied.delete(name)
    this.follow([...this.#followed])
  }
}
