/** The closing summary: the verdict and its reason, what was done and checked, and where the full report is. */
import type {ChalkInstance} from 'chalk'
import {NO_JOBS, operationCount} from '../../checker/totals.ts'
import {renderTable} from '../../../cli/output/table.ts'
import {counted, formatCount} from '../../../tools/text/units.ts'
import {timeFor} from '../faults.ts'
import {faultFigures} from './fault-figures.ts'
import {claimOf, firedCount} from './head.ts'
import type {WrittenReport} from './write-report.ts'
import type {Check, RunRecord, Verdict} from '../run-record.ts'
import type {Settings} from '../settings.ts'

const REASONS_MAX = 5
const REASON_CHARS = 240

const HEADLINES: Readonly<Record<Verdict, string>> = {
  pass: 'PASS',
  violation: 'VIOLATION',
  void: 'INCONCLUSIVE: this run proves nothing',
}

/** The warning, printed before a run, about the faults for which it is too short. Empty if all faults fit. */
export function leftOutLines({faults, leftOut}: Pick<Settings, 'faults' | 'leftOut'>): string[] {
  if (leftOut.length === 0) return []
  const seconds = timeFor(faults.length + leftOut.length) / 1_000
  return [
    `This run is too short for these faults, and does not test them: ${leftOut.join(', ')}.`,
    `Use --seconds ${seconds} to test all faults, or choose some with --faults.`,
  ]
}

/** Says, before a run, which size the tester has chosen. */
export function sizeLines(
  cores: number,
  settings: Pick<Settings, 'nodes' | 'clients' | 'keys' | 'rate' | 'slowsDown'>,
): string[] {
  const {nodes, clients, keys, rate, slowsDown} = settings
  const size = `${counted(nodes, 'node')}, ${counted(clients, 'client')}, ${counted(keys, 'key')} and ${counted(rate, 'operation')} a second`
  return [
    `This machine has the power of ${cores.toFixed(1)} free cores. The run has ${size}.`,
    ...(slowsDown ? ['The clients slow down while nodes start or copy buckets. --rate sets a fixed rate.'] : []),
  ]
}

export function conclusionLines(record: RunRecord, report: WrittenReport, style: ChalkInstance): string[] {
  const {verdict, reasons, checks, command, resume} = record
  const colour = {pass: style.green, violation: style.red, void: style.yellow}[verdict]
  const rest = reasons.length > REASONS_MAX ? [`  and ${reasons.length - REASONS_MAX} more`] : []
  return [
    '',
    `${colour.bold(resume === undefined ? HEADLINES[verdict] : 'PAUSED: no verdict yet')}  ${summary(record)}`,
    ...reasons.slice(0, REASONS_MAX).map((reason) => `  ${clip(reason)}`),
    ...rest,
    ...queueLines(record),
    '',
    ...checks.map((check) => checkLine(check, style)),
    '',
    ...faultTable(record, style),
    ...(record.leftOut.length > 0 ? [`Left out, for lack of time: ${record.leftOut.join(', ')}.`] : []),
    ...(verdict === 'pass' ? [] : [resume === undefined ? `Repeat: ${command}` : `Continue: ${resume}`]),
    ...report.files.map((file) => `Report: ${file}`),
    ...(report.trouble === undefined ? [] : [style.red(`No report: ${report.trouble}.`)]),
  ]
}

/** Summarizes the fate of the jobs, if clients worked with queues. */
function queueLines({totals: {jobs = NO_JOBS}, findings}: RunRecord): string[] {
  const {pushed, taken, excused, lost, doubled} = jobs
  if (pushed === 0) return []
  const unanswered = excused === 0 ? '' : `, ${formatCount(excused)} went to clients whose answer was lost`
  const counts = `${formatCount(pushed)} jobs were pushed: ${formatCount(taken)} were taken${unanswered}, ${formatCount(Math.max(0, pushed - taken - excused - lost))} stayed in their queues`
  const isRight = lost + doubled === 0 && !findings.some(({rule}) => rule === 'queue')
  const verdict = isRight
    ? 'none was lost, none was taken twice'
    : `queues gave wrong answers: ${formatCount(lost)} jobs were lost, ${formatCount(doubled)} were taken again`
  return [`Queues: ${counts};`, `  ${verdict}.`]
}

/** `0 violations in 12,345 checked operations under 7 faults`. */
export function summary(record: RunRecord): string {
  const {verdict, reasons, totals} = record
  const violations = verdict === 'violation' ? reasons.length : 0
  const fired = firedCount(record)
  return `${counted(violations, 'violation')} in ${formatCount(operationCount(totals))} checked operations under ${counted(fired, 'fault')}`
}

/** Shortens a reason for the terminal, between two words. The report has the full text. */
function clip(text: string): string {
  return text.length > REASON_CHARS ? `${text.slice(0, REASON_CHARS).replace(/ \S*$/, '')} ...` : text
}

function checkLine(check: Check, style: ChalkInstance): string {
  const {result, detail, isSlow, isGrowing} = check
  const marks = {
    ok: style.green('ok     '),
    wrong: style.red('WRONG  '),
    skipped: style.yellow('skipped'),
    missed: style.yellow('missed '),
  }
  const mark = isSlow ? style.yellow('slow   ') : isGrowing ? style.yellow('GROWS  ') : marks[result]
  return `  ${mark}  ${claimOf(check)}${detail === '' ? '' : `: ${detail}`}`
}

/** A table of how often each kind of fault fired, and how long the worst key was unavailable. */
function faultTable(record: RunRecord, style: ChalkInstance): string[] {
  const rows = faultFigures(record).map(({kind, fired, inVain, medianOutageMs, worstOutageMs}) => {
    return [kind, String(fired), String(inVain), ms(medianOutageMs), ms(worstOutageMs)]
  })
  if (rows.length === 0) return []
  const columns = [
    {title: 'FAULT'},
    {title: 'INJECTED', align: 'right'},
    {title: 'FAILED', align: 'right'},
    {title: 'MEDIAN OUTAGE', align: 'right'},
    {title: 'WORST OUTAGE', align: 'right'},
  ] as const
  return [renderTable(columns, rows, style.bold), '']
}

function ms(value: number): string {
  return value === 0 ? '-' : `${formatCount(Math.round(value))} ms`
}
