/**
 * A running node: connects the engine to sockets, the clock and the disk. This file makes no decisions. It wires the
 * parts together, and starts them in this order:
 *
 *   data dir (lock, id) -> engine -> configuration -> ports bound -> the wait of --bootstrap-expect
 *   -> data loaded from the node's own log, --load or a savefile -> cluster created or joined
 *   -> loaded data written to the log -> savefile marked used -> clients served
 *
 * The savefile is marked only after the port is open, so that a failed start leaves it for the next one. While data is
 * loading, clients and other nodes are told so and try elsewhere, and the admin port reports that the node is starting.
 */
import {randomBytes} from 'node:crypto'
import {join} from 'node:path'
import {formatAddress} from '../base/address.ts'
import {passwordHash} from '../base/native/password-hash.ts'
import {beginSettings} from '../core/commands/server/config/config-live.ts'
import {Engine} from '../core/engine.ts'
import {Admin} from './admin/admin.ts'
import {broughtBy} from './lifecycle/loaded-data.ts'
import {Collector, HeapGrowth} from './runtime/garbage-collection.ts'
import {controlOf, type Supervisor} from './lifecycle/node-control.ts'
import {DataDir, LOG_NODE_DIR, newNodeId} from './lifecycle/data-dir.ts'
import {EngineHost} from './engine-host.ts'
import {awaitCluster, mustBootstrap} from './cluster/bootstrap.ts'
import {applyConfiguration, warnOfOverrides} from './lifecycle/configuration.ts'
import {raiseFsync} from './lifecycle/raise-fsync.ts'
import {ClusterDriver} from './cluster/cluster-driver.ts'
import {DataLog} from './journal/data-log.ts'
import {JournalFolder} from './journal/journal-folder.ts'
import {listenForPeers} from './cluster/peer-port.ts'
import {announced, tryPort} from './listen.ts'
import {loadContent, requireNoLoad} from './lifecycle/load-content.ts'
import {announceStop} from './cluster/planned-stop.ts'
import {DATABASES_DEFAULT} from '../constants.ts'
import {SILENT_LOG} from './log.ts'
import {driverOptionsOf, openStore} from './cluster/driver-options.ts'
import {tuneRuntime} from './runtime/v8-flags.ts'
import type {Membership} from './cluster/membership.ts'
import type {Stored} from './cluster/cluster-facts.ts'
import {isComplete} from '../savefile/format.ts'
import {savefileExists} from '../savefile/savefile.ts'
import {Saver} from './savefile/saver.ts'
import type {LoadResult} from './savefile/saver.ts'
import type {ContentLoaded} from './lifecycle/load-content.ts'
import {beginUsers, bringsUsers, warnOfUsersFile} from './security/startup-access.ts'
import {requireProtected} from './security/protection.ts'
import type {UsersFileEdits} from './security/users-file-edits.ts'
import {Certificates} from './tls/certificates.ts'
import {makeShutdown, type Parts} from './lifecycle/parts.ts'
import type {Shutdown} from './lifecycle/shutdown.ts'
import {Ticker} from './runtime/ticker.ts'
import {warnOfExposure} from './security/exposure.ts'
import {NEEDS_PASSWORD} from '../core/cluster/map/password.ts'
import {notLetIn} from './cluster/find-peers.ts'
import {lacksPassword} from './security/password-guard.ts'
import {openWhenLate, openWhileLoading, serve} from './lifecycle/until-serving.ts'
import {loadSaved, whomToJoin} from './savefile/start-savefile.ts'
import {discardUnfinishedLoad, noteLoadBegins, noteLoadEnded} from './lifecycle/unfinished-load.ts'
import {usableMemory} from './runtime/process-facts.ts'
import type {ShutdownOptions, ShutdownResult} from '../core/execution/host.ts'
import type {NodeLog} from './log.ts'
import type {NodeAddress, NodeOptions, RunningNode} from './options.ts'

export {checkOptions, knownSettings} from './lifecycle/configuration.ts'

/** The file in the data dir that SAVE and BGSAVE write without --save-file. It is never loaded automatically. */
const DUMP_FILE = 'dump.save'
const LOOPBACK = '127.0.0.1'
const CLUSTER_STOP: ShutdownOptions = {mode: 'default', isNow: false, isForced: false, kind: 'cluster'}
const ERR_STARTING = 'ERR the node is still starting and has nothing to hand over or save: end its process with SIGTERM'

