/** How complete this node's copy of a bucket is. */

export const COPY_NONE = 0
/** An older state of the bucket. The copy is not in the in-sync set. */
export const COPY_STALE = 1
export const COPY_SYNCING = 2
export const COPY_KEPT = 3
export const COPY_WHOLE = 4
