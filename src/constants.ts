/**
 * The limits that users meet or that several layers share, with the unit last in each name. Relations between them are
 * asserted at load, below. A constant with one user belongs in that user's file.
 */
import {assert} from './base/assert.ts'

/** Partitions of the key space: CRC16(key) mod this, as Redis Cluster's hash slots. */
export const BUCKET_COUNT = 16_384

/** Our own version, shown by `kv --version` and in `INFO` as `kv_version`. */
export const KV_VERSION = '0.10.0'
/** The Redis version that kv reports. Clients detect features by it: redis-py refuses client-side caching below 7.4. */
export const REDIS_COMPAT_VERSION = '7.4.0'

/** Default client port. */
export const DEFAULT_PORT = 7379
/** The port on which applications look for Redis. */
export const REDIS_PORT = 6379
/** The peer port is the client port plus this, unless it is given. */
export const PEER_PORT_OFFSET = 10_000
/**
 * The number of databases on the standalone port. The longest tag, `{1023}`, just fits over the RESP bytes that precede
 * a key in a request, so a key can be tagged in place.
 */
export const DATABASES_DEFAULT = 16
export const DATABASES_MAX = 1024

/** Follows LOADING in the replies of a node that waits with --bootstrap-expect. */
export const WAITS_FOR_CLUSTER = 'waiting to create or join a cluster'
/** Keys that SWAPDB may move inside a transaction, in which it cannot wait for the cluster. */
export const SWAPPED_KEYS_MAX = 100_000

/** One read from a socket; all connections share the buffer. An argument that is larger has a buffer of its own. */
export const SHARED_READ_BYTES = 64 * 1024
/** Arguments in one request, the command's name included. Redis: 1024 * 1024. */
export const REQUEST_ARGS_MAX = 1_048_576
/** One argument. Redis: proto-max-bulk-len, 512 MB. */
export const BULK_BYTES_MAX = 512 * 1024 * 1024
/** An inline request or a protocol header line. Redis: PROTO_INLINE_MAX_SIZE. */
export const INLINE_BYTES_MAX = 64 * 1024
/** Bytes of one not yet complete request that a connection may hold. Redis: client-query-buffer-limit, 1 GB. */
export const REQUEST_BYTES_MAX = 1024 * 1024 * 1024
/** The approximate memory that the queued commands of one transaction may use until EXEC. */
export const TRANSACTION_BYTES_MAX = 1024 * 1024 * 1024
/** Reply bytes that a client has not read. A client that is above this and sends another request is disconnected. */
export const UNREAD_REPLY_BYTES_MAX = 512 * 1024 * 1024
/** The same for a subscriber, as in Redis: the hard limit, the soft limit, and how long it may exceed the soft one. */
export const UNREAD_MESSAGE_BYTES_MAX = 32 * 1024 * 1024
export const UNREAD_MESSAGE_BYTES_SOFT = 8 * 1024 * 1024
export const UNREAD_MESSAGE_SOFT_MS = 60_000
/**
 * One reply, together with a pipeline's earlier replies in the same buffer. A command whose reply would be larger
 * closes the connection. The client library also accepts no larger reply.
 */
export const REPLY_BYTES_MAX = 1024 * 1024 * 1024
/** A client connection that is idle for this long gets a TCP keepalive probe. Redis: tcp-keepalive. */
export const TCP_KEEPALIVE_S = 300
/** How long a stopping node answers MOVED after its handover, unless --redirect-time says otherwise. */
export const REDIRECT_MS = 2_000
/**
 * A key or the name of a hash field. Earlier versions, which may be in the same cluster, store its length in 24 bits.
 */
export const KEY_BYTES_MAX = 16 * 1024 * 1024 - 1
/** A string value or the value of a hash field. */
export const VALUE_BYTES_MAX = BULK_BYTES_MAX
/** The limits of a JSON document: its text, its nesting, an object's members and a member's name. */
export const JSON_BYTES_MAX = 64 * 1024 * 1024
export const JSON_DEPTH_MAX = 128
export const JSON_MEMBERS_MAX = 1_000_000
export const JSON_NAME_BYTES_MAX = 1024 * 1024
/** The limits of a JSON command: a path's text, its matches, and the reply. */
export const JSON_PATH_BYTES_MAX = 64 * 1024
export const JSON_MATCHES_MAX = 1_000_000
export const JSON_REPLY_BYTES_MAX = 256 * 1024 * 1024
/**
 * The limits of search indexes: their number in a cluster, an index's fields, a vector, and a document's indexed
 * values.
 */
