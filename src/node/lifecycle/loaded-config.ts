/**
 * The settings and the fsync mode with which `--load` creates a cluster. The values in the loaded file apply, unless
 * this node's flags or configuration file set their own.
 */
import {spreadDatabase, type Spread} from '../../base/spread.ts'
import {DATABASES_DEFAULT} from '../../constants.ts'
import {formatEvents} from '../../core/storage/changes/events.ts'
import {KvError} from '../../errors.ts'
import {databasesInUse, type RecordedCatalog, type RecordedConfig} from '../../record/catalog.ts'
import {isMemoryLimit} from '../../protocol/restore.ts'
import {mainName} from '../../protocol/settings.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

const EVENTS = 'notify-keyspace-events'

/** Returns the catalog with only the settings that the new cluster adopts. Logs the adopted and the ignored ones. */
export function withOwnConfig(
  {settings: {origins}}: Engine,
  options: NodeOptions,
  catalog: RecordedCatalog | undefined,
  log: NodeLog,
): RecordedCatalog | undefined {
  if (!catalog?.config) {
    // Savefiles never have settings. Backups and logs lack them if kv 0.7 or older wrote them.
    const lacks = 'the loaded data has no settings and no fsync mode, so this node keeps its own'
    log.warn({}, `${lacks}: check them with kv config get and kv cluster fsync`)
    return catalog
  }
  const {settings, databaseEvents, fsync} = catalog.config
  const isOwn = (name: string): boolean =>
    isMemoryLimit(name) || origins.has(mainName(name)) || (name === 'appendfsync' && options.fsync !== undefined)
  const events = databaseEvents === 0 ? {} : {[EVENTS]: formatEvents(databaseEvents)}
  const {own = [], taken = []} = Object.groupBy(
    Object.entries({...events, ...settings, appendfsync: fsync}),
    ([name]) => (isOwn(name) ? 'own' : 'taken'),
  )
  if (taken.length > 0) log.info({settings: Object.fromEntries(taken)}, 'settings loaded')
  if (own.length > 0)
    log.warn({settings: Object.fromEntries(own)}, 'these settings were not loaded: the node keeps its own values')
  const config: RecordedConfig = {
    settings: Object.fromEntries(Object.entries(settings).filter(([name]) => !isOwn(name))),
    databaseEvents: isOwn(EVENTS) ? 0 : databaseEvents,
    fsync: options.fsync ?? fsync,
  }
  return {...catalog, config}
}

/** Call this after the keys are loaded. Throws E_USAGE if a database with keys is beyond `--databases`. */
export function requireDatabases(
  {databases, keyspace}: Engine,
  catalog: RecordedCatalog | undefined,
  path: string,
): void {
  if (catalog?.config?.databases === undefined) return
  const count = databasesInUse(catalog, keyspace.tags.filled)
  if (count <= databases.count) return
  const text = `${path} has keys in database ${count - 1}, and this node has only ${databases.count} databases.`
  throw new KvError('E_USAGE', text, `Start every node with --databases ${Math.max(count, catalog.config.databases)}.`)
}

/** Returns the spread database that `--spread` requests for a new cluster, or undefined without that flag. */
export function wantedSpread({
  spread,
  databases = DATABASES_DEFAULT,
}: Pick<NodeOptions, 'spread' | 'databases'>): Spread | undefined {
  return spread === undefined ? undefined : {tag: spread, databases, phase: 'done'}
}

/**
 * For a node that creates a cluster from kv's own files. Throws E_USAGE if `--spread` would hide keys, or contradicts
 * the loaded data.
 */
export function requireSpreadFits(
  {keyspace}: Engine,
  wanted: Spread | undefined,
  catalog: RecordedCatalog | undefined,
): void {
  if (wanted === undefined || spreadDatabase(catalog ?? {}) === wanted.tag) return
  if (!catalog?.spread && !catalog?.databaseTags?.length && keyspace.tags.keys[wanted.tag] === 0) return
  const text = `Database ${wanted.tag} is not spread in the data that this node starts with, and --spread does not convert it.`
  throw new KvError('E_USAGE', text, `Start without --spread, and then run \`kv database spread ${wanted.tag}\`.`)
}
