/**
 * Adds what a sitting has seen to the record of the earlier ones. Their clocks follow each other, so times need no
 * change.
 */
import {sumTotals} from '../../checker/totals.ts'
import {STEADY} from '../run/growth.ts'
import type {RunRecord} from '../run-record.ts'

export type Seen = Required<
  Pick<RunRecord, 'totals' | 'samples' | 'faults' | 'outages' | 'checks' | 'memory' | 'usage' | 'events' | 'sittings'>
>

/** For how long the clients have worked. */
export function workedMsOf(record: Pick<RunRecord, 'sittings'> | undefined): number {
  return record?.sittings?.reduce((sum, {workedMs}) => sum + workedMs, 0) ?? 0
}

export function joinRecords(earlier: RunRecord | undefined, own: Seen): Seen {
  if (earlier === undefined) return own
  const {sittings = [], usage = []} = earlier
  // Growth is judged again, over all sittings.
  const checks = earlier.checks
    .filter(({what}) => what !== STEADY)
    .map((check) => ({sitting: sittings.length, ...check}))
  return {
    totals: sumTotals(earlier.totals, own.totals),
    samples: [...earlier.samples, ...own.samples],
    faults: [...earlier.faults, ...own.faults],
    outages: [...earlier.outages, ...own.outages],
    checks: [...checks, ...own.checks],
    memory: [...earlier.memory, ...own.memory],
    usage: [...usage, ...own.usage],
    events: [...earlier.events, ...own.events],
    sittings: [...sittings, ...own.sittings],
  }
}