export const SEARCH_INDEXES_MAX = 1_000
export const SEARCH_FIELDS_MAX = 1_024
export const SEARCH_DIMENSIONS_MAX = 32_768
export const SEARCH_DOCUMENT_BYTES_MAX = 8 * 1024 * 1024
/** The limits of an FT command: all its arguments, the text and nesting of a query, LIMIT, and a master's result. */
export const SEARCH_REQUEST_BYTES_MAX = 4 * 1024 * 1024
export const SEARCH_QUERY_BYTES_MAX = 256 * 1024
export const SEARCH_DEPTH_MAX = 128
export const SEARCH_ROWS_MAX = 1_000_000
export const SEARCH_RESULT_BYTES_MAX = 128 * 1024 * 1024
/** The open cursors on a node: their number for one index, and the memory of all. */
export const SEARCH_CURSORS_MAX = 128
export const SEARCH_CURSOR_BYTES_MAX = 256 * 1024 * 1024
/** A suggestion of FT.SUGADD, and its payload. */
export const SUGGESTION_BYTES_MAX = 1024
export const SUGGESTION_PAYLOAD_BYTES_MAX = 1024 * 1024
/** One layer of a Bloom filter, which is one string in Redis' files. */
export const BLOOM_LAYER_BYTES_MAX = VALUE_BYTES_MAX
/** The limits of a list that SORT stores. With many GETs, a short request could need more memory than any node has. */
export const SORT_STORED_ELEMENTS_MAX = 100_000_000
export const SORT_STORED_BYTES_MAX = 1024 * 1024 * 1024

/** A client gives up on a reply after this. */
export const CLIENT_REPLY_TIMEOUT_MS = 10_000
/** Bytes of values that one client of `kv bench` has in flight. */
export const BENCH_BATCH_BYTES_MAX = 256 * 1024 * 1024
/** Largest epoch of a bucket: u32 in a record. */
export const EPOCH_MAX = 2 ** 32 - 1
/** Largest seq of a bucket: 48 bits in a record; at a million writes a second it lasts 8 years. */
export const SEQ_MAX = 2 ** 48 - 1
/** Latest time that a record can carry, unix ms: 48 bits. */
export const TIME_MS_MAX = 2 ** 48 - 1
/** One encoded record: key, field, value, and room for its head. */
export const RECORD_BYTES_MAX = 2 * KEY_BYTES_MAX + VALUE_BYTES_MAX + 64
/** The records of one batch, so that applying it takes about a millisecond. A larger record gets a batch of its own. */
export const RECORD_BATCH_BYTES_MAX = 256 * 1024
/** Memory that a record writer keeps between batches. A buffer that a huge group grew beyond this is released. */
export const RECORD_WRITER_KEEP_BYTES_MAX = 4 * 1024 * 1024
/**
 * Older savefiles that are kept because newer ones lack some of their keys. Above this number, the oldest redundant
 * ones are deleted.
 */
export const SAVEFILES_KEPT_MAX = 5
/** One packet between two nodes: 64 MB of content and room for what the layer above puts in front of it. */
export const PEER_PACKET_BYTES_MAX = 64 * 1024 * 1024 + 64 * 1024
/** The argument or the result of a call between nodes. */
export const CALL_BYTES_MAX = 32 * 1024 * 1024
/** The first pause before a node reconnects to a peer. The pause doubles with each attempt. */
export const PEER_BACKOFF_MS_MIN = 50

/**
 * With `everysec`, after all copies of a bucket died: how long the leader waits for the other copies once the first has
 * returned. The first may lack the last second of changes, and another may have them.
 */
export const RETURN_EVERYSEC_MS = 10_000

/** The delay before a journal that could not be written is opened again. */
export const DISK_RETRY_MS = 1_000

