/** Limits that several files of the proxy share. The unit comes last in each name. */

/** The most bytes of one client's requests that may be in flight. A single request may exceed it. */
export const FLIGHT_BYTES_MAX = 256 * 1024
/** The proxy stops reading one long reply from a node while the client has this many bytes of it to read. */
export const UNREAD_BYTES_MAX = 256 * 1024
/** After its session has ended, a client that reads none of its remaining replies for this long is disconnected. */
export const STALL_MS = 60_000
/**
 * A reply up to this size is buffered until it is complete, so that the request can be retried if the node is lost. A
 * longer reply is relayed as it arrives.
 */
export const KEPT_REPLY_BYTES_MAX = 1024 * 1024
/** The time limit from dialling a node to the end of the handshake. */
export const CONNECT_MS = 2_000

/**
 * How long a write that may have run waits for a master. An application cannot recover from `outcome unknown`, so this
 * is long enough for two outages in a row.
 */
export const DOUBT_PATIENCE_MS = 10_000
/** How long a request waits for a silent node when no other node can confirm that it is only busy. */
export const SILENT_PATIENCE_MS = 15_000
