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

/** What the client is given for a table's cursor. */
export function signedCursor(c: Context, cursor: number): number {
  return c.database === null || cursor === 0 ? cursor : cursor * SIGNATURES + signature(c)
}

/** The reverse. */
export function ownCursor(c: Context, given: number): number {
  if (c.database === null) return given
  return given % SIGNATURES === signature(c) ? Math.floor(given / SIGNATURES) : 0
}
