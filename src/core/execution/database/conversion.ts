/**
 * Keeps clients from a database whose keys `kv database spread` is copying or moving (base/spread.ts). At first they
 * wait as in a failover, so a small database is spread without any error.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import type {Databases} from './databases.ts'

/** Shorter than a sender's patience, so that the client learns the reason. */
const WAIT_MS = DATABASE_PATIENCE_MS - 1_000

/** What becomes of a request for the database with this tag. `now`: Unix ms. */
export function conversionVerdict(
  {convertingTag, spread, closedAt}: Databases,
  tag: number,
  isWrite: boolean,
  now: number,
): 'runs' | 'waits' | 'refused' {
  if (tag !== convertingTag || !(isWrite || spread!.phase === 'moving')) return 'runs'
  return Math.abs(now - closedAt) < WAIT_MS ? 'waits' : 'refused'
}
