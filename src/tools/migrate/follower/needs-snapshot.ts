/** The spool cannot bring the buckets up to date. The message says why. */
export class NeedsSnapshot extends Error {}
