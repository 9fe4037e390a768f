/** Sums the statistics of any number of checkers. */
import type {CheckerTotals, JobCounts} from './history.ts'

export const NO_JOBS: JobCounts = {pushed: 0, taken: 0, excused: 0, lost: 0, doubled: 0}

export const NO_TOTALS: CheckerTotals = {
  operations: {register: 0, ledger: 0, cell: 0, counter: 0, pair: 0, queue: 0, stream: 0},
  ok: 0,
  failed: 0,
  unknown: 0,
  reads: 0,
  undecided: 0,
  findings: 0,
}

export function sumTotals(a: CheckerTotals, b: CheckerTotals): CheckerTotals {
  return {
    operations: sumCounts(a.operations, b.operations),
    ok: a.ok + b.ok,
    failed: a.failed + b.failed,
    unknown: a.unknown + b.unknown,
    reads: a.reads + b.reads,
    undecided: a.undecided + b.undecided,
    findings: a.findings + b.findings,
    jobs: sumCounts(a.jobs ?? NO_JOBS, b.jobs ?? NO_JOBS),
  }
}

function sumCounts<Name extends string>(a: Record<Name, number>, b: Record<Name, number>): Record<Name, number> {
  const sum = {...a}
  for (const name of Object.keys(sum) as Name[]) sum[name] += b[name]
  return sum
}

/** Operations of all rules. */
export function operationCount({operations}: CheckerTotals): number {
  return Object.values(operations).reduce((sum, count) => sum + count, 0)
}
