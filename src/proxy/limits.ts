/** Limits that several files of the proxy share. The unit comes last in each name. */

/** Bytes of one client's requests that are in flight. One request may have more. */
export const FLIGHT_BYTES_MAX = 256 * 1024
/** When a client has this many bytes of replies to read, the proxy stops reading from its node. */
export const UNREAD_BYTES_MAX = 256 * 1024
/** The same for a client that may be unable to read until it has written its whole pipeline, and for all such clients together. */
export const PIPELINE_UNREAD_BYTES_MAX = 64 * 1024 * 1024
export const ALL_UNREAD_BYTES_MAX = 256 * 1024 * 1024
/** A client that the proxy can neither read from nor write to for so long is disconnected. */
export const STALL_MS = 60_000
/** A reply is kept until it is complete, so that it can be asked for again. A longer one is relayed as it arrives. */
export const KEPT_REPLY_BYTES_MAX = 1024 * 1024
/** From dialling a node to the end of the handshake. */
export const CONNECT_MS = 2_000

/** How long a write that may have run waits for a master. No application can repair `outcome unknown`, so it is long enough for two outages in a row. */
export const DOUBT_PATIENCE_MS = 10_000
