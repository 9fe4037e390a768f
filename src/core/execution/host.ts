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
  /** As it was when the node began to write, or when old files went last. */
  readonly baseBytes: number
  /** Appended and not durable. */
  readonly pendingBytes: number
  /** False: old files could not be removed. */
  readonly isUpkeepOk: boolean
  /**
   * By BGREWRITEAOF: those that succeeded; whole seconds that the last one took and the running one has taken, -1:
   * there is none.
   */
  readonly rewrites: {readonly count: number; readonly lastS: number; readonly currentS: number}
}

/** Reading a log into memory, from unix ms on. */
export interface LoadingFacts {
  readonly startedAt: number
  readonly totalBytes: number
  readonly loadedBytes: number
}

/** Facts of the running process that INFO reports and the engine cannot know. Bytes, ms, counts. */
export interface HostFacts {
  readonly processId: number
  /** 40 hex digits, others at each start. */
  readonly runId: string
  readonly host: string
  readonly port: number
  readonly standalonePort?: number | undefined
  readonly sentinelPort?: number | undefined
  readonly replicaPort?: number | undefined
  readonly peerPort: number
  /** Other machines reach it. */
  readonly isReachable: boolean
  /** Peers must know the cluster's secret. */
  readonly hasSecret: boolean
  /** Absent: it has no certificate. `expiresAt`: unix ms. */
  readonly tls?: {readonly isOnly: boolean; readonly expiresAt: number}
  /** Where others of its cluster are or were, as it was told or has written down; absent: nobody is known. */
  readonly othersAt?: readonly {readonly host: string; readonly port: number}[]
  /** The node's last process handed all its buckets over, and left the cluster. */
  readonly hasLeft?: boolean
  readonly startedAt: number
  /** Name, release and machine of the operating system. */
  readonly system: string
  /** These two cost system calls, so they are read only on demand. `systemBytes` is the memory of the machine. */
  memory(): {readonly systemBytes: number; readonly residentBytes: number; readonly heapBytes: number}
  /** In microseconds: of the process, and the part of it that the engine's thread took. */
  cpu(): Readonly<Record<'process' | 'thread', {readonly user: number; readonly system: number}>>
  readonly connectionsReceived: number
  readonly connectionsRejected: number
  /** Clients that were cut off because they did not read. */
  readonly connectionsTooSlow: number
  /** Clients that were disconnected at `maxmemory-clients`. */
  readonly connectionsEvicted: number
  readonly maxClients: number
  readonly bytesIn: number
  readonly bytesOut: number
  /** From and to clients, over the last second. */
  readonly bytesInPerSecond: number
  readonly bytesOutPerSecond: number
  readonly operationsPerSecond: number
  /** Turns of the event loop, and the time that it was busy; both over the last second, too. */
  readonly loopCycles: number
  readonly loopBusyUs: number
  readonly loopCyclesPerSecond: number
  readonly loopBusyUsPerCycle: number
  readonly executable: string
  readonly saveFile: string
  readonly dataDir: string
  /** The files in which this node keeps what it holds; absent: there are none. */
  readonly ownLog?: OwnLogFacts
  /** Absent: it does not read them now. */
  readonly loading?: LoadingFacts
  /** Of the savefile: a save is running; Unix seconds of the last good one; did the last one succeed. */
  readonly isSaving: boolean
  readonly lastSaveAt: number
  readonly lastSaveOk: boolean
  readonly changesSinceSave: number
  /** Saves that succeeded; whole seconds that the last one took and the running one has taken, -1: there is none. */
  readonly saves: number
  readonly lastSaveTookS: number
  readonly thisSaveTakesS: number
}

export interface ShutdownOptions {
  /** `save`: write the savefile; `nosave`: do not; `default`: if one was given at start. */
  readonly mode: 'default' | 'save' | 'nosave'
  readonly isNow: boolean
  readonly isForced: boolean
  /**
   * `restart`: the node stays a member, and will return. `cluster`: all nodes stop in place. Absent: it leaves its
   * cluster.
   */
  readonly kind?: 'restart' | 'cluster'
  /** The client gets a reply at the end, which says what has become of the node's buckets. */
  readonly wantsReport?: boolean
  /** The exit code asks the process's supervisor to start it again. */
  readonly wantsRespawn?: boolean
}

