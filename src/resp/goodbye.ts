/**
 * A node that stops closes its standalone connections, and a client that pipelines cannot tell whether its last
 * requests have run. So a client may ask for this capability. It then gets this push before the close, which says that
 * no request without a reply has run.
 */
export const GOODBYE = 'kv-goodbye'
