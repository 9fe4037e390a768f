/** Limits that several files of this folder share. The unit comes last in each name. */

/** Bytes of the data log read at once; a larger block is read whole. */
export const LOG_READ_BYTES = 1024 * 1024
