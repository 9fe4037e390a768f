/** The options that `startNode` (node.ts) takes, and the handle that it returns. */

import type {CorePlace} from '../base/core-place.ts'
import type {FsyncMode} from '../base/fsync-mode.ts'
import type {SettingValues} from '../settings/table.ts'
import type {InjectedBugs} from '../base/injected-bugs.ts'

type RequiredSetting = 'maxMemoryBytes' | 'maxMemoryPolicy' | 'maxClients' | 'clientIdleTimeoutS'
/** One field for each row of settings/table.ts. An absent one has the row's default. */
type SettingOptions = Partial<SettingValues> & Pick<SettingValues, RequiredSetting>

export interface NodeOptions extends SettingOptions {
  /** The address to listen on for clients. It is also the announced address, unless `announce` is given. */
  readonly host: string
  /** More addresses on which the ports for clients listen. */
  readonly moreHosts?: readonly string[]
  /** Client port; 0 picks a free one. */
  readonly port: number
  /** The port for clients without cluster support. 0 picks a free one. If absent, there is no such port. */
  readonly standalonePort?: number
  /** The full path of a Unix socket that works like the standalone port. */
  readonly unixSocket?: string
  /** The Unix socket's permission bits. The default is 0o660. */
  readonly unixSocketMode?: number
  /** A second standalone port, which accepts only TLS. */
  readonly standaloneTlsPort?: number
  /** The settings and users from the configuration file, and the origin of each value. */
  readonly configuration?: Configuration
  /** If absent, the node does not use TLS. */
  readonly tls?: TlsSettings
  /** A second client port, which accepts only TLS. 0 picks a free one. */
  readonly tlsPort?: number
  /** The file that ACL LOAD reads and ACL SAVE writes. A cluster that this node creates starts with the users in it. */
  readonly aclFile?: string
  /** Enables RESCUE_USER with this password. That user has all permissions on this node. */
  readonly rescuePassword?: string
  /** The number of databases that standalone clients can select. The default is 16. */
  readonly databases?: number
  /** The database that is spread, if this node creates the cluster. */
  readonly spread?: number
  /**
   * The port on which the node acts as a Sentinel. 0 picks a free one, and absent means none. Needs a standalone port.
   */
  readonly sentinelPort?: number
  /** The only password of the Sentinel port. If absent, that port needs none. */
  readonly sentinelPassword?: string
  /**
   * A second standalone port, which reports the role of a replica and which Sentinel lists as one. 0 picks a free one.
   */
  readonly replicaPort?: number
  /** The master names that Sentinel accepts besides `mymaster`. */
  readonly sentinelNames?: readonly string[]
  /** If true, Sentinel commands on the standalone port need no password. */
  readonly isSentinelOpen?: boolean
  /** The host (or host:port) that is announced to clients and peers instead of the listening address. */
  readonly announce?: string
  /**
   * The folder for the node's id, lock and logs. It is created if missing. Without it, the node keeps nothing on disk
   * and gets a new id at each start.
   */
  readonly dataDir?: string
  /** The savefile, which is loaded at startup if it exists, and written on a graceful stop. */
  readonly saveFile?: string
  /** Backups, logs, data dirs or savefiles of one cluster, which the node loads at startup. They are not modified. */
  readonly load?: readonly string[]
  /**
   * For Redis' files in `load`: `hasClusterKeys` keeps the keys' names, and `skipsUnsupported` omits what kv cannot
   * store.
   */
  readonly hasClusterKeys?: boolean
  readonly skipsUnsupported?: boolean
  /**
   * Allows serving without a password: to other machines, and loaded data whose cluster required one or whose file does
   * not record that.
   */
  readonly allowsOpen?: boolean
  /** Password that clients must send with AUTH, if set. */
  readonly password?: string
  /** How long a stopping node answers MOVED after its handover, in ms. The default is REDIRECT_MS. */
  readonly redirectMs?: number
  /** The port for other nodes. The default is the client port + 10,000, or any free port if that is unavailable. */
  readonly peerPort?: number
  /**
   * Client addresses of nodes in the cluster to join. Without them the node creates a cluster, or returns to its own.
   */
  readonly join?: readonly NodeAddress[]
  /**
   * A node that is not a member waits for a cluster at the addresses in `join`, or creates one when this many nodes are
   * waiting (bootstrap-rule.ts).
   */
  readonly bootstrapExpect?: number
  /** The number of replicas of each bucket, if this node creates the cluster. The default is 1. */
  readonly replicas?: number
  /** The cluster's fsync mode, if this node creates the cluster. The default is `everysec`. */
  readonly fsync?: FsyncMode
  /** A cluster whose fsync mode is less safe than this one takes this one. The default is `fsync`. */
  readonly fsyncMin?: FsyncMode
  /** If true, the node votes in Raft but holds no buckets. */
  readonly isVoterOnly?: boolean
  /** The node's failure domain. A bucket's copies are placed in different zones. The default is the node's host. */
  readonly zone?: string
  /** Keeps a data log of the whole cluster; such a node holds no buckets, and keeps its id in the log's folder. */
  readonly dataLog?: DataLogOptions
  /** The port of the HTTP server for monitoring. 0 picks a free one. If absent, there is no admin port. */
  readonly adminPort?: number
  /** The address that the admin port listens on. The default is 127.0.0.1. */
  readonly adminHost?: string
  /** The cluster secret, with which nodes authenticate to each other. */
  readonly secret?: string
  /** If true, buckets whose only copy was lost with this node's previous process start again empty. */
  readonly acceptsLoss?: boolean
  /**
   * If true (the default), a thread notifies the peers while this node is busy, so that they do not declare it down.
   */
  readonly hasWatchdog?: boolean
  /** The script that produces an RDB for SYNC. If absent, SYNC is refused. */
  readonly rdbProgram?: string
  /**
   * True if a supervisor starts all nodes of the cluster, and they log to one stream. Each event is then logged once.
   */
  readonly sharesOutput?: boolean
  /** Present if the node is one of the cores of `kv node start --cores`. */
  readonly core?: CoreOptions
  /** Bugs that are injected on purpose, to show that the tester finds them (KV_PLANT). */
  readonly injectedBugs?: InjectedBugs
  /**
   * Maps a peer's address (host:port) to the one to dial instead, so that a tester can insert a proxy (KV_PEER_VIA).
   */
  readonly peerVia?: ReadonlyMap<string, NodeAddress>
}

