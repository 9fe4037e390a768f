/**
 * The engine's state for one client connection. The driver (src/node) creates it, passes it with each request, and
 * tells the engine when it closes.
 */
import {NO_NODE} from '../../cluster/map/layout.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {User} from '../acl/user.ts'
import type {RunningBatch} from './running-batch.ts'
import type {Command} from '../command/command.ts'
import type {Subscriptions} from './subscriptions.ts'
import type {TrackingState} from './tracking-state.ts'
import type {WrittenBuckets} from './written-buckets.ts'
import type {Watcher} from '../../storage/changes/watches.ts'
import type {Request} from '../../../resp/request.ts'

/** A command that waits for EXEC, with a copy of its arguments. */
export interface QueuedCommand {
  readonly command: Command
  readonly request: Request
}

/** A request that may be sent to one master after the other (older/receipt-keys.ts). */
export interface Attempt {
  /** Names the client's connection in the whole cluster. */
  readonly client: string
  /** Names the request among that client's. */
  readonly request: number
  /** What it has waited for a key at other masters. */
  readonly waitedMs: number
  /** Of a transaction: another master watched keys for it. */
  readonly isWatchLost: boolean
  /** Its client waits no longer: it is answered from its receipt, or handed back. */
  readonly isRecalled: boolean
}

export const NO_BUCKET = -1
export const MANY_BUCKETS = -2

export const REPLY_ON = 0
export const REPLY_OFF = 1
/** Reply to no command up to and including the next one. */
export const REPLY_SKIP_NEXT = 2
export const REPLY_SKIP = 3

export class Session implements Watcher {
  readonly id: number
  /** The id that its client knows. Of a forwarded session: the one that it has on the entry node. */
  clientId: number
  /** `host:port` of the client, and of our end. */
  readonly address: string
  readonly localAddress: string
  /** Unix ms. */
  readonly createdAt: number
  /** Unix ms of the last request. */
  activeAt: number

  /** The index that it has selected; NO_DATABASE: it is a client of the cluster port. */
  database = NO_DATABASE
  /** Of a forwarded session: the id of the node that its client is connected to. Else empty. */
  entryNode = ''
  /** That node's index in the map. */
  entryIndex = NO_NODE
  /** Of a forwarded session whose current request is part of a batch; else null. */
  batch: RunningBatch | null = null
  /** Its current request is of another sender's batch, and must not run here whichever node is master. */
  isPassingOn = false
  /** Of a forwarded session whose next request leaves a receipt key; else null. */
  attempt: Attempt | null = null

  proto: 2 | 3 = 2
  isAuthenticated: boolean
  /** Null: `default`. */
  user: User | null = null
  /** The client is another node (admission/node-talk.ts), and has shown a node's certificate. */
  isNode = false
  hasNodeCertificate = false
  /** It came by --tls-port, and is told those of other nodes. */
  isOfTlsPort = false
  /**
   * It came by --sentinel-port, and has only a sentinel's commands. `isAuthenticated` is about that port's password.
   */
  isOfSentinelPort = false
  /** It came by --replica-port: a standalone port that calls itself a replica. */
  isOfReplicaPort = false
  /** It came by a Unix socket. */
  isLocal = false
  name = ''
  libraryName = ''
  libraryVersion = ''
  lastCommand = 'NULL'
  replyMode = REPLY_ON
  /** The request that is answered later (WAITING) fell under CLIENT REPLY OFF or SKIP: its answer is not sent. */
  isAnswerMuted = false
  isReadonly = false
  isNoEvict = false
  isNoTouch = false
  isMonitor = false
  /**
   * Its commands have run before, on another server, so no size limit applies. Keys and fields whose time has come are
   * still there for them, until one of them deletes those.
   */
  isOfOtherServer = false
  /** Asked for SMIGRATED pushes (CLIENT MAINT_NOTIFICATIONS ON). */
  wantsMaintenance = false
  capabilities: readonly string[] = []
  /** What it has told REPLCONF or PSYNC that it wants of a SYNC. */
  syncWish: 'all' | 'functions' | 'replication' = 'all'
  /** The reply was the last one: close when it is sent. */
  closesAfterReply = false
  /** Why the node closes the connection on purpose; null: it does not. A proxy then closes its own client too. */
  closeReason: string | null = null
  /** The secret name that `kv proxy` has given this connection (protocol/proxy-talk.ts); null: it is not a proxy's. */
  proxyToken: string | null = null
  /** A proxy has just moved the client here, so any node may still have its messages under way. */
  hasMoved = false

  inTransaction = false
  /**
   * The entry node repeats what a transaction on another node did to the session. The replies are dropped, so none may
   * come later.
   */
  isReplaying = false
  /** A command could not be queued: EXEC will refuse. */
  isTransactionBad = false
  /** At EXEC memory was full and nothing could be evicted: the transaction's scripts may not add data. */
  isOutOfMemory = false
  queue: QueuedCommand[] = []
  /** About what the queue takes. */
  queuedBytes = 0
  /** Bucket of the queued keys, NO_BUCKET or MANY_BUCKETS. */
  transactionBucket = NO_BUCKET
  /** What the last SELECT in the queue will select, or NO_DATABASE. */
  queuedDatabase = NO_DATABASE

  /** How long its blocked request has executed so far, without the waiting, us. */
  blockedUs = 0

  /** What it was sent and has not read, and what waits to be sent, bytes: as of the last second. */
  owedBytes = 0
  /** The connection is gone, or will be as soon as it was sent its last reply. */
  isGone = false
  /** Invalidations of others come here, or did once. */
  isRedirectTarget = false
  /** Null: its client keeps nothing that it must be told of. */
  tracking: TrackingState<Session> | null = null
  /** Null: it is subscribed to nothing. */
  subscriptions: Subscriptions | null = null

  /** Null: it has not written through the cluster port. */
  written: WrittenBuckets | null = null

  /** It has sent a command for a database since its last INFO keyspace, so the next one must be up to date. */
  hasUsedDatabase = false

  readonly watched = new Set<string>()
  isDirty = false
  /** That of its watched keys, NO_DATABASE or MANY_DATABASES, and whether another node watches some for it. */
  watchedDatabase = NO_DATABASE
  watchesElsewhere = false
  /** In the spread database: that of its watched keys, NO_BUCKET or MANY_BUCKETS. */
  watchedBucket = NO_BUCKET

  constructor(id: number, address: string, localAddress: string, now: number, isAuthenticated: boolean) {
    this.id = id
    this.clientId = id
    this.address = address
    this.localAddress = localAddress
    this.createdAt = now
    this.activeAt = now
    this.isAuthenticated = isAuthenticated
  }
}