export type ShutdownResult = {readonly error: string} | {readonly report: string}

export interface ProcessSetting {
  readonly get: () => string
  /** Returns what is wrong with the value, in Redis' words, or null. */
  readonly set: (value: string) => string | null
  /** It keeps the value of the start. */
  readonly scope?: 'fixed'
}

/** Requests for another server, each of which is answered with one line. */
export interface ServerCall {
  readonly host: string
  readonly port: number
  /** A connection is used again only by calls with the same identity: it stays logged in. */
  readonly identity: string
  /** The longest silence. */
  readonly timeoutMs: number
  readonly bytes: readonly Buffer[]
  readonly replies: number
}

export interface ServerReplies {
  /** With their signs. */
  readonly lines: readonly string[]
  /** Why some are missing, in Redis' words; null if none is. */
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
   * Answers a request for which `execute` said WAITING; the session then goes on with its next one. Handlers use
   * `Context.defer`.
   */
  complete(session: Session, write: (out: ReplyWriter) => void): void
  /**
   * As `complete`, for a reply too large to be copied at once: these bytes, one after the other, which are the host's
   * now.
   */
  completeWith(session: Session, pieces: readonly Buffer[]): void
  /** Answers a SYNC that is WAITING, and then calls `done`. */
  sendRdb(session: Session, wish: RdbWish, done: () => void): void
  /** A session whose request was PARKED may try it again. */
  wake(session: Session): void
  /** Sends an out-of-band message to a session. */
  push(session: Session, write: (out: ReplyWriter) => void): void
  sessions(): Iterable<Session>
  /** Absent in a host without sockets. */
  readonly clientLimits?: ClientLimits
  /** Makes a tunnel of the session's connection, from its next input on. False: it has no socket of its own. */
  openTunnel?(session: Session): boolean
  /** Closes the connection, after its replies are sent. */
  close(session: Session): void
  /** For MIGRATE. `done` is called later, once. */
  callServer(call: ServerCall, done: (replies: ServerReplies) => void): void
}

/** The node's files. Each function returns an error text if it cannot begin; otherwise it calls `done` later, once. */
export interface StorageHost {
  /** Null: none was named. */
  readonly usersFile: UsersFile | null
  /** Reads the data log from a place on. `done` gets the page or an error text. */
  readLog(from: LogPlace, bytes: number, done: (page: LogPage | string) => void): string | null
  save(done: (error: string | null) => void): string | null
  /** Begins to replace the files of the node's own log by new images. */
  rewriteLog(): string | null
}

/** The process that the engine runs in. */
export interface ProcessHost {
  /** In which long scripts run. */
  readonly scriptThreads: ScriptThreads
  /** The settings that only the process knows, by their names in CONFIG. */
  readonly settings: ReadonlyMap<string, ProcessSetting>
  /** Bytes that nobody can guess, unlike the engine's own chance. */
  secretBytes(count: number): Buffer
  /** There is work for `Engine.work` beyond what ticks do. */
  requestWork(): void
  /**
   * Begins the orderly stop, or returns an error text. `done` gets the error if the node goes on; otherwise the
   * session's connection ends after it.
   */
  shutdown(session: Session, options: ShutdownOptions, done: (result: ShutdownResult) => void): string | null
  /** This node, alone and empty, joins the cluster of the node at this address. */
  meet(host: string, port: number, done: (error: string | null) => void): void
  facts(): HostFacts
  /** Processor time that the engine's thread has taken, ms; a made-up process takes none. */
  cpuMs(): number
  /** Unix ms at this moment, for a script. Everything else uses the time of the input. */
  unixMs(): number
  /** A request, job or call has thrown (faults/faults.ts). `place` names it. */
  fault(error: unknown, place: string): void
  /** Ends the process at once, as a crash would. */
  exit(reason: string): void
  /** Writes a line to the node's log. Without a topic it is a script's. */
  log(level: 'debug' | 'info' | 'warn', text: string, topic?: string): void
}

export interface Host extends ConnectionHost, StorageHost, ProcessHost {}
