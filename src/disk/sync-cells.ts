/** The shared memory through which quick-sync.ts and its thread communicate. */

/** The number of the last sync that was requested, and of the last that has finished. */
export const ASKED = 0
export const OVER = 1
/** The file's descriptor. */
export const FD = 2
/** The errno of the last sync, or 0 if it succeeded. */
export const ERRNO = 3
export const CELLS = 4
