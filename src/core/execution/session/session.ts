/**
 * The engine's state for one client connection. The driver (src/node) creates it, passes it with each request, and
 * tells the engine when it closes.
 */
import {POLLER_NAME} from '../../../constants.ts'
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

export const NO_BUCKET = -1
export const MANY_BUCKETS = -2

export const REPLY_ON = 0
export const REPLY_OFF = 1
/** CLIENT REPLY SKIP: suppresses the reply to this command and to the next one. */
export const REPLY_SKIP_NEXT = 2
export const REPLY_SKIP = 3

export class Session implements Watcher {
  readonly id: number
  /** The id that CLIENT ID reports. A forwarded session has the id of its client on the entry node. */
  clientId: number
  /** `host:port` of the client, and of our end. */
  readonly address: string
  readonly localAddress: string
  /** Unix ms. */
  readonly createdAt: number
  /** Unix ms of the last request. */
  activeAt: number

  /** The index of the selected database. NO_DATABASE for a client of the cluster port. */
  database = NO_DATABASE
  /** For a forwarded session, the id of the node that its client is connected to. Otherwise empty. */
  entryNode = ''
  /** The entry node's index in the cluster map. */
  entryIndex = NO_NODE
  /** The batch that a forwarded session's current request belongs to. Otherwise null. */
  batch: RunningBatch | null = null
  /**
   * True if the current request belongs to another sender's batch and must be forwarded or driven as a transaction,
   * even if this node is its master.
   */
  isPassingOn = false

  proto: 2 | 3 = 2
  isAuthenticated: boolean
  /** Null stands for the user `default`. */
  user: User | null = null
  /**
   * `isNode` is true if the client has logged in as another node (admission/node-talk.ts). `hasNodeCertificate` is true
   * if it presented a node's certificate.
   */
  isNode = false
  hasNodeCertificate = false
  /** True if the client connected to --tls-port. Redirects then name the TLS ports of other nodes. */
  isOfTlsPort = false
  /**
   * True if the client connected to --sentinel-port, which has only a sentinel's commands. `isAuthenticated` then
   * refers to that port's password.
   */
  isOfSentinelPort = false
  /** True if the client connected to --replica-port, a standalone port that reports itself as a replica. */
  isOfReplicaPort = false
  /** True if the client connected over a Unix socket. */
  isLocal = false
  name = ''
  libraryName = ''
  libraryVersion = ''
  lastCommand = 'NULL'
  replyMode = REPLY_ON
  /** True if the WAITING request was sent under CLIENT REPLY OFF or SKIP, so that its deferred reply is dropped. */
  isAnswerMuted = false
  /** True while CLIENT PAUSE holds the session's request on this node. If the client closes, it is dropped. */
  isPaused = false
  isReadonly = false
  isNoEvict = false
  isNoTouch = false
  isMonitor = false
  /**
   * True if the session replays commands that have already run on another server. No size limit applies to them, and
   * they still see expired keys and fields until a replayed command deletes those.
   */
  isOfOtherServer = false
  /** True if the client asked for SMIGRATED pushes (CLIENT MAINT_NOTIFICATIONS ON). */
  wantsMaintenance = false
  capabilities: readonly string[] = []
  /** The kind of SYNC that the client has asked for with REPLCONF or PSYNC. */
  syncWish: 'all' | 'functions' | 'replication' = 'all'
  /** True if the connection must be closed once the current reply is sent. */
  closesAfterReply = false
  /**
   * The reason if the node closes the connection on purpose, or else null. With a reason, a proxy closes its own client
   * too.
   */
  closeReason: string | null = null
  /**
   * The secret token that `kv proxy` has given this connection (protocol/proxy-talk.ts). Null if the client is not a
   * proxy.
   */
  proxyToken: string | null = null
  /**
   * True if a proxy has just moved the client here, so that messages it published may still be in flight from any node.
   */
  hasMoved = false
  /** The number of a published message that the session's next replies must wait for, or 0. The gate resets it. */
  awaitedMessage = 0
  /** True while a proxy restores the subscriptions that a stopping node has handed over. */
  isResubscribing = false

  inTransaction = false
  /**
   * True while the entry node replays the session changes of a transaction that ran on another node. The replies are
   * dropped, so no command may defer its reply.
   */
  isReplaying = false
  /** True if a command could not be queued, so that EXEC will fail. */
  isTransactionBad = false
  /** True if memory was full at EXEC and nothing could be evicted. The transaction's scripts may then not add data. */
  isOutOfMemory = false
  queue: QueuedCommand[] = []
  /** The approximate memory that the queue takes. */
  queuedBytes = 0
  /** Bucket of the queued keys, NO_BUCKET or MANY_BUCKETS. */
  transactionBucket = NO_BUCKET
  /** The database that the last queued SELECT will select, or NO_DATABASE. */
  queuedDatabase = NO_DATABASE

  /** The CPU time that the session's blocked request has used so far, in microseconds. Waiting does not count. */
  blockedUs = 0

  /** The output bytes that this node still buffers for the client. Updated once a second. */
  owedBytes = 0
  /** True if the connection is closed, or will be closed after its last reply. */
  isGone = false
  /** True if another session redirects its invalidations to this one, or once did. */
  isRedirectTarget = false
  /** Null while CLIENT TRACKING is off. */
  tracking: TrackingState<Session> | null = null
  /** Null if the session has no subscriptions. */
  subscriptions: Subscriptions | null = null

  /** The buckets written, for WAIT. Null if the session has not written through the cluster port. */
  written: WrittenBuckets | null = null

  /** True if the session has used a database since its last INFO keyspace, so that the next one must be up to date. */
  hasUsedDatabase = false

  /** A script that was undone because it needs other buckets. Routing takes it from here. */
  strayed: QueuedCommand | null = null

  readonly watched = new Set<string>()
  isDirty = false
  /**
   * The database of the watched keys, or NO_DATABASE or MANY_DATABASES. `watchesElsewhere` is true if another node
   * watches some of them.
   */
  watchedDatabase = NO_DATABASE
  watchesElsewhere = false
  /** In the spread database: the bucket of the watched keys, or NO_BUCKET or MANY_BUCKETS. */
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

/** True for a connection with which kv watches a node. Statistics and the slow log leave its requests out. */
export function isPoller({name}: Pick<Session, 'name'>): boolean {
  return name === POLLER_NAME
}
