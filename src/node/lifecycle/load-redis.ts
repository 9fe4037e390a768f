/**
 * `--load` of RDB and append-only files. Their keys go straight into the engine, which is thrown away if anything is
 * wrong with them.
 */
import {wantedSpread} from './loaded-config.ts'
import {Refusal} from '../../core/execution/script/shebang.ts'
import {CATALOG_LIBRARY_BYTES_MAX} from '../../constants.ts'
import {storedBytes} from '../../core/cluster/map/catalog.ts'
import {KvError} from '../../errors.ts'
import {KeyspaceSink} from '../../redis-files/keyspace-sink.ts'
import {RedisData} from '../../redis-files/redis-data.ts'
import type {Engine} from '../../core/engine.ts'
import type {CatalogContent, StoredLibrary} from '../../record/catalog.ts'
import type {Findings} from '../../redis-files/findings.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

const PROGRESS_MS = 5_000

/** Returns the functions and scripts. Errors: E_USAGE, E_TARGET, E_UNSUPPORTED, and those of `RedisData`. */
export async function loadRedisFiles(engine: Engine, options: NodeOptions, log: NodeLog): Promise<CatalogContent> {
  const sink = new KeyspaceSink(engine.effects)
  const libraries = new Map<string, StoredLibrary>()
  const scripts = new Set<string>()
  for (const path of options.load!) {
    const data = await RedisData.open(path)
    const findings = await read(engine, data, options, sink, log).finally(() => data.close())
    sink.trim()
    engine.tagUsage.add(findings.tagUsers)
    for (const source of findings.libraries) addLibrary(engine, libraries, source, findings)
    for (const source of findings.scripts) scripts.add(source.toString('latin1'))
    if (!options.skipsUnsupported) findings.refuseUnsupported(data.name)
    refuseDatabases(engine, data.name, findings)
    const {keys, expired, types} = findings
    log.info({path, keys, expired, types, libraries: findings.libraries.length}, 'content loaded')
    for (const line of findings.unsupportedLines()) log.warn({path}, `skipped ${line}`)
    const hasDatabases = options.standalonePort !== undefined || options.unixSocket !== undefined
    for (const note of findings.remarks(options.hasClusterKeys === true, hasDatabases)) log.warn({path}, note)
  }
  if (sink.replaced > 0 && !options.acceptsLoss) {
    const text = `The files have ${sink.replaced} keys more than once, and kv can keep only one value of each.`
    throw new KvError('E_USAGE', text, 'Name one file for each master. To keep the last values, add --accept-loss.')
  }
  if (sink.replaced > 0) log.warn({keys: sink.replaced}, 'some keys came more than once: the last value of each counts')
  const spread = wantedSpread(options)
  return {
    ...(spread && {spread}),
    libraries: [...libraries.values()],
    scripts: [...scripts].map((source) => ({source, isLoaded: true})),
  }
}

function read(
  engine: Engine,
  data: RedisData,
  options: NodeOptions,
  sink: KeyspaceSink,
  log: NodeLog,
): Promise<Findings> {
  const {eviction, keyspace} = engine
  let tellAt = performance.now() + PROGRESS_MS
  const afterStep = (share: number): undefined => {
    keyspace.collect(Number.MAX_SAFE_INTEGER)
    const percent = Math.floor(100 * share)
    if (eviction.isOverWhenCompressed()) {
      const text = `The data does not fit --max-memory (${eviction.maxBytes} bytes): that was full after ${percent} % of ${data.name}.`
      throw new KvError('E_TARGET', text, 'Raise the limit. A cluster of several nodes takes the file with kv import.')
    }
    if (performance.now() < tellAt) return
    tellAt = performance.now() + PROGRESS_MS
    log.info({path: data.name, percent, keys: keyspace.keyCount}, 'loading')
  }
  return data.read(
    {isOfCluster: options.hasClusterKeys === true, spread: wantedSpread(options), expiredAt: Date.now(), afterStep},
    sink,
  )
}

/**
 * Adds a function library by its name. Repeats are expected: the file of each master of a cluster has all libraries.
 */
function addLibrary(engine: Engine, libraries: Map<string, StoredLibrary>, source: Buffer, findings: Findings): void {
  try {
    const library = engine.scripting.libraries.examine(source.toString('latin1'))
    if (storedBytes([...new Map(libraries).set(library.name, library).values()]) > CATALOG_LIBRARY_BYTES_MAX)
      throw new Refusal(`all libraries together may have ${CATALOG_LIBRARY_BYTES_MAX} bytes`)
    libraries.set(library.name, library)
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    findings.noteLibrary(source, error.message)
  }
}

function refuseDatabases({databases: {count}}: Engine, name: string, {databases: {length}}: Findings): void {
  if (length <= count) return
  const text = `${name} has keys in database ${length - 1}, and this node has only ${count} databases.`
  throw new KvError('E_USAGE', text, `Start every node with --databases ${length}.`)
}
