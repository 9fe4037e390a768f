/** The shared memory through which quick-sync.ts and its thread communicate. */

/** Number of the last sync that was asked for, and of the last that is over. */
export const ASKED = 0
export const OVER = 1
/** The file's descriptor. */
export const FD = 2
/** The system's number of what went wrong, or 0. */
export const ERRNO = 3
export const CELLS = 4
