/** Limits that several files of the proxy share. The unit comes last in each name. */

/** Bytes of one client's requests that are in flight. One request may have more. */
export const FLIGHT_BYTES_MAX = 256 * 1024
/** The proxy stops reading one long reply from a node while the client has this many bytes of it to read. */
export const UNREAD_BYTES_MAX = 256 * 1024
/** A client whose session has ended is cut if it reads none of its last replies for so long. */
export const STALL_MS = 60_000
/** A reply is kept until it is complete, so that it can be asked for again. A longer one is relayed as it arrives. */
export const KEPT_REPLY_BYTES_MAX = 1024 * 1024
/** From dialling a node to the end of the handshake. */
export const CONNECT_MS = 2_000

/**
 * How long a write that may have run waits for a master. No application can repair `outcome unknown`, so it is long
 * enough for two outages in a row.
 */
export const DOUBT_PATIENCE_MS = 10_000
/** How long a request waits for a silent node when no other node can say whether that one is only busy. */
export const SILENT_PATIENCE_MS = 15_000
