/** Limits that several files of this folder share. The unit comes last in each name. */

/** Elements of one aggregate in a reply. */
export const REPLY_ITEMS_MAX = 2 ** 31
/** A client gives up on a TCP connection that is not there after this. */
export const CLIENT_CONNECT_TIMEOUT_MS = 2_000
/** A client that says goodbye does not wait longer than this for the answer. */
export const CLIENT_GOODBYE_TIMEOUT_MS = 1_000
/** `MOVED` replies that a client follows for one request before it hands the error to its caller. */
export const CLIENT_REDIRECTS_MAX = 8
/** An operation that waits for the cluster looks again at least this often. */
export const CLIENT_RETRY_MAX_MS = 250
/** A subscription asks its node for a sign of life this often. */
export const CLIENT_PING_INTERVAL_MS = 5_000
/** Keys or fields that a scan asks for at a time, unless told otherwise. */
export const CLIENT_SCAN_COUNT = 500
/** One read from a client's socket; all connections of the process share the buffer. */
export const CLIENT_READ_BYTES = 64 * 1024
