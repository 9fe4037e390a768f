/** User names that have a special meaning on every node. */

/** Who has not said who they are. */
export const DEFAULT_USER = 'default'
/** Another node, which asks on the client port who is in the cluster (core/execution/admission/node-talk.ts). */
export const NODE_USER = 'kv-node'
/** May do everything, on a node that was started with a password for it. */
export const RESCUE_USER = 'kv-rescue'
