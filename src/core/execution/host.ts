/**
 * The engine's only interface to the outside. `src/node` implements it with sockets and disks, the simulator with
 * simulated ones. The engine calls these functions during `execute`, `work` and `tick`, so none of them may call back
 * into it.
 */
import type {ClientLimits} from '../../protocol/client-limits.ts'
import type {RdbWish} from '../../rdb/order.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {ScriptThreads} from './script-threads.ts'
import type {UsersFile} from './acl/users-file.ts'
import type {Session} from './session/session.ts'

export interface OwnLogFacts {
  readonly bytes: number
  /** The log's size when the node began to write it, or when old files were last deleted. */
  readonly baseBytes: number
  /** Bytes that are appended but not yet durable. */
  readonly pendingBytes: number
  /** False if old files could not be deleted. */
  readonly isUpkeepOk: boolean
  /**
   * Runs of BGREWRITEAOF: how many succeeded, and the whole seconds that the last and the current one have taken. A
   * time is -1 if there is no such run.
   */
  readonly rewrites: {readonly count: number; readonly lastS: number; readonly currentS: number}
}

/** The progress of loading a log into memory. `startedAt` is in Unix ms. */
export interface LoadingFacts {
  readonly startedAt: number
  readonly totalBytes: number
  readonly loadedBytes: number
}

/** Facts of the running process that INFO reports and the engine cannot know. Bytes, ms, counts. */
export interface HostFacts {
  readonly processId: number
  /** 40 hex digits, which change at each start. */
  readonly runId: string
  readonly host: string
  readonly port: number
  readonly standalonePort?: number | undefined
  readonly sentinelPort?: number | undefined
  readonly replicaPort?: number | undefined
  readonly peerPort: number
  /** True if other machines can connect to this node. */
  readonly isReachable: boolean
  /** True if peers must authenticate with the cluster secret. */
  readonly hasSecret: boolean
  /** Absent if the node has no certificate. `expiresAt` is in Unix ms. */
  readonly tls?: {readonly isOnly: boolean; readonly expiresAt: number}
  /**
   * Addresses of other cluster members: the ones that do not answer, or else all that this node knows. Absent if it
   * knows none.
   */
  readonly othersAt?: readonly {readonly host: string; readonly port: number}[]
  /** The node's last process handed all its buckets over, and left the cluster. */
  readonly hasLeft?: boolean
  readonly startedAt: number
  /** Name, release and machine of the operating system. */
  readonly system: string
  /** `memory` and `cpu` cost system calls, so they are read only on demand. `systemBytes` is the machine's memory. */
  memory(): {readonly systemBytes: number; readonly residentBytes: number; readonly heapBytes: number}
  /** CPU time in microseconds, of the whole process and of the engine's thread. */
  cpu(): Readonly<Record<'process' | 'thread', {readonly user: number; readonly system: number}>>
  readonly connectionsReceived: number
  readonly connectionsRejected: number
  /** Clients that were disconnected because they did not read their replies. */
  readonly connectionsTooSlow: number
  /** Clients that were disconnected at `maxmemory-clients`. */
  readonly connectionsEvicted: number
  readonly maxClients: number
  readonly bytesIn: number
  readonly bytesOut: number
  /** Client traffic during the last second. */
  readonly bytesInPerSecond: number
  readonly bytesOutPerSecond: number
  readonly operationsPerSecond: number
  /** Turns of the event loop and its busy time: first the totals, then the values for the last second. */
  readonly loopCycles: number
  readonly loopBusyUs: number
  readonly loopCyclesPerSecond: number
  readonly loopBusyUsPerCycle: number
  readonly executable: string
  readonly saveFile: string
  readonly dataDir: string
  /** The node's own log on disk. Absent if it keeps none. */
  readonly ownLog?: OwnLogFacts
  /** Absent unless the node is loading its log now. */
  readonly loading?: LoadingFacts
  /**
   * The savefile's state: whether a save is running, the Unix seconds of the last successful save, and whether the last
   * save succeeded.
   */
  readonly isSaving: boolean
  readonly lastSaveAt: number
  readonly lastSaveOk: boolean
  readonly changesSinceSave: number
  /**
   * The number of successful saves, and the whole seconds that the last and the current save have taken. A time is -1
   * if there is no such save.
   */
  readonly saves: number
  readonly lastSaveTookS: number
  readonly thisSaveTakesS: number
}

export interface ShutdownOptions {
  /** `save` writes the savefile and `nosave` does not. `default` writes it if one was configured at startup. */
  readonly mode: 'default' | 'save' | 'nosave'
  readonly isNow: boolean
  readonly isForced: boolean
  /**
   * With `restart` the node stays a member and will return. With `cluster` all nodes stop and keep their buckets. If
   * absent, the node leaves its cluster.
   */
  readonly kind?: 'restart' | 'cluster'
  /** The client gets a final reply that reports what happened to the node's buckets. */
  readonly wantsReport?: boolean
  /** The exit code asks the process's supervisor to start it again. */
  readonly wantsRespawn?: boolean
}

export type ShutdownResult = {readonly error: string} | {readonly report: string}