/**
 * Starts a node, and resolves when it serves. `supervisor` is given if the node runs under one. Errors: KvError
 * for the data dir, the savefile or a port.
 */
export async function startNode(
  options: NodeOptions,
  log: NodeLog = SILENT_LOG,
  supervisor?: Supervisor,
): Promise<RunningNode> {
  tuneRuntime()
  const certificates = Certificates.of(options, log)
  const {dataLog} = options
  // A data-log node keeps its id beside the log.
  const path = dataLog ? join(dataLog.dir, LOG_NODE_DIR) : options.dataDir
  const dataDir = path === undefined ? null : await DataDir.open(path, dataLog ? '--dir' : '--data-dir', log)
  try {
    // Check the port first, so that a port conflict does not show only after a long load.
    if (dataDir || (await hasContent(options))) await tryPort(options.host, options.port)
    if (dataDir) await discardUnfinishedLoad(dataDir, options, log)
    certificates?.watch()
    return await startWith(options, log, {dataDir, certificates, supervisor})
  } catch (error) {
    certificates?.stop()
    await dataDir?.release()
    throw error
  }
}

async function hasContent({load, saveFile}: NodeOptions): Promise<boolean> {
  return load !== undefined || (saveFile !== undefined && (await savefileExists(saveFile)))
}

async function startWith(
  wanted: NodeOptions,
  log: NodeLog,
  {dataDir, certificates, supervisor}: Pick<Parts, 'dataDir' | 'certificates' | 'supervisor'>,
): Promise<RunningNode> {
  const nodeId = dataDir?.nodeId ?? newNodeId()
  const host = new EngineHost(wanted, log)
  const engine = makeEngine(wanted, nodeId, host)
  const {stored, options, isShut, edits} = await openPast(wanted, engine, {dataDir, certificates}, log)
  const disks = disksOf(options, nodeId, dataDir, log)
  const {saver, dumper} = makeSavers(options, disks.journal && dataDir, log, engine, host)
  const failed = (error: Error): void => void shutdown.fail(error.message)
  const started = Promise.withResolvers<void>()
  const driverOptions = {
    ...driverOptionsOf(options, nodeId, dataDir, engine, failed),
    ...disks,
    saver: dumper,
    typedJoin: wanted.join ?? [],
    stopsWithCluster: () =>
      void started.promise.then(() => shutDownFor(parts, shutdown, CLUSTER_STOP, 'the cluster stops')),
    certificates,
  }
  const driver = new ClusterDriver(engine, driverOptions, stored, options, log)
  const {server} = driver
  const {memory} = engine.keyspace
  const collector = new Collector([memory, server, new HeapGrowth(memory)])
  const ticker = new Ticker(engine, collector, driverOptions.clock, host.clockSet)
  const phase = {isServing: false}
  const watched = {engine, phase: () => ({...phase, isStopping: shutdown.isStopping}), clients: server.connections}
  const admin = options.adminPort === undefined ? null : new Admin(watched, certificates)
  const parts: Parts = {engine, server, ticker, saver, dumper, dataDir, driver, admin, certificates, supervisor, edits}
  const shutdown = makeShutdown(log, parts, () => host.settings.get('on-stop')!.get())
  supervisor?.attach(controlOf(engine, shutdown, admin, driver.membership))
  host.connect({
    ...{server, ticker, saver, dumper, ...disks},
    meet: (address) => driver.membership.meet(address),
    shutdown: (wanted) =>
      phase.isServing ? shutDownFor(parts, shutdown, wanted) : Promise.resolve({error: ERR_STARTING}),
  })
  let keysLoaded: number
  try {
    applyConfiguration(engine, options)
    keysLoaded = await loadAndJoin(parts, {stored, options, isShut, host, disks, log})
    requireProtected(engine, options)
  } catch (error) {
    await abandon(parts)
    throw error
  }
  await raiseFsync(engine, options, () => shutdown.isStopping)
  serve(server, engine)
  phase.isServing = true
  started.resolve()
  logStart(parts, options, log)
  const control = {stop: (why: string) => shutdown.stop(why), waitReason: async () => driver.membership.waitReason}
  return {nodeId, keysLoaded, ...portsOf(options, parts), ...control, stopped: shutdown.stopped}
}

function logStart({engine, server, driver}: Parts, options: NodeOptions, log: NodeLog): void {
  const {nodeId, users, keyspace} = engine
  warnOfUsersFile(engine, log)
  warnOfOverrides(engine, log)
  const where = {nodeId, host: options.host, port: server.ports.port, keys: keyspace.keyCount}
  log.info(where, driver.membership.waitReason === null ? 'serving' : 'listening, but waiting for other nodes')
  warnOfExposure(log, options, users, where.port)
}

