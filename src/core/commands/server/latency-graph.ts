/** LATENCY GRAPH: the samples of an event as columns, the oldest first; below each, how long ago it was. */
import type {LatencyEvent} from '../../execution/stats/latency.ts'

const WIDTH = 80
const ROWS = 4

export function latencyGraph({name, samples, maxMs}: LatencyEvent, now: number): string {
  const shown = samples.slice(-WIDTH)
  const high = Math.max(...shown.map(({ms}) => ms))
  const low = Math.min(...shown.map(({ms}) => ms))
  const range = Math.max(1, high - low)
  const columns = shown.map(({ms}) => column(1 + Math.round(((ms - low) / range) * (ROWS - 1))))
  const ages = shown.map(({time}) => ageText(Math.max(0, Math.floor(now / 1000) - time)))
  const lines = [
    `${name} - high ${high} ms, low ${low} ms (all time high ${maxMs} ms)`,
    '-'.repeat(WIDTH),
    ...rowsOf(columns),
    '',
    ...rowsOf(ages),
  ]
  return `${lines.join('\n')}\n`
}

/** One column of the graph, from the top down. */
function column(height: number): string {
  return `${' '.repeat(ROWS - height)}#${'|'.repeat(height - 1)}`
}

function rowsOf(columns: readonly string[]): string[] {
  const height = Math.max(...columns.map(({length}) => length))
  return Array.from({length: height}, (_, row) => columns.map((text) => text[row] ?? ' ').join(''))
}

function ageText(seconds: number): string {
  if (seconds < 60) return `${seconds}s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`
  return seconds < 86_400 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`
}
