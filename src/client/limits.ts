/** Limits that several files of this folder share. The unit comes last in each name. */

/** Elements of one aggregate in a reply. */
export const REPLY_ITEMS_MAX = 2 ** 31
/** The default time limit for establishing a TCP connection. */
export const CLIENT_CONNECT_TIMEOUT_MS = 2_000
/** How long a closing client waits for the reply to GOODBYE. */
export const CLIENT_GOODBYE_TIMEOUT_MS = 1_000
/** `MOVED` replies that a client follows for one request before it hands the error to its caller. */
export const CLIENT_REDIRECTS_MAX = 8
/** The longest pause between two tries of an operation. */
export const CLIENT_RETRY_MAX_MS = 250
/** How often a subscription pings its node. */
export const CLIENT_PING_INTERVAL_MS = 5_000
/** The default COUNT of a scan. */
export const CLIENT_SCAN_COUNT = 500
/** One read from a client's socket; all connections of the process share the buffer. */
export const CLIENT_READ_BYTES = 64 * 1024
