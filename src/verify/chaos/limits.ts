/** Limits that several files of this folder share. The unit comes last in each name. */

/** The timeout for connecting to a node. */
export const CHAOS_CONNECT_TIMEOUT_MS = 1_000
/** The timeout for a reply, after which the request's outcome is unknown. It is longer than a failover. */
export const CHAOS_REPLY_TIMEOUT_MS = 2_000
/**
 * Replaces both timeouts for clients of a proxy. It is longer than the 10 s that a cluster waits for a busy master,
 * plus the failover after that.
 */
export const CHAOS_PROXY_TIMEOUT_MS = 15_000
/** A request may wait this long without a fault that explains it. A node that is silent for longer counts as failed. */
export const CHAOS_WAIT_MS = 1_000
/** The tester keeps the record of its faults for longer than a client's timeout and the longest excuse together. */
export const CHAOS_RECORD_KEPT_MS = 45_000
/** A key counts as unavailable if no operation on it succeeded for this long. */
export const CHAOS_OUTAGE_MS = 200
/** After the last fault the cluster must be healthy within this, or the run fails. */
export const CHAOS_HEAL_TIMEOUT_MS = 120_000
/**
 * The timeout for one step, such as starting or stopping a process, or finishing the checker. It is several hundred
 * times the usual duration, to allow for busy machines.
 */
export const CHAOS_STEP_TIMEOUT_MS = 180_000
/**
 * A fault that stops a node can take minutes, because the node waits for other faults to end. One that lasts this long
 * is stuck.
 */
export const CHAOS_FAULT_STUCK_MS = 600_000
/** The tester does not start or continue a run with less free disk space than this. */
export const CHAOS_DISK_FREE_BYTES_MIN = 128 * 1024 * 1024
/** A run with fewer good answers is inconclusive. */
export const CHAOS_OPERATIONS_MIN = 500
/**
 * The node name that a history gives to reads from a backup. These reads last until the backup is restored, so their
 * latency is not measured.
 */
export const BACKUP_NODE = 'backup'