type Start = Omit<Past, 'edits'> & {host: EngineHost; disks: ReturnType<typeof disksOf>; log: NodeLog}

/** Opens the ports, loads the data, and creates or joins the cluster. Returns how many keys it has loaded. */
async function loadAndJoin(parts: Parts, {stored, options, isShut, host, disks, log}: Start): Promise<number> {
  const {engine, server, ticker, saver, dataDir, driver} = parts
  const {membership} = driver
  const port = await takePorts(options, parts)
  const address = announced(options.announce ?? options.host, port)
  if (!isShut && mustBootstrap(options, stored)) await awaitCluster(parts, options, stored, address, log)
  membership.borrowMap(address)
  const loading = membership
    .requireUpgradable(address)
    .then(() => loadAll(engine, options, {...disks, membership, saver}, log))
  const {loaded, content} = await membership.checkWhile(address, openWhileLoading(server, engine, loading, isShut))
  const keysLoaded = engine.keyspace.keyCount
  await driver.prepare()
  const peerPort = await listenForPeers(driver, options, port, log)
  const {hasLeft} = membership.past
  host.place(address, peerPort, () => ({othersAt: membership.missing, hasLeft}))
  ticker.start()
  const brought = broughtBy(loaded, content, membership.rejoin, () => endLoad(loaded, parts, log))
  if (brought && dataDir && membership.isFounder) await noteLoadBegins(dataDir, options, stored.facts.asStored)
  await openWhenLate(server, engine, driver.begin(host.address, peerPort, brought), isShut)
  if (options.core?.isLate) await server.listenStandalone()
  return keysLoaded
}

/** Stops the parts after a failed start. */
function abandon({server, ticker, admin, driver}: Parts): Promise<void> {
  server.abandon()
  ticker.stop()
  admin?.stop()
  return driver.end(false)
}

/** Resolves with the client port. A core binds no admin port: its supervisor does. Errors: E_PORT_IN_USE, E_ADDRESS. */
async function takePorts(options: NodeOptions, {server, admin}: Parts): Promise<number> {
  const {core} = options
  if (core) admin?.watch()
  else await admin?.listen(options.adminHost ?? LOOPBACK, options.adminPort!)
  await server.listen(core?.isLate)
  return server.ports.port
}

function portsOf(
  {host}: NodeOptions,
  {server, admin}: Parts,
): Pick<RunningNode, 'address' | 'standalone' | 'sentinelPort' | 'replicaPort' | 'tlsPort' | 'admin'> {
  const {port, standalonePort, sentinelPort, replicaPort, tlsPort} = server.ports
  return {
    address: {host, port},
    ...(standalonePort !== undefined && {standalone: {host, port: standalonePort}}),
    ...(sentinelPort !== undefined && {sentinelPort}),
    ...(replicaPort !== undefined && {replicaPort}),
    ...(tlsPort !== undefined && {tlsPort}),
    ...(admin && {admin: admin.address}),
  }
}

/** Creates the node's log, if any: a data log of the whole cluster, or a journal of the node's own buckets. */
function disksOf(
  {dataLog, isVoterOnly, core}: NodeOptions,
  nodeId: string,
  dataDir: DataDir | null,
  log: NodeLog,
): {readonly dataLog: DataLog | null; readonly journal: JournalFolder | null} {
  if (dataLog) return {dataLog: new DataLog(dataLog, nodeId, log), journal: null}
  const keepsData = !isVoterOnly && (core?.keepsData ?? true)
  return {dataLog: null, journal: dataDir && keepsData ? new JournalFolder(dataDir.path, nodeId, log) : null}
}

/** Loads the node's initial data. Errors: those of the journal, of the files of --load, and of the savefile. */
async function loadAll(
  engine: Engine,
  options: NodeOptions,
  {journal, membership, saver}: {journal: JournalFolder | null; membership: Membership; saver: Saver | null},
  log: NodeLog,
): Promise<{loaded: LoadResult | null; content: ContentLoaded | null}> {
  await journal?.load(engine, membership.past)
  if (journal && journal.whole.length > 0) requireNoLoad(options)
  const content = await loadContent(engine, options, membership.isFounder, log)
  // The journal takes precedence, because it is newer than the savefile of an earlier stop.
  const isBack = journal !== null && journal.whole.length > 0
  if (isBack || !saver) return {loaded: null, content}
  return {loaded: await loadSaved(saver, membership.rejoin.length === 0, membership.isNewcomer), content}
}

