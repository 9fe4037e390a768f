/** A run of simulated clusters as a record like any other: the same verdict, the same report. */
import {formatCount} from '../../../tools/text/units.ts'
import {wrongs, type SimTotals} from './sim-run.ts'
import {CHAOS_OPERATIONS_MIN} from '../limits.ts'
import type {ChaosPlan} from '../plan.ts'
import type {Check, RunRecord} from '../run-record.ts'

type About = Pick<RunRecord, 'kvVersion' | 'machine' | 'startedAt' | 'durationMs'>

export function simRecord(
  totals: SimTotals,
  plan: ChaosPlan,
  about: About,
  again: string,
  isInterrupted: boolean,
): RunRecord {
  const {failure, checked} = totals
  const {settings, target, command} = plan
  const voids = isInterrupted ? ['the run was interrupted', ...voidsOf(totals)] : voidsOf(totals)
  const reasons = failure ? wrongs(failure).map((text) => `seed ${failure.seed}, ${text}`) : voids
  return {
    ...about,
    verdict: failure ? 'violation' : voids.length > 0 ? 'void' : 'pass',
    reasons,
    system: 'sim',
    systemVersion: `kv ${about.kvVersion}, simulated`,
    seed: failure?.seed ?? settings.seed,
    command: failure ? again : command,
    settings: {
      seeds: totals.seeds,
      firstSeed: settings.seed,
      simulatedFaults: Object.values(totals.faults).reduce((sum, count) => sum + count, 0),
      seedSeconds: target.kind === 'sim' ? target.seedSeconds : 0,
      ...(settings.work && {work: settings.work.join(',')}),
      ...(settings.plants.length > 0 && {plants: settings.plants.join(',')}),
    },
    leftOut: [],
    totals: checked,
    samples: [],
    faults: [],
    outages: [],
    checks: checksOf(totals),
    findings: [],
    memory: [],
    events: [],
  }
}

/** Returns the reasons why the run is inconclusive, if there are any. */
function voidsOf({cutShort, voids, checked, faults}: SimTotals): string[] {
  const reasons = cutShort === '' ? [...voids] : [cutShort, ...voids]
  if (checked.ok < CHAOS_OPERATIONS_MIN) reasons.push(`only ${checked.ok} operations were answered`)
  if (checked.reads === 0) reasons.push('no read was answered')
  if (Object.keys(faults).length === 0) reasons.push('no fault happened')
  return reasons
}

function checksOf({seeds, events, failure, faults}: SimTotals): Check[] {
  const kinds = Object.entries(faults).sort(([, a], [, b]) => b - a)
  const count = kinds.reduce((sum, [, one]) => sum + one, 0)
  return [
    {
      what: 'every simulated cluster holds its invariants after every event, heals, and has given no wrong answer',
      result: failure ? 'wrong' : 'ok',
      detail: failure ? `seed ${failure.seed} failed` : `${formatCount(seeds)} clusters, ${formatCount(events)} events`,
    },
    {
      what: 'faults were injected',
      result: count > 0 ? 'ok' : 'skipped',
      detail: kinds.map(([kind, one]) => `${kind} ${formatCount(one)}`).join(', '),
    },
  ]
}