/** An origin names the source of a value in messages: `--max-memory`, `KV_MAX_MEMORY` or `/etc/kv.conf line 3`. */
export interface Configuration {
  readonly hasFile: boolean
  /** Values for CONFIG SET, in the order in which they apply. */
  readonly settings: readonly {readonly name: string; readonly value: string; readonly origin: string}[]
  /** The origins of the other options, by their names in CONFIG GET. */
  readonly origins: Readonly<Record<string, string>>
  /** The `user` directives as lines of an ACL file, with hashes instead of passwords. */
  readonly users: readonly {readonly line: string; readonly origin: string}[]
  readonly protection?: Protection
}

/**
 * The protections that the configuration requests (security/protection.ts). Each of the first three fields is the
 * origin of the directive or flag that requests it.
 */
export interface Protection {
  readonly password?: string | undefined
  readonly closedTcp?: string | undefined
  readonly protectedMode?: string | undefined
  /** True if other machines reach the node through its supervisor's proxy, whatever the node listens on. */
  readonly isProxiedOutside?: boolean
  readonly disabledCommands?: readonly string[]
}

/** The names of the settings that CONFIG SET recognizes. */
export interface KnownSettings {
  readonly changeable: readonly string[]
  /** Settings of Redis that have no effect in kv. */
  readonly fixed: readonly string[]
}

export interface TlsSettings {
  /** `cert`, `key` and `ca` are paths of PEM files. */
  readonly cert: string
  readonly key: string
  readonly ca: string
  /** If true, all ports refuse connections without TLS. */
  readonly isOnly: boolean
  /**
   * Whether clients must present a certificate. With `optional` they need not, but one that they present must be valid.
   */
  readonly authClients: 'no' | 'optional' | 'yes'
  /** If true, a client is logged in as the user that its certificate's common name names. */
  readonly isNameUser: boolean
}

export interface CoreOptions {
  readonly place: CorePlace
  /** If false, the core writes no journal, and its data dir has only its id and Raft state. */
  readonly keepsData: boolean
  /** True if other cores already serve the standalone port. This core then listens on it only once it can serve. */
  readonly isLate: boolean
}

export interface DataLogOptions {
  /** The log's folder, which is created if missing. */
  readonly dir: string
  /** With `sync`, masters wait until a change is on this log's disk. */
  readonly ack: 'async' | 'sync'
  /** A new segment file is started after this many bytes. */
  readonly segmentBytes: number
  /** If true, a new segment file is also started each day (UTC). */
  readonly isDaily: boolean
  readonly isCompressed: boolean
  /** Retention limits. Segments beyond them are deleted, if the current data can be rebuilt without them. */
  readonly keepBytes?: number
  readonly keepDays?: number
}

export interface NodeAddress {
  readonly host: string
  readonly port: number
}

/** Why a node stopped, and the code that its process should exit with. */
export interface NodeExit {
  readonly exitCode: number
  readonly reason: string
}

export interface RunningNode {
  readonly nodeId: string
  /** The address that the node listens on. If port 0 was requested, this has the port that was picked. */
  readonly address: NodeAddress
  /** Absent without --standalone-port. */
  readonly standalone?: NodeAddress
  /** Absent without --sentinel-port. */
  readonly sentinelPort?: number
  /** Absent without --sentinel-port or --replica-port. */
  readonly replicaPort?: number
  /** Absent without --tls-port. */
  readonly tlsPort?: number
  readonly keysLoaded: number
  /** With --cores, each core as it was at startup. `nodeId` and `address` are then those of the first core. */
  readonly cores?: readonly {readonly nodeId: string; readonly port: number; readonly pid: number}[]
  /** The address of the admin port. Absent without --admin-port. */
  readonly admin?: NodeAddress
  /**
   * Starts the shutdown, and resolves when everything has stopped. A second call forces the stop: it skips the
   * handover, disconnects the clients, and does not write the savefile unless that is nearly done. `reason` then
   * describes what was lost.
   */
  stop(cause: string): Promise<NodeExit>
  /** Describes which nodes this one still waits for after its start, and why. Resolves to null if the node is ready. */
  waitReason(): Promise<string | null>
  /** Settles when the node has stopped, whatever the cause (a signal, SHUTDOWN, stop()). */
  readonly stopped: Promise<NodeExit>
}
