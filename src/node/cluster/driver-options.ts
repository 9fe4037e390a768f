/** The options of a node's cluster driver, and the choice of its Raft store. */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import type {Address} from '../../base/address.ts'
import type {CorePlace} from '../../base/core-place.ts'
import {FEATURE_LEVEL, tooOld} from '../../base/feature-level.ts'
import {LOG_FOLDER} from '../../datalog/rebuild/open-content.ts'
import {KvError} from '../../errors.ts'
import {MemoryRaftStore} from '../raft-store/memory-store.ts'
import {nodeRaftFileSystem, RaftStore} from '../raft-store/raft-store.ts'
import {clockOf, type NodeClock} from './node-clock.ts'
import {hasLeft, keptLevel, keptLogs, type Stored} from './cluster-facts.ts'
import {PasswordGuard} from '../security/password-guard.ts'
import type {DataDir} from '../lifecycle/data-dir.ts'
import type {DataLog} from '../journal/data-log.ts'
import type {JournalFolder} from '../journal/journal-folder.ts'
import {wantedSpread} from '../lifecycle/loaded-config.ts'
import type {Spread} from '../../base/spread.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeOptions} from '../options.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {Saver} from '../savefile/saver.ts'

export interface ClusterDriverOptions {
  readonly nodeId: string
  readonly host: string
  readonly secret: string | null
  readonly certificates: Certificates | null
  /** Copies besides the master in a cluster that it founds; undefined: as many as its last one had. */
  readonly replicas: number | undefined
  readonly isVoterOnly: boolean
  /** What fails together with the node; undefined: its host. */
  readonly zone: string | undefined
  readonly core: CorePlace | undefined
  /** Clients' addresses of nodes of the cluster to be joined. */
  readonly join: readonly Address[]
  /** `--join` as it was typed, also if the node creates the cluster. */
  readonly typedJoin: readonly Address[]
  /** Buckets that are lost because this node's memory went with its last process begin empty. */
  readonly acceptsLoss: boolean
  readonly hasWatchdog: boolean
  readonly injectedBugs: ReadonlySet<string>
  readonly clock: NodeClock
  /** Where to dial peers instead of their own address, host:port. */
  readonly peerVia: ReadonlyMap<string, Address>
  /** The node keeps a data log; it holds no buckets then. */
  readonly dataLog: DataLog | null
  /** Where it keeps what it holds; null: nowhere. */
  readonly journal: JournalFolder | null
  /** When changes are safe on disks, in a cluster that it founds; undefined: `everysec`. */
  readonly fsync: FsyncMode | undefined
  readonly spread: Spread | undefined
  /** It is told when lost buckets of the cluster begin empty. */
  readonly saver: Saver | null
  readonly hasDataDir: boolean
  /** The map says that all nodes stop. */
  stopsWithCluster(): void
  /** The data log failed: the node must stop. */
  failed(error: Error): void
  /** Ends the start, or the node, if clients of the cluster need a password that it was not given. */
  readonly guard: PasswordGuard
  /** Opens what is kept of the cluster's past; again, when it was wiped. */
  openStore(): Promise<Stored>
}

/** Errors: E_JOIN: a node that holds no data cannot found a cluster. */
export function requireData({isVoterOnly, dataLog}: ClusterDriverOptions): void {
  if (!isVoterOnly) return
  const what = dataLog
    ? 'a data log records an existing cluster'
    : 'a node that only votes holds no data, so it cannot create a cluster'
  throw new KvError('E_JOIN', what, 'name a node of the cluster with --join host:port')
}

/**
 * What the node's last life knew of its cluster. Errors: E_RAFT_STORE; E_LEVEL if that has gone on to what this kv does
 * not know.
 */
export async function openStore(dataDir: DataDir | null): Promise<Stored> {
  if (dataDir === null) return {storage: new MemoryRaftStore(), state: null, facts: null}
  const {store, state, facts} = await RaftStore.open(dataDir.path, nodeRaftFileSystem, {
    confirm: () => dataDir.confirm(),
    wiping: () => dataDir.noteMember(false),
  })
  const level = keptLevel(facts)
  if (level > FEATURE_LEVEL) {
    await store.close()
    throw new KvError('E_LEVEL', tooOld(FEATURE_LEVEL, level), 'nothing was changed in its data dir')
  }
  await dataDir.noteMember(true)
  // Older versions did not write down whether the cluster kept logs.
  const isBound = hasLeft(facts) && (keptLogs(facts) ?? existsSync(join(dataDir.path, LOG_FOLDER)))
  return {storage: store, state, facts, isBound}
}

export function driverOptionsOf(
  options: NodeOptions,
  nodeId: string,
  dataDir: DataDir | null,
  engine: Engine,
  failed: (error: Error) => void,
): Omit<ClusterDriverOptions, 'dataLog' | 'saver' | 'journal' | 'certificates' | 'stopsWithCluster' | 'typedJoin'> {
  return {
    failed,
    guard: new PasswordGuard(options.password, failed),
    nodeId,
    hasDataDir: dataDir !== null && (options.core?.keepsData ?? true),
    host: options.host,
    secret: options.secret ?? null,
    replicas: options.replicas,
    fsync: options.fsync,
    spread: wantedSpread(options),
    isVoterOnly: options.isVoterOnly ?? false,
    zone: options.zone,
    core: options.core?.place,
    join: options.join ?? [],
    acceptsLoss: options.acceptsLoss ?? false,
    hasWatchdog: options.hasWatchdog ?? true,
    injectedBugs: options.injectedBugs ?? new Set(),
    clock: clockOf(engine, options.injectedBugs),
    peerVia: options.peerVia ?? new Map(),
    openStore: () => openStore(dataDir),
  }
}
