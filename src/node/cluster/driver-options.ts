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
import {NO_FACTS, parseFacts, type Stored} from './cluster-facts.ts'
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
import type {InjectedBugs} from '../../base/injected-bugs.ts'

export interface ClusterDriverOptions {
  readonly nodeId: string
  readonly host: string
  readonly secret: string | null
  readonly certificates: Certificates | null
  /**
   * The replica count of a cluster that this node creates. If undefined, the count of the node's last cluster is used.
   */
  readonly replicas: number | undefined
  readonly isVoterOnly: boolean
  /** The node's failure domain. If undefined, it is the node's host. */
  readonly zone: string | undefined
  readonly core: CorePlace | undefined
  /** The client addresses of nodes in the cluster to join. */
  readonly join: readonly Address[]
  /** `--join` as the user gave it. Unlike `join`, it is kept even if the node creates the cluster. */
  readonly typedJoin: readonly Address[]
  /** If true, buckets that were lost with the memory of this node's previous process start again empty. */
  readonly acceptsLoss: boolean
  readonly hasWatchdog: boolean
  readonly injectedBugs: InjectedBugs
  readonly clock: NodeClock
  /** Maps a peer's address (host:port) to the address to dial instead. */
  readonly peerVia: ReadonlyMap<string, Address>
  /** The data log, or null if this is no data-log node. A data-log node holds no buckets. */
  readonly dataLog: DataLog | null
  /** The on-disk log of the node's buckets, or null if the node has none. */
  readonly journal: JournalFolder | null
  /** The fsync mode of a cluster that this node creates. The default is `everysec`. */
  readonly fsync: FsyncMode | undefined
  readonly spread: Spread | undefined
  /** The savefile's writer. The driver notifies it when lost buckets start again empty. */
  readonly saver: Saver | null
  readonly hasDataDir: boolean
  /** Called when the cluster map orders all nodes to stop. */
  stopsWithCluster(): void
  /** Called when the node must stop, because its data log failed or its cluster went on without it. */
  failed(error: Error): void
  /** Fails the start, or stops the node, if the cluster requires a password and this node was given none. */
  readonly guard: PasswordGuard
  /** Opens the Raft store. The driver calls this again after it has wiped the store. */
  openStore(): Promise<Stored>
}

/** Throws E_JOIN for a node that holds no data, because such a node cannot create a cluster. */
export function requireData({isVoterOnly, dataLog}: ClusterDriverOptions): void {
  if (!isVoterOnly) return
  const what = dataLog
    ? 'a data log records an existing cluster'
    : 'a node that only votes holds no data, so it cannot create a cluster'
  throw new KvError('E_JOIN', what, 'name a node of the cluster with --join host:port')
}

/**
 * Opens the Raft state and facts that the node's previous incarnation stored. Errors: E_RAFT_STORE; E_LEVEL if the
 * cluster's feature level is higher than this version of kv supports.
 */
export async function openStore(dataDir: DataDir | null): Promise<Stored> {
  if (dataDir === null) return {storage: new MemoryRaftStore(), state: null, facts: NO_FACTS}
  const {
    store,
    state,
    facts: stored,
  } = await RaftStore.open(dataDir.path, nodeRaftFileSystem, {
    confirm: () => dataDir.confirm(),
    wiping: () => dataDir.noteMember(false),
  })
  const facts = parseFacts(stored)
  const {level} = facts
  if (level > FEATURE_LEVEL) {
    await store.close()
    throw new KvError('E_LEVEL', tooOld(FEATURE_LEVEL, level), 'nothing was changed in its data dir')
  }
  await dataDir.noteMember(true)
  // Older versions did not store whether the cluster kept logs, so fall back to checking for a journal folder.
  const isBound = facts.hasLeft && (facts.hasLogs ?? existsSync(join(dataDir.path, LOG_FOLDER)))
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
