/** The options that `startNode` (node.ts) takes, and the handle that it returns. */

import type {CorePlace} from '../base/core-place.ts'
import type {FsyncMode} from '../base/fsync-mode.ts'
import type {SettingValues} from '../settings/table.ts'

type RequiredSetting = 'maxMemoryBytes' | 'maxMemoryPolicy' | 'maxClients' | 'clientIdleTimeoutS'
/** One field for each row of settings/table.ts. An absent one has the row's default. */
type SettingOptions = Partial<SettingValues> & Pick<SettingValues, RequiredSetting>

export interface NodeOptions extends SettingOptions {
  /** Address to listen on for clients; also what clients are told, unless `announce` is given. */
  readonly host: string
  /** More addresses on which the ports for clients listen. */
  readonly moreHosts?: readonly string[]
  /** Client port; 0 picks a free one. */
  readonly port: number
  /** Port for clients that know no cluster; 0 picks a free one, absent: there is none. */
  readonly standalonePort?: number
  /** The same as a Unix socket, by its whole path. */
  readonly unixSocket?: string
  /** Its permission bits; default 0o660. */
  readonly unixSocketMode?: number
  /** A second standalone port, for TLS alone. */
  readonly standaloneTlsPort?: number
  /** What the configuration file adds, and where the values came from. */
  readonly configuration?: Configuration
  /** Absent: it speaks no TLS. */
  readonly tls?: TlsSettings
  /** A second client port, for TLS alone; 0 picks a free one. */
  readonly tlsPort?: number
  /** What ACL LOAD reads and ACL SAVE writes; a cluster that this node founds begins with its users. */
  readonly aclFile?: string
  /** With it RESCUE_USER may do everything on this node. */
  readonly rescuePassword?: string
  /** How many databases they may select; default 16. */
  readonly databases?: number
  /** The database that is spread, if this node creates the cluster. */
  readonly spread?: number
  /** Port on which the node is a sentinel; 0 picks a free one, absent: there is none. It needs a standalone port. */
  readonly sentinelPort?: number
  /** The only password of that port; absent: it needs none. */
  readonly sentinelPassword?: string
  /** A second standalone port, which calls itself a replica and which sentinels list as one; 0 picks a free one. */
  readonly replicaPort?: number
  /** Master names besides `mymaster`. */
  readonly sentinelNames?: readonly string[]
  /** On the standalone port, what clients say to a sentinel needs no password. */
  readonly isSentinelOpen?: boolean
  /** Host (or host:port) that clients and peers are told instead of the listening address. */
  readonly announce?: string
  /**
   * Folder that keeps the node id and a lock; made if missing. Without it the node keeps nothing on disk and draws a
   * new id.
   */
  readonly dataDir?: string
  /** Injected at start if it exists, written on a graceful stop. */
  readonly saveFile?: string
  /**
   * Backups, logs, data dirs or savefiles of one cluster, whose content the node begins with. They stay as they are.
   */
  readonly load?: readonly string[]
  /** For files of Redis among those: keys keep their names; what kv cannot hold is left out. */
  readonly hasClusterKeys?: boolean
  readonly skipsUnsupported?: boolean
  /** That content may be served without a password, although it had one or does not say. */
  readonly allowsOpen?: boolean
  /** Password that clients must send with AUTH, if set. */
  readonly password?: string
  /** How long it answers MOVED after the handover of a stop, ms; default REDIRECT_MS. */
  readonly redirectMs?: number
  /** Port for other nodes; default the client port + 10,000, or any free one if that is taken or there is none. */
  readonly peerPort?: number
  /**
   * Client addresses of nodes of a cluster to join; without it the node founds one, or returns to the one it was in.
   */
  readonly join?: readonly NodeAddress[]
  /**
   * A node that is no member waits for a cluster among `join`, or creates one once so many nodes wait
   * (bootstrap-rule.ts).
   */
  readonly bootstrapExpect?: number
  /** Copies besides the master, in a cluster that is founded; default 1. */
  readonly replicas?: number
  /** When changes are safe on disks, in a cluster that is founded; default `everysec`. */
  readonly fsync?: FsyncMode
  /** Votes, but holds no buckets. */
  readonly isVoterOnly?: boolean
  /** Name of what fails together with it: copies lie in different zones. Default: its host. */
  readonly zone?: string
  /** Keeps a data log of the whole cluster; such a node holds no buckets, and keeps its id in the log's folder. */
  readonly dataLog?: DataLogOptions
  /** Port of the HTTP server for those who watch the node; 0 picks a free one, absent: there is none. */
  readonly adminPort?: number
  /** Address that it listens on; default 127.0.0.1. */
  readonly adminHost?: string
  /** What nodes of a cluster must share to talk to each other. */
  readonly secret?: string
  /** Buckets whose only copy went with the last process of this node begin empty. */
  readonly acceptsLoss?: boolean
  /** A thread tells other nodes when this one is busy, so that they wait for it; default true. */
  readonly hasWatchdog?: boolean
  /** The script that makes an RDB for SYNC; absent: that is refused. */
  readonly rdbProgram?: string
  /** It is one of the cores of `kv node start --cores`. */
  readonly core?: CoreOptions
  /** Faults on purpose (KV_PLANT). */
  readonly injectedBugs?: ReadonlySet<string>
  /** Where to dial peers instead of their own address (host:port), so that a tester can stand between (KV_PEER_VIA). */
  readonly peerVia?: ReadonlyMap<string, NodeAddress>
}