/** How long a request waits for its database to have a reachable master. It then fails with CLUSTERDOWN. */
export const DATABASE_PATIENCE_MS = 5_000
/** A busy node's notices postpone its failover by at most this. */
export const BUSY_MS_MAX = 10_000
/** A blocking command without a reply for so long counts as blocked, even if no master has reported that. */
export const PRESUMED_BLOCKED_MS = 1_000
/** The client name of the connections with which kv's tools and the proxy poll a node. Statistics leave them out. */
export const POLLER_NAME = 'kv-poller'
/**
 * How long a node remembers that a forwarded request has run, and how long it keeps the reply. A running entry node
 * asks for the reply within seconds.
 */
export const RECEIPT_MS = 24 * 3_600_000
export const RECEIPT_REPLY_MS = 60_000
/** A longer reply is not kept in a receipt. */
export const RECEIPT_REPLY_BYTES_MAX = 16 * 1024 * 1024
/** A longer reply is kept only in memory, and not in a journal or data log. */
export const LOGGED_REPLY_BYTES_MAX = 4 * 1024
/** The memory of a node's receipts: their replies, their index and their sessions. */
export const RECEIPT_REPLIES_BYTES_MAX = 128 * 1024 * 1024
export const RECEIPT_ROWS_BYTES_MAX = 64 * 1024 * 1024
export const RETRY_SESSIONS_BYTES_MAX = 64 * 1024 * 1024
/**
 * Retry sessions of one user that a master knows. An entry node needs one for each connection that has a write in
 * flight.
 */
export const RETRY_SESSIONS_MAX = 250_000

/** With `everysec` a change is on the disk after this at the latest, if the disk keeps up. */
export const LOG_LAZY_SYNC_MS = 1_000
/**
 * Unacknowledged bytes that are kept for a peer. Above this, the link breaks, and the peer is removed from the in-sync
 * sets and must sync again.
 */
export const LINK_BUFFER_BYTES_MAX = 256 * 1024 * 1024
/** A packet between nodes; larger messages travel in parts. */
export const LINK_PACKET_BYTES_MAX = 16 * 1024 * 1024
/**
 * A channel name and its message together. They travel in one packet to each other node, and that packet must not delay
 * urgent ones for long.
 */
export const PUBLISH_BYTES_MAX = 32 * 1024 * 1024
/** Keys that are tracked for client-side caching. Redis: tracking-table-max-keys. */
export const TRACKED_KEYS_MAX = 1_000_000
/** Published messages are collected during a turn, and sent to the other nodes early once they reach this size. */
export const RELAY_GATHER_BYTES = 256 * 1024
/**
 * A peer with more queued bytes than this is sent no published messages: they would delay replication and heartbeats.
 */
export const RELAY_QUEUE_BYTES_MAX = 8 * 1024 * 1024
/** A node asks the leader for its lease at least this often. */
export const HEARTBEAT_MS = 100
/** A node that is silent for so long is declared down. */
export const FAILURE_TIMEOUT_MS = 800
/**
 * A lease allows its holder to answer reads; no node is declared down before its last one has run out. The setting
 * `lease-ms` chooses its length.
 */
export const LEASE_MS_DEFAULT = 300
/** A shorter lease would run out between two renewals. */
export const LEASE_MS_MIN = 200
/** Also the length of every lease below feature level 8. */
export const LEASE_MS_MAX = 800
/** The largest share by which the rates of two nodes' clocks may differ. */
export const CLOCK_DRIFT = 0.01
/**
 * The leader waits this much beyond the end of a lease, whatever the lease's length. The margin covers clock drift, and
 * a sleep that is too short to be detected.
 */
