/**
 * Each process orders its tables by a hash of its own, and a client of a database does not learn that another node has become the master. So its cursors
 * name who gave them, and a walk with another's cursor begins anew: it may repeat elements, as SCAN may, but misses none.
 */
import type {Context} from '../command/context.ts'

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