export interface ProcessSetting {
  readonly get: () => string
  /** Applies the value. Returns Redis' error text if the value is invalid, or else null. */
  readonly set: (value: string) => string | null
  /** A `fixed` setting keeps the value that it had at startup. */
  readonly scope?: 'fixed'
}

/** Requests for another server, each of which is answered with one line. */
export interface ServerCall {
  readonly host: string
  readonly port: number
  /** A connection stays logged in, so only calls with the same identity reuse it. */
  readonly identity: string
  /** The call fails when the server is silent for this long. */
  readonly timeoutMs: number
  readonly bytes: readonly Buffer[]
  readonly replies: number
}

export interface ServerReplies {
  /** The reply lines, each with its leading `+` or `-`. */
  readonly lines: readonly string[]
  /** Why some replies are missing, in Redis' wording. Null if all arrived. */
  readonly failure: 'connecting to the client' | 'reading to target instance' | null
}

/** A page of a data log, as DATALOG READ returns it. */
export interface LogPage {
  readonly next: LogPlace
  readonly lastSegment: number
  readonly entries: readonly (LogPlace & {readonly time: number; readonly kind: number; readonly body: Buffer})[]
}

interface LogPlace {
  readonly segment: number
  readonly offset: number
}

/** The connections of clients. */
export interface ConnectionHost {
  /**
   * Answers a request for which `execute` returned WAITING. The session then continues with its next request. Handlers
   * use `Context.defer` instead.
   */
  complete(session: Session, write: (out: ReplyWriter) => void): void
  /**
   * Like `complete`, for a reply that is too large to copy at once. The host sends the pieces in order, and takes
   * ownership of them.
   */
  completeWith(session: Session, pieces: readonly Buffer[]): void
  /** Answers a SYNC that is WAITING, and then calls `done`. */
  sendRdb(session: Session, wish: RdbWish, done: () => void): void
  /** Lets a session retry its PARKED request. */
  wake(session: Session): void
  /** Sends an out-of-band message to a session. */
  push(session: Session, write: (out: ReplyWriter) => void): void
  sessions(): Iterable<Session>
  /** Absent in a host without sockets. */
  readonly clientLimits?: ClientLimits
  /**
   * Turns the session's connection into a tunnel, from its next input on. Returns false if the session has no socket of
   * its own.
   */
  openTunnel?(session: Session): boolean
  /** Closes the connection, after its replies are sent. */
  close(session: Session): void
  /** Sends requests to another server, for MIGRATE. `done` is called later, once. */
  callServer(call: ServerCall, done: (replies: ServerReplies) => void): void
}

/** Decides when a savefile ends, which until then follows the changes of its buckets. */
export interface SaveEnding {
  /** True while the file must add the buckets that the node begins to serve. */
  readonly takesNewBuckets: boolean
  /** Asked again and again, whenever the file has all buckets. With true, the file ends at this moment. */
  isDue(): boolean
  /** Known from then on. The files of one moment have the same one (record/save-mark.ts). */
  readonly saveId: string
  /** Reports what has come of the file. `done` gets the reason if the other masters' files do not go with it. */
  settle(error: string | null, done: (problem: string | null) => void): void
}

/** The node's files. Each function returns an error text if it cannot begin; otherwise it calls `done` later, once. */
export interface StorageHost {
  /** Null if no users file is configured. */
  readonly usersFile: UsersFile | null
  /** Reads the data log from position `from` on. `done` gets the page or an error text. */
  readLog(from: LogPlace, bytes: number, done: (page: LogPage | string) => void): string | null
  save(done: (error: string | null) => void, ending?: SaveEnding): string | null
  /** Starts to replace the files of the node's own log with new snapshots. */
  rewriteLog(): string | null
}

/** The process that the engine runs in. */
export interface ProcessHost {
  /** The threads in which long scripts run. */
  readonly scriptThreads: ScriptThreads
  /** The settings that only the process knows, by their names in CONFIG. */
  readonly settings: ReadonlyMap<string, ProcessSetting>
  /** Returns unpredictable random bytes. The engine's own generator is seeded, and unfit for secrets. */
  secretBytes(count: number): Buffer
  /** Asks the driver to call `Engine.work` soon. */
  requestWork(): void
  /**
   * Starts a graceful shutdown, or returns an error text. If the shutdown fails and the node keeps running, `done` gets
   * the error. Otherwise the session's connection closes after `done`.
   */
  shutdown(session: Session, options: ShutdownOptions, done: (result: ShutdownResult) => void): string | null
  /** Joins this node, which must be alone and empty, to the cluster of the node at this address. */
  meet(host: string, port: number, done: (error: string | null) => void): void
  facts(): HostFacts
  /** CPU time that the engine's thread has used, in ms. A simulated process uses none. */
  cpuMs(): number
  /** Unix ms at this moment, for a script. Everything else uses the time of the input. */
  unixMs(): number
  /** Reports that a request, job or call has thrown (faults/faults.ts). `place` names that work. */
  fault(error: unknown, place: string): void
  /** Ends the process at once, as a crash would. */
  exit(reason: string): void
  /** Writes a line to the node's log. A line without a topic comes from a script. */
  log(level: 'debug' | 'info' | 'warn', text: string, topic?: string): void
}

export interface Host extends ConnectionHost, StorageHost, ProcessHost {}