export const LEASE_MARGIN_MS = LEASE_MS_MAX * CLOCK_DRIFT
/** A node that has had no lease for this long, more than the slowest failover, is cut off or has no majority. */
export const OUT_OF_TOUCH_MS = 2_000
/** A follower that hears nothing from the leader for between one and two times this long starts an election. */
export const ELECTION_TIMEOUT_MS = 300
/** A copy that owes an acknowledgement for longer is taken out of the in-sync sets of its masters. */
export const ACK_TIMEOUT_MS = 1_000
/** A proposal that has had no visible effect for this long is repeated. */
export const PROPOSAL_RETRY_MS = 250
/** By default the cluster waits this long for a node that restarts, and then rebuilds its copies elsewhere. */
export const AWAY_MS = 5 * 60_000
/** Bytes of snapshots on the way to one peer. */
export const SYNC_WINDOW_BYTES = 512 * 1024
/** The most replicas per bucket that can be configured. */
export const REPLICAS_MAX = 4
/** In-sync copies of a bucket: the most replicas that can be configured, the master, and one that replaces another. */
export const COPIES_MAX = REPLICAS_MAX + 2
/** Nodes of one cluster. The cluster map numbers them with one byte. */
export const MEMBERS_MAX = 250
/** The cores of one `kv node start --cores`. Each is a member of the cluster. */
export const CORES_MAX = 64
/** The nodes of one `kv start` or demo. */
export const LOCAL_NODES_MAX = 20
/** Buckets of one node that the planner has under way at once. */
export const PLAN_BUCKETS_MAX = 512
/** Moves and new replicas fill a node up to this share of its memory limit. The rest is for clients. */
export const MEMORY_COPY_SHARE = 0.9
/** The same for a bucket's last copy, and for missing replicas if all of them then fit. */
export const MEMORY_NEEDED_SHARE = 0.95
/** Voters of the Raft group. */
export const VOTERS_MAX = 5
/** Entries in one message of a Raft leader; a single entry that is larger travels alone. */
export const RAFT_APPEND_BYTES_MAX = 64 * 1024
/** The data of one Raft entry. */
export const RAFT_ENTRY_BYTES_MAX = 16 * 1024 * 1024
/** One message between Raft peers: a snapshot of the cluster map is the largest. */
export const RAFT_MESSAGE_BYTES_MAX = 256 * 1024 * 1024
/** An entry that an operator proposes: room for a list of every other bucket. */
export const CLUSTER_CHANGE_BYTES_MAX = 256 * 1024
/** Files over which the records of a log are spread to rebuild its content; each has its share of the buckets. */
export const REBUILD_PARTITIONS = 64
/** The fields or elements of one key in one request of a replay. */
export const REPLAY_CHUNK_FIELDS_MAX = 500
/** The bytes of those fields or elements. A larger one gets a request of its own. */
export const REPLAY_CHUNK_BYTES_MAX = 1024 * 1024
/** The body of one entry of the data log. */
export const LOG_ENTRY_BYTES_MAX = 1024 * 1024 * 1024
/** A segment of the data log is sealed when it would grow beyond this. */
export const LOG_SEGMENT_BYTES = 64 * 1024 * 1024
/** The smallest segment size. A segment begins with a table of all buckets, which would dominate a smaller one. */
export const LOG_SEGMENT_BYTES_MIN = 1024 * 1024
/** The largest segment size that can be configured. */
export const LOG_SEGMENT_BYTES_MAX = 1024 * 1024 * 1024
/** Entries of the data log that are written together. */
export const LOG_GROUP_ENTRIES_MAX = 512
/** Buckets whose content is hashed in one go. */
export const COPYHASH_BUCKETS_MAX = 128