/** An origin is a text for people: `--max-memory`, `KV_MAX_MEMORY` or `/etc/kv.conf line 3`. */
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

/** What the file protects (security/protection.ts). Each text is the origin of the directive that asks for it. */
export interface Protection {
  readonly password: string | undefined
  readonly closedTcp: string | undefined
  readonly protectedMode: string | undefined
  readonly disabledCommands: readonly string[]
}

/** The names that CONFIG SET knows. */
export interface KnownSettings {
  readonly changeable: readonly string[]
  /** They have no effect in kv. */
  readonly fixed: readonly string[]
}

export interface TlsSettings {
  /** Paths of files in PEM. */
  readonly cert: string
  readonly key: string
  readonly ca: string
  /** No port takes plain text. */
  readonly isOnly: boolean
  /** Whether clients must show a certificate; `optional`: one that is shown must be good. */
  readonly authClients: 'no' | 'optional' | 'yes'
  /** A client is the user that the common name of its certificate names. */
  readonly isNameUser: boolean
}

export interface CoreOptions {
  readonly place: CorePlace
  /** False: its data dir is only for its id and its votes. */
  readonly keepsData: boolean
  /** Other cores serve the standalone port already: it takes none of those clients before it serves, too. */
  readonly isLate: boolean
}

export interface DataLogOptions {
  /** Made if missing. */
  readonly dir: string
  /** Whether masters wait for its disk. */
  readonly ack: 'async' | 'sync'
  /** A new file after so many bytes. */
  readonly segmentBytes: number
  /** A new file each day (UTC), too. */
  readonly isDaily: boolean
  readonly isCompressed: boolean
  /** What is older is deleted, if the present can be built without it. */
  readonly keepBytes?: number
  readonly keepDays?: number
}

export interface NodeAddress {
  readonly host: string
  readonly port: number
}

/** Why a node stopped; `exitCode` is what its process should exit with. */
export interface NodeExit {
  readonly exitCode: number
  readonly reason: string
}

export interface RunningNode {
  readonly nodeId: string
  /** Where it listens (the port that was picked, if 0 was asked for). */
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
  /** With --cores: each as it was at the start. `nodeId` and `address` are those of the first. */
  readonly cores?: readonly {readonly nodeId: string; readonly port: number; readonly pid: number}[]
  /** Where those who watch it ask; absent without --admin-port. */
  readonly admin?: NodeAddress
  /**
   * Fires the one shutdown event; a second call skips the handover. Resolves when everything has stopped. In such a
   * forced stop the savefile is not written (unless it is nearly done) and clients are cut off; `reason` says what was
   * lost.
   */
  stop(cause: string): Promise<NodeExit>
  /** Names the nodes that this one still waits for after its start, and says why. Null: it is ready. */
  waitReason(): Promise<string | null>
  /** Settles when the node has stopped, whoever asked for it (a signal, SHUTDOWN, stop()). */
  readonly stopped: Promise<NodeExit>
}
