/** `kv log tail`: prints the existing entries, or the last of them, and then follows new ones. */
import {Tail, placeAfter, type TailFilter, type TailSink, type TailSource} from '../../datalog/reader/tail.ts'
import type {LineOutput} from '../output/line-output.ts'
import type {LogDamage, LogPlace, ReadOptions} from '../../datalog/types.ts'

/** The number of existing lines that are shown before following. */
const FOLLOW_LINES = 10
/**
 * The log node timestamps entries, and the masters timestamp records. This allows for the difference between their
 * clocks, and for the time that records are in transit.
 */
const CLOCK_SLACK_MS = 60_000

export interface TailOptions {
  readonly source: TailSource
  /** The place from which to search for the last lines. Null if the log has no segment. */
  recent(): Promise<LogPlace | null>
  readonly filter: TailFilter
  readonly output: LineOutput
  readonly makeSink: (take: (line: string) => void) => TailSink
  /** Show only this many of the existing lines. Default: all, or ten when following without `since`. */
  readonly lines: number | undefined
  readonly follows: boolean
  readonly onDamage: ((damage: LogDamage) => void) | undefined
  /** Stops the output. The lines that were already read are still printed. */
  readonly signal: AbortSignal
}

/** Resolves at the end of the log, or when it is aborted. Errors: those of the reader. */
export async function showTail(options: TailOptions): Promise<void> {
  const {filter, follows, output, signal} = options
  const lines = options.lines ?? (follows && filter.since === undefined ? FOLLOW_LINES : undefined)
  const reading: ReadOptions = {
    ...(options.onDamage && {onDamage: options.onDamage}),
    ...(filter.since !== undefined && {since: filter.since - CLOCK_SLACK_MS}),
  }
  const end = lines === undefined ? null : await showLast(options, lines, reading)
  if (lines === undefined || (follows && !signal.aborted)) {
    const tail = new Tail(filter, options.makeSink(output.line))
    const from = end === null ? {} : {from: end}
    for await (const entry of options.source.entries({...reading, ...from, ...(follows && {follow: signal})})) {
      if (signal.aborted) break
      tail.take(entry)
      if (output.isFull) await output.drain()
    }
  }
  output.flush()
  await output.drain()
}

/** Shows the last lines; returns where the log ended then, or null if nothing was read. */
async function showLast(options: TailOptions, lines: number, reading: ReadOptions): Promise<LogPlace | null> {
  const {source, filter, output, signal, follows} = options
  let last: string[] = []
  const keep = (line: string): void => {
    last.push(line)
    // Trim in batches, not with each line.
    if (last.length > 2 * lines + 1_000) last = last.slice(-lines)
  }
  const tail = new Tail(filter, options.makeSink(keep))
  // When following, skip the old segments: reading a log of many gigabytes would take too long.
  const from = follows ? await options.recent() : null
  let end = from
  for await (const entry of source.entries({...reading, ...(from && {from})})) {
    if (signal.aborted) break
    tail.take(entry)
    end = placeAfter(entry)
  }
  for (const line of lines === 0 ? [] : last.slice(-lines)) output.line(line)
  return end
}
