/** The names of keys and channels. A name tells which clients may use it, and so which orders are determined. */

/** In the spread database, each of these hash tags starts on a master of its own. */
export const TAGS = ['{a}', '{b}', '{c}'] as const
export const CHANNELS = ['news', 'notes', 'chat'] as const
export const INVALIDATION_CHANNEL = '__redis__:invalidate'
export const EVENT_PREFIX = '__key'

/** Begins the keys that expire in the background, at no determined step. No client reads them. */
export const BRIEF_PREFIX = 'brief:'

/** Only this client uses keys with the prefix, so it may do that while other clients are active. */
export function ownPrefix(client: string): string {
  return `own:${client}:`
}

/** The client that owns the key, or '' for a shared key. */
export function ownerOf(key: string): string {
  return /^own:(\w+):/.exec(key)?.[1] ?? ''
}
