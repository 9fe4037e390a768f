/**
 * Cursors of databases. Each process orders its tables by its own hash, and a standalone client does not learn that the
 * master has changed. So a cursor names the process that issued it, and a scan with another's cursor starts over. It
 * may repeat elements, as SCAN may, but misses none.
 */
import type {Context} from '../../execution/context.ts'

const SIGNATURES = 2 ** 20

function signature({keyspace, bucket}: Context): number {
  return (keyspace.seed ^ bucket) & (SIGNATURES - 1)
}

/** Converts a table's cursor to the one that the client gets. */
export function signedCursor(c: Context, cursor: number): number {
  return c.database === null || cursor === 0 ? cursor : cursor * SIGNATURES + signature(c)
}

/** Converts a client's cursor back. One that another process issued becomes 0. */
export function ownCursor(c: Context, given: number): number {
  if (c.database === null) return given
  return given % SIGNATURES === signature(c) ? Math.floor(given / SIGNATURES) : 0
}
