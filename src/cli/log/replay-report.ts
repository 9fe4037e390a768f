/** The summary of a completed `kv log replay`, for a person and for a program, and its exit code. */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {EXIT} from '../../errors.ts'
import type {Named, ReplayReport} from '../../tools/replay/result.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'

/** 0: complete. 7: some data could not be replayed. 8: the target differs from what was sent. */
export function replayExit(report: ReplayReport): 0 | 7 | 8 {
  if (report.verified.differing.count > 0) return EXIT.violation
  const {unknown, unfinished, gaps, damages} = report.summary
  const ofLog = unknown.length + unfinished.length + gaps.length + damages
  const isPartial = report.refused.count + report.leftOut.count + report.evicted + ofLog > 0
  return isPartial ? EXIT.partial : EXIT.ok
}

/** The summary of what the replay has done. */
export function replayLines(report: ReplayReport): string[] {
  const {written, expired, verified, summary, target, isDryRun} = report
  const {strings, maps, lists, sets, sortedSets, streams, documents, filters, dictionaries, fields} = written
  const more: readonly (readonly [count: number, noun: string])[] = [
    [lists, 'list'],
    [sets, 'set'],
    [sortedSets, 'sorted set'],
    [streams, 'stream'],
    [documents, 'JSON document'],
    [filters, 'Bloom filter'],
    [dictionaries, 'suggestion list'],
  ]
  const others = more.map(([count, noun]) => (count > 0 ? `, ${counted(count, noun)}` : '')).join('')
  const kinds = `${counted(strings, 'string')}, ${formatCount(maps)} ${maps === 1 ? 'hash' : 'hashes'} with ${counted(fields, 'field')}${others}`
  const verb = isDryRun ? 'would be written' : 'written'
  const lines = [
    `${counted(written.keys, 'key')} ${verb}: ${kinds}, ${formatBytes(written.bytes)}, ${formatCount(written.expiring)} with an expiry.`,
  ]
  if (report.libraries.length > 0) lines.push(`Libraries of functions ${verb}: ${report.libraries.join(', ')}.`)
  if (expired.keys + expired.fields > 0) {
    lines.push(
      `${counted(expired.keys, 'key')} and ${counted(expired.fields, 'field')} ${isDryRun ? 'have' : 'had'} expired.`,
    )
  }
  lines.push(
    `${formatCount(summary.applied)} of ${formatCount(summary.records)} records of the log make up these buckets.`,
  )
  if (isDryRun) lines.push(`The target, ${target.product}, has ${counted(target.keys, 'key')}.`)
  else if (verified.differing.count === 0) {
    lines.push(
      `Read back: ${counted(verified.keys, 'key')} of ${counted(verified.buckets, 'bucket')}, the same as in the log.`,
    )
  }
  return lines
}

/** The warnings about what is missing or differs. */
export function replayRemarks({summary, refused, leftOut, verified, swapped, evicted}: ReplayReport): string[] {
  const remarks = swapped.map(
    ({db, tag}) =>
      `After SWAPDB database ${db} has the tag {${tag}}, so the target has it as database ${tag}: swap it there, or replay with --db ${db}.`,
  )
  if (evicted > 0) remarks.push(`The target ran out of memory, and evicted ${counted(evicted, 'key')} meanwhile.`)
  const {unknown, unfinished, gaps, damages} = summary
  if (damages > 0) remarks.push(`The log is damaged in ${formatCount(damages)} places; the changes there are missing.`)
  const ofBuckets = (list: readonly number[], words: string): void => {
    if (list.length > 0) remarks.push(`${formatCount(list.length)} buckets ${words}: ${formatBuckets(list)}`)
  }
  ofBuckets(unknown, 'have no complete snapshot at that point of the log, so their data is unknown')
  ofBuckets(unfinished, 'may be older than that point, because the log has missed some of their changes')
  ofBuckets(gaps, 'lack records that are damaged or missing')
  const named = ({count, names}: Named, words: string): void => {
    if (count === 0) return
    remarks.push(`${formatCount(count)} ${words}:`, ...names.map((line) => `  ${line}`))
    if (count > names.length) remarks.push(`  and ${formatCount(count - names.length)} more`)
  }
  named(leftOut, 'fields have an expiry, which the target does not support; they were left out')
  named(refused, 'keys were refused by the target')
  named(verified.differing, 'differences between the log and the target')
  if (verified.differing.count > 0) remarks.push('With --mode overwrite all keys of the log are written again.')
  return remarks
}

/** For --json. */
export function replayJson(report: ReplayReport): unknown {
  const {summary, target, isResumed, isDryRun, written, expired, leftOut, refused, verified} = report
  const {records, applied, lastTime, end} = summary
  return {
    dryRun: isDryRun,
    resumed: isResumed,
    target,
    log: {
      records,
      applied,
      lastTime,
      end,
      unknown: formatBuckets(summary.unknown),
      unfinished: formatBuckets(summary.unfinished),
      gaps: formatBuckets(summary.gaps),
      damages: summary.damages,
    },
    written,
    libraries: report.libraries,
    expired,
    evicted: report.evicted,
    leftOut,
    refused,
    verified: {...verified, differingBuckets: formatBuckets(verified.differingBuckets)},
  }
}
