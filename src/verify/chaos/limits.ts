/** Limits that several files of this folder share. The unit comes last in each name. */

/** The tester of consistency (kv chaos): a node that is called must answer within this. */
export const CHAOS_CONNECT_TIMEOUT_MS = 1_000
/** ... and a request; after that nobody knows what became of it. Longer than a failover. */
export const CHAOS_REPLY_TIMEOUT_MS = 2_000
/**
 * Both, for clients of a proxy. Longer than the 10 s that a cluster waits for a busy master, and the failover after
 * that.
 */
export const CHAOS_PROXY_TIMEOUT_MS = 15_000
/** A request may wait so long without a fault that explains it. A node that is silent for longer counts as failed. */
export const CHAOS_WAIT_MS = 1_000
/** The tester keeps the record of its faults for longer than a client's timeout and the longest excuse together. */
export const CHAOS_RECORD_KEPT_MS = 45_000
/** A key that gave no good answer for so long was unavailable. */
export const CHAOS_OUTAGE_MS = 200
/** After the last fault the cluster must be healthy within this, or the run fails. */
export const CHAOS_HEAL_TIMEOUT_MS = 120_000
/**
 * A process that is started or stopped, the checker at the end: none of them may take longer. Some hundred times what
 * is usual, for busy machines.
 */
export const CHAOS_STEP_TIMEOUT_MS = 180_000
/**
 * A fault that stops a node can take minutes, because the node waits for other faults to end. One that lasts this long
 * is stuck.
 */
export const CHAOS_FAULT_STUCK_MS = 600_000
/** The tester does not start, and does not go on, with less room for the files of its cluster. */
export const CHAOS_DISK_FREE_BYTES_MIN = 128 * 1024 * 1024
/** A run with fewer good answers is inconclusive. */
export const CHAOS_OPERATIONS_MIN = 500
/**
 * In a history, the node that answers the reads of a backup. They take as long as its restore, so they are not timed.
 */
export const BACKUP_NODE = 'backup'
