/**
 * The kernel's memory:
 *
 *   | numbers of the rows to measure | their similarities | query | row 0 | row 1 | ...
 *
 * A row begins with four floats, and its codes follow. Similarity = product * both scales - both biases.
 */

/** The most rows that one call measures. */
export const BATCH_ROWS = 1024
export const RESULTS_AT = 4 * BATCH_ROWS
export const QUERY_AT = 8 * BATCH_ROWS
export const ROW_HEAD_BYTES = 16
export const WASM_PAGE_BYTES = 65_536
/** Addresses stay positive as 32-bit integers. */
export const KERNEL_BYTES_MAX = 2 ** 31 - WASM_PAGE_BYTES
