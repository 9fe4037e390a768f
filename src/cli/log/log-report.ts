/** A data log as tables and lines for people: its segments, and what is wrong with it. */
import type {ChalkInstance} from 'chalk'
import {renderTable, type Column} from '../output/table.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {shortRanges} from '../../tools/text/ranges.ts'
import {SEVERAL_SAVES} from '../../datalog/rebuild/sources.ts'
import type {SegmentInfo} from '../../datalog/reader/log-list.ts'
import type {LogFinding, LogReport} from '../../datalog/reader/log-verify.ts'
import type {SourcesReport} from '../../datalog/rebuild/verify-sources.ts'

const COLUMNS: readonly Column[] = [
  {title: 'SEGMENT', align: 'right'},
  {title: 'SIZE', align: 'right'},
  {title: 'FROM'},
  {title: 'TO'},
  {title: 'RECORDS', align: 'right'},
  {title: 'SNAPSHOTS', align: 'right'},
  {title: 'GAPS', align: 'right'},
  {title: 'STATE'},
]

/** One line for each segment. */
export function segmentTable(segments: readonly SegmentInfo[], style: ChalkInstance): string {
  const rows = segments.map(({number, bytes, from, to, records, images, gaps, state}) => [
    String(number),
    formatBytes(bytes),
    formatTime(from),
    formatTime(to),
    formatCount(records),
    formatCount(images),
    gaps > 0 ? style.yellow(formatCount(gaps)) : '0',
    state === 'damaged' ? style.red(state) : state,
  ])
  return renderTable(COLUMNS, rows, style.bold)
}

/** Sums over all segments. */
export function totalsOf(segments: readonly SegmentInfo[]): {
  readonly segments: number
  readonly bytes: number
  readonly records: number
  readonly images: number
  readonly gaps: number
} {
  const sum = (key: 'bytes' | 'records' | 'images' | 'gaps'): number =>
    segments.reduce((total, segment) => total + segment[key], 0)
  return {
    segments: segments.length,
    bytes: sum('bytes'),
    records: sum('records'),
    images: sum('images'),
    gaps: sum('gaps'),
  }
}

/** `3 segments, 1.2 MB, 5,000 records, 16,384 snapshots, no gaps`. */
export function totalsLine(totals: ReturnType<typeof totalsOf>): string {
  const {segments, bytes, records, images, gaps} = totals
  return [
    counted(segments, 'segment'),
    formatBytes(bytes),
    counted(records, 'record'),
    counted(images, 'snapshot'),
    gaps === 0 ? 'no gaps' : counted(gaps, 'gap'),
  ].join(', ')
}

/** The report of `kv log verify`, as lines for a person. */
export function reportLines(report: SourcesReport, style: ChalkInstance): string {
  const {sources, missing, unfinished, isOfSeveralSaves, stale = []} = report
  const isComplete = missing.length === 0
  const lines = sources.map(({path, kind, log, buckets, lastTime}) => {
    const text = log
      ? logLines(log, isComplete, style)
      : `The ${kind === 'redis' ? 'file of Redis' : kind} is not damaged: it was written at ${formatTime(lastTime)}.`
    return sources.length === 1 ? text : `${style.bold(path)}, ${counted(buckets, 'bucket')}\n${text}`
  })
  const subject = sources.length === 1 ? 'It restores' : 'Together they restore'
  const all = formatCount(BUCKET_COUNT)
  if (isComplete) lines.push(`${subject} all ${all} buckets.`)
  else {
    lines.push(style.red(`${subject} only ${formatCount(BUCKET_COUNT - missing.length)} of ${all} buckets.`))
    lines.push(`Missing: ${shortRanges(formatBuckets(missing))}.`)
    lines.push("A node's journal or savefile has only that node's buckets: name those of all nodes together.")
    if (stale.length > 0)
      lines.push(
        `For ${formatCount(stale.length)} of them there is a stale copy, which --load takes with --accept-loss.`,
      )
  }
  if (isOfSeveralSaves) lines.push(style.red(SEVERAL_SAVES))
  else if (unfinished.length > 0)
    lines.push(
      `${counted(unfinished.length, 'bucket')} would be older than the rest: newer snapshots were not finished.`,
    )
  return lines.join('\n')
}

/** The same for `--json`. The totals and findings are those of all logs. */
export function reportJson({
  sources,
  missing,
  isOfSeveralSaves,
}: SourcesReport): {readonly ok: boolean} & Record<string, unknown> {
  const logs = sources.flatMap(({log}) => log ?? [])
  const sum = (of: (log: LogReport) => number): number => logs.reduce((total, log) => total + of(log), 0)
  const names = ['segments', 'bytes', 'blocks', 'records', 'imageRecords', 'images', 'gaps'] as const
  const findingCount = sum((log) => log.findingCount)
  return {
    ok: findingCount === 0 && missing.length === 0 && !isOfSeveralSaves,
    findings: logs.flatMap(({findings}) => findings),
    findingCount,
    torn: logs.find(({torn}) => torn !== null)?.torn ?? null,
    totals: Object.fromEntries(names.map((name) => [name, sum(({totals}) => totals[name])])),
    restorableBuckets: BUCKET_COUNT - missing.length,
    missingBuckets: formatBuckets(missing),
  }
}

function logLines(
  {isOk, findings, findingCount, torn, totals}: LogReport,
  isComplete: boolean,
  style: ChalkInstance,
): string {
  const lines = findings.map((finding) => findingLine(finding, style))
  const untold = findingCount - findings.length
  if (untold > 0) lines.push(`... and ${formatCount(untold)} more`)
  if (torn !== null) {
    lines.push(
      `${torn.file} ends at byte ${torn.offset} with an entry that is not finished: being written, or cut by a crash.`,
    )
  }
  const good = isComplete ? style.green('The log is complete') : 'The log is not damaged'
  const verdict = isOk ? good : style.red(counted(findingCount, 'finding'))
  lines.push(`${verdict}: ${totalsLine(totals)}.`)
  return lines.join('\n')
}

function findingLine({file, offset, end, words, bucket, missing}: LogFinding, style: ChalkInstance): string {
  const bytes = end === undefined || end === offset ? `byte ${offset}` : `bytes ${offset} to ${end - 1}`
  const where = `${file}, ${bytes}:`
  if (bucket === undefined) return `${style.red(where)} ${words}`
  const lost =
    missing && ` (missing: ${missing.first.epoch}.${missing.first.seq} to ${missing.last.epoch}.${missing.last.seq})`
  return `${style.red(where)} bucket ${bucket}: ${words}${lost ?? ''}`
}

/** `2026-11-22 14:03:09Z`; - for a segment that has nothing. */
function formatTime(unixMs: number): string {
  if (unixMs === 0) return '-'
  return new Date(unixMs).toISOString().replace('T', ' ').replace(/\.\d+/, '')
}
