/** Limits that several files of this folder share. The unit comes last in each name. */

/** The most bytes that one session may have in unanswered requests, or in replies that wait for the tunnel. */
export const TUNNEL_SESSION_BYTES = 256 * 1024
/** The most unanswered requests that one session may have. */
export const TUNNEL_SESSION_REQUESTS = 1024
/** The interval at which each end of a tunnel sends a heartbeat. */
export const TUNNEL_HEARTBEAT_MS = 250
/** A client's stream to a master is closed after it has been idle for one to two times this long. */
export const STREAM_IDLE_MS = 10_000
