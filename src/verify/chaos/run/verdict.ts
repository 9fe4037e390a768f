/**
 * Decides what a run proves. A violation is an answer or a state that cannot be right. A run in which too little
 * happened is inconclusive (`void` in the code). That is not a pass, because a tester that checked nothing finds no bug
 * either.
 */
import {CHAOS_OPERATIONS_MIN} from '../limits.ts'
import type {CheckerTotals, Finding} from '../../checker/history.ts'
import {isProof, type FaultKind, type FaultRecord} from '../driver.ts'
import type {Check, Verdict} from '../run-record.ts'

/**
 * A run is inconclusive if less than this share of the requested operations got good answers. Faults take up much of a
 * run, and a client that waits for a silent node does nothing else.
 */
const CHAOS_RATE_SHARE_MIN = 0.25

export interface Evidence {
  readonly findings: readonly Finding[]
  readonly checks: readonly Check[]
  readonly totals: CheckerTotals
  /** The requested kinds of fault, and the faults that were injected. */
  readonly kinds: readonly FaultKind[]
  readonly faults: readonly FaultRecord[]
  /** The number of operations that the clients were asked for. */
  readonly askedCount: number
  /** Why the run ended early, or ''. */
  readonly cutShort: string
}

export function judgeRun(evidence: Evidence): {readonly verdict: Verdict; readonly reasons: readonly string[]} {
  const wrong = wrongs(evidence)
  if (wrong.length > 0) return {verdict: 'violation', reasons: wrong}
  const empty = voids(evidence)
  return empty.length > 0 ? {verdict: 'void', reasons: empty} : {verdict: 'pass', reasons: []}
}

function wrongs({findings, checks}: Evidence): string[] {
  const found = findings.map(({key, reason}) => `${key}: ${reason}`)
  const failed = checks
    .filter(({result}) => result === 'wrong')
    .map(({what, detail}) => `Failed check: ${what}. ${detail}`)
  return [...found, ...failed]
}

function voids({checks, totals, kinds, faults, askedCount, cutShort}: Evidence): string[] {
  const reasons: string[] = cutShort === '' ? [] : [cutShort]
  for (const {what, result, detail} of checks)
    if (result === 'missed') reasons.push(`could not be checked: ${what}. ${detail}`)
  const wanted = Math.max(CHAOS_OPERATIONS_MIN, Math.round(CHAOS_RATE_SHARE_MIN * askedCount))
  if (totals.ok < wanted) reasons.push(`only ${totals.ok} operations were answered; a pass needs at least ${wanted}`)
  if (totals.reads === 0) reasons.push('no read was answered')
  const fired = new Set(faults.filter(({error}) => error === '').map(({kind}) => kind))
  const silent = kinds.filter((kind) => !fired.has(kind))
  if (silent.length > 0) reasons.push(`these faults never took place: ${silent.join(', ')}`)
  const stalled = kinds.filter(
    (kind) => fired.has(kind) && !faults.some((fault) => fault.kind === kind && isProof(fault)),
  )
  if (stalled.length > 0)
    reasons.push(`the machine was overloaded each time during these faults: ${stalled.join(', ')}`)
  return reasons
}
