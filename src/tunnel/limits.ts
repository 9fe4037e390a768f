/** Limits that several files of this folder share. The unit comes last in each name. */

/** Bytes of unanswered requests, or of replies that wait for the tunnel, that one session may have. */
export const TUNNEL_SESSION_BYTES = 256 * 1024
/** Unanswered requests that one session may have. */
export const TUNNEL_SESSION_REQUESTS = 1024
/** How often each end of a tunnel shows that it is alive. */
export const TUNNEL_HEARTBEAT_MS = 250
/** A client's stream to a master closes when it has carried nothing for between one and two times this. */
export const STREAM_IDLE_MS = 10_000
