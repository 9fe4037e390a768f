/** What `kv restore --undo` and the masters tell each other (core/commands/internal/restore/undo-commands.ts). */

/** The reply to KVUNDO WATCH: the buckets that the master watches from now on, and how far each has come. */
export type WatchedBuckets = readonly (readonly [bucket: number, epoch: number, seq: number])[]

export const UNWATCHED = 'UNWATCHED'
export const ERR_UNWATCHED = `${UNWATCHED} this node has not seen all deletions in the bucket since the undo read the log`

export const UNDO_STEPS = ['started', 'finished', 'stopped'] as const
export type UndoStep = (typeof UNDO_STEPS)[number]
