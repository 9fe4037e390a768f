/**
 * Flags a process whose memory, disk or open files grow steadily. Logs are rewritten and garbage is collected, so only
 * a rising floor counts: after a warm-up, the lower quartile must rise from each stretch of time to the next, and by
 * much in all.
 *
 * Every process restarts with each sitting, so each long sitting is also judged by itself.
 */
import {formatCount} from '../../../tools/text/units.ts'
import type {Check, RunRecord, Usage} from '../run-record.ts'

export const STEADY = "no process's memory, disk or open files grow steadily"
/** In less time a log that is not yet due for a rewrite looks like a leak. */
export const GROWTH_MS_MIN = 30 * 60_000
/** The number of stretches into which a span of time is divided. The first is the warm-up. */
const STRETCHES = 6
const RISE_SHARE_MIN = 0.2

export const MEASURES = [
  {field: 'memoryMb', name: 'memory', unit: ' MB', riseMin: 32},
  {field: 'diskMb', name: 'disk', unit: ' MB', riseMin: 32},
  {field: 'files', name: 'open files', unit: '', riseMin: 20},
] as const

interface Span {
  readonly beganMs: number
  readonly workedMs: number
}

/** Returns no check if the run is too short to show a trend. */
export function growthChecks({usage = [], sittings = []}: Pick<RunRecord, 'usage' | 'sittings'>): Check[] {
  const [first, last] = [sittings[0], sittings.at(-1)]
  if (!first || !last) return []
  const whole = {beganMs: first.beganMs, workedMs: last.beganMs + last.workedMs - first.beganMs}
  const spans = [whole, ...sittings].filter(({workedMs}) => workedMs >= GROWTH_MS_MIN)
  if (spans.length === 0) return []
  const processes = Map.groupBy(usage, ({name}) => name)
  const growing = [...processes].flatMap(([process, rows]) =>
    MEASURES.flatMap((measure) => {
      const rise = spans.map((span) => riseOf(rows, measure, span)).find((one) => one !== null)
      return rise ? `${process}: ${measure.name} ${rise.map(formatCount).join(' to ')}${measure.unit}` : []
    }),
  )
  if (growing.length > 0) return [{what: STEADY, result: 'ok', detail: growing.join('; '), isGrowing: true}]
  return [{what: STEADY, result: 'ok', detail: [...processes.keys()].join(', ')}]
}

/** The first and last floor, if it rises steadily. */
function riseOf(
  rows: readonly Usage[],
  {field, riseMin}: (typeof MEASURES)[number],
  {beganMs, workedMs}: Span,
): readonly [number, number] | null {
  const stretches = Map.groupBy(rows, ({atMs}) => Math.floor((STRETCHES * (atMs - beganMs)) / workedMs))
  const floors = Array.from({length: STRETCHES - 1}, (_, i) => {
    const values = Float64Array.from(stretches.get(i + 1) ?? [], (row) => row[field]).sort()
    return values[values.length >> 2] ?? NaN
  })
  const [from, to] = [floors[0]!, floors.at(-1)!]
  const isRising = floors.every((floor, i) => i === 0 || floor > floors[i - 1]!)
  return isRising && to - from >= Math.max(riseMin, RISE_SHARE_MIN * from) ? [from, to] : null
}
