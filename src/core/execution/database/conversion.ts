/**
 * Keeps clients from a database whose keys `kv database spread` is copying or moving (base/spread.ts). At first they
 * wait as in a failover, so a small database is spread without any error.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import type {Databases} from './databases.ts'

/** Shorter than a sender's timeout (DATABASE_PATIENCE_MS), so that the client gets an error with the real reason. */
const WAIT_MS = DATABASE_PATIENCE_MS - 1_000

/** Decides whether a request for the database with this tag runs, waits or is refused. `now` is in Unix ms. */
export function conversionVerdict(
  {convertingTag, spread, closedAt}: Databases,
  tag: number,
  isWrite: boolean,
  now: number,
): 'runs' | 'waits' | 'refused' {
  if (tag !== convertingTag || !(isWrite || spread!.phase === 'moving')) return 'runs'
  return Math.abs(now - closedAt) < WAIT_MS ? 'waits' : 'refused'
}