/** Stops the node for SHUTDOWN or a cluster stop. Resolves to an error if the node keeps running. */
async function shutDownFor(
  {engine, supervisor}: Parts,
  shutdown: Shutdown,
  options: ShutdownOptions,
  cause = 'SHUTDOWN',
): Promise<ShutdownResult> {
  try {
    const refusal = shutdown.isStopping || options === CLUSTER_STOP ? null : await announceStop(engine, options)
    if (refusal !== null) return {error: `REFUSED ${refusal}`}
    supervisor?.shutDown(options)
    await (supervisor ? shutdown.stopped : shutdown.join(cause, options))
    const {path, note} = shutdown.departure
    return {report: note === undefined ? path : `${path} ${note}`}
  } catch (error) {
    return {error: `ERR Errors trying to SHUTDOWN: ${error instanceof Error ? error.message : String(error)}`}
  }
}

function makeEngine(options: NodeOptions, nodeId: string, host: EngineHost): Engine {
  const engine = new Engine({nodeId, seed: randomBytes(4).readUInt32LE(), now: Date.now()}, host)
  beginSettings(engine, options)
  // Other processes, such as the other nodes of `kv start`, need memory too.
  engine.keyspace.compressor.systemBytes = usableMemory() / 2
  engine.databases.configuredCount = options.databases ?? DATABASES_DEFAULT
  engine.sentinel.settings = {
    names: options.sentinelNames ?? [],
    isOpen: options.isSentinelOpen ?? false,
    passwordHash: options.sentinelPassword === undefined ? null : passwordHash(options.sentinelPassword),
  }
  return engine
}

/** `dataDir` is null unless the node keeps a journal there. */
function makeSavers(
  {saveFile}: NodeOptions,
  dataDir: DataDir | null,
  log: NodeLog,
  engine: Engine,
  host: EngineHost,
): Pick<Parts, 'saver' | 'dumper'> {
  const path = saveFile ?? (dataDir && join(dataDir.path, DUMP_FILE))
  const dumper = path === null ? null : new Saver(engine, path, log, () => formatAddress(host.address))
  return {saver: saveFile === undefined ? null : dumper, dumper}
}

/**
 * Called when the loaded data is in the journal. Marks the load as ended before it marks the savefile as used, so that
 * a crash in between leaves either the savefile or a valid journal.
 */
async function endLoad(loaded: LoadResult | null, {dataDir, saver}: Parts, log: NodeLog): Promise<void> {
  if (dataDir) await noteLoadEnded(dataDir)
  if (!loaded) return
  const {keys, expired, summary} = loaded
  const usedPath = await saver!.markUsed()
  log.info({keys, expired, kind: summary.kind, usedPath}, 'savefile injected')
  if (isComplete(summary)) return
  const created = new Date(summary.createdUnixMs).toISOString()
  log.warn({created}, 'this savefile was taken while the node served: later changes are not in it')
}

interface Past {
  readonly stored: Stored
  readonly options: NodeOptions & {join: readonly NodeAddress[]}
  /** True if no client may be served until the cluster admits the node, because its users are not known before. */
  readonly isShut: boolean
  readonly edits: UsersFileEdits
}

/**
 * Opens the state that the previous incarnation stored, and decides which nodes to join. Errors: E_RAFT_STORE,
 * E_SAVEFILE, E_JOIN.
 */
async function openPast(
  wanted: NodeOptions,
  engine: Engine,
  {dataDir, certificates}: Pick<Parts, 'dataDir' | 'certificates'>,
  log: NodeLog,
): Promise<Past> {
  const stored = await openStore(dataDir)
  try {
    const edits = beginUsers(engine, wanted, stored, log)
    const join = await whomToJoin(wanted, engine.nodeId, stored, {users: engine.users, certificates})
    const lacks = lacksPassword(stored.facts, wanted.password)
    const isShut = lacks || (engine.users.stored.length === 0 && (await bringsUsers(wanted)))
    // Do not create a cluster without a password from the data of a cluster that required one.
    if (lacks && stored.state === null && join.length === 0) throw notLetIn(NEEDS_PASSWORD)
    return {stored, options: {...wanted, join}, isShut, edits}
  } catch (error) {
    await stored.storage.close()
    throw error
  }
}
