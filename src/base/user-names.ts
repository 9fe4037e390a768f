/** User names that have a special meaning on every node. */

/** The user of a connection that has not logged in. */
export const DEFAULT_USER = 'default'
/** The user with which another node asks for the members on the client port (core/execution/admission/node-talk.ts). */
export const NODE_USER = 'kv-node'
/** May do everything, on a node that was started with a password for it. */
export const RESCUE_USER = 'kv-rescue'

/** A role is stored as a user who cannot log in. Its name begins with this, and a user's name has no space. */
export const ROLE_PREFIX = 'role '

export const roleKey = (role: string): string => ROLE_PREFIX + role
export const isRole = ({name}: {readonly name: string}): boolean => name.startsWith(ROLE_PREFIX)