assert(INLINE_BYTES_MAX < REQUEST_BYTES_MAX, 'an inline request must fit the request buffer')
assert(BULK_BYTES_MAX < REQUEST_BYTES_MAX, 'the largest argument must fit the request buffer')
assert(BULK_BYTES_MAX < REPLY_BYTES_MAX, 'the largest value must fit a reply')
assert((BUCKET_COUNT & (BUCKET_COUNT - 1)) === 0, 'the bucket is taken from a hash with a mask')
assert(KEY_BYTES_MAX < 2 ** 24, 'earlier versions keep key lengths in 24 bits')
assert(RECORD_BYTES_MAX < 2 ** 32, 'lengths in records and batches are u32')
assert(RECORD_BATCH_BYTES_MAX < RECORD_BYTES_MAX, 'only a record alone in its batch may exceed the batch limit')
assert(RECORD_BATCH_BYTES_MAX < RECORD_WRITER_KEEP_BYTES_MAX, 'an ordinary batch must not cost an allocation')
assert(SEQ_MAX <= Number.MAX_SAFE_INTEGER, 'seqs are exact numbers')
assert(HEARTBEAT_MS * 4 < FAILURE_TIMEOUT_MS, 'a node must survive a few lost heartbeats')
assert(LEASE_MS_MAX <= FAILURE_TIMEOUT_MS, 'a leader that has waited for the failure timeout has outwaited every lease')
assert(LEASE_MS_MIN <= LEASE_MS_DEFAULT && LEASE_MS_DEFAULT <= LEASE_MS_MAX, 'the default lease must be allowed')
assert(ELECTION_TIMEOUT_MS > HEARTBEAT_MS * 2, 'one lost heartbeat must not start an election')
assert(LINK_PACKET_BYTES_MAX < LINK_BUFFER_BYTES_MAX, 'a packet must fit what is kept for a peer')
assert(RAFT_APPEND_BYTES_MAX <= RAFT_ENTRY_BYTES_MAX, 'only an entry alone in its message may exceed the limit')
// JSON writes one byte of data with up to 6.
assert(6 * RAFT_ENTRY_BYTES_MAX < RAFT_MESSAGE_BYTES_MAX, 'the largest entry must fit a message')
assert(CLUSTER_CHANGE_BYTES_MAX < RAFT_ENTRY_BYTES_MAX, "an operator's entry must fit the agreed log")
assert(PUBLISH_BYTES_MAX + 2 * RELAY_GATHER_BYTES < PEER_PACKET_BYTES_MAX, 'published messages must fit a packet')
assert(CALL_BYTES_MAX < PEER_PACKET_BYTES_MAX, 'a call must fit a packet')
assert(BUCKET_COUNT % REBUILD_PARTITIONS === 0, 'each partition of a rebuilt log has as many buckets')
assert(RECORD_BYTES_MAX + RECORD_BATCH_BYTES_MAX < LOG_ENTRY_BYTES_MAX, 'the largest record fits an entry of the log')

/** The source of one script or library; compiling it must not hold up a node for long, hence the tokens. */
export const SCRIPT_BYTES_MAX = 1024 * 1024
export const LUA_TOKENS_MAX = 65_536
/** The memory that Lua may use in the thread of a long script, and the length of one Lua string. */
export const SCRIPT_MEMORY_BYTES_MAX = 512 * 1024 * 1024
export const LUA_STRING_BYTES_MAX = 256 * 1024 * 1024
/** Long scripts that a node runs at once; more wait. */
export const SCRIPT_THREADS_MAX = 4
/**
 * The memory that the writes of a long script may use until it ends, including the data to undo them. Their records
 * must fit one log entry.
 */
export const SCRIPT_CHANGES_BYTES_MAX = 960 * 1024 * 1024
/** The changes of a transaction over several buckets on one node. Those of one bucket become the value of a record. */
export const CROSSING_CHANGES_BYTES_MAX = 480 * 1024 * 1024
/** The memory of a value that such a transaction copies to another bucket. */
export const CROSSING_VALUE_BYTES_MAX = 128 * 1024 * 1024
export const LUA_CALL_DEPTH_MAX = 5_000
/**
 * Scripts in the cluster map: all, those that came by EVAL, and the bytes of all. Above a limit the oldest are evicted,
 * those of EVAL first.
 */
export const CATALOG_SCRIPTS_MAX = 10_000
export const CATALOG_EVAL_SCRIPTS_MAX = 500
export const CATALOG_SCRIPT_BYTES_MAX = 8 * 1024 * 1024
/** All libraries of functions; one more is refused. */
export const CATALOG_LIBRARY_BYTES_MAX = 4 * 1024 * 1024
/** The definitions of all search indexes. */
export const CATALOG_INDEX_BYTES_MAX = 1024 * 1024
/** All users with their rules, as they are stored. */
export const USERS_BYTES_MAX = 1024 * 1024
assert(SCRIPT_CHANGES_BYTES_MAX < LOG_ENTRY_BYTES_MAX, 'the records of a script fit an entry of the log')
assert(6 * SCRIPT_BYTES_MAX < CATALOG_SCRIPT_BYTES_MAX, 'the largest script fits the catalog')
assert(
  CATALOG_SCRIPT_BYTES_MAX + CATALOG_LIBRARY_BYTES_MAX + 2 * USERS_BYTES_MAX < RAFT_ENTRY_BYTES_MAX,
  'a cluster is founded with its catalog',
)
