/** Formats metrics in Prometheus' text format 0.0.4. */

export type Labels = Readonly<Record<string, string>>

/** One sample of a metric, with its labels. `suffix` names the part of a histogram or summary. */
export interface Point {
  readonly value: number
  readonly labels?: Labels
  readonly suffix?: '_bucket' | '_sum' | '_count'
}

export interface Family {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary'
  /** The HELP text: one sentence. */
  readonly help: string
  readonly points: readonly Point[]
}

export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Omits families without points, because a metric that does not apply is not zero. The format forbids duplicate series,
 * so only the first point of each series is written.
 */
export function metricsText(families: readonly Family[]): string {
  return families
    .filter(({points}) => points.length > 0)
    .map(({name, type, help, points}) => {
      const head = `# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n# TYPE ${name} ${type}\n`
      const series = Map.groupBy(points, (point) => seriesOf(name, point))
      return head + [...series].map(([text, [first]]) => `${text} ${numberText(first!.value)}\n`).join('')
    })
    .join('')
}

function seriesOf(name: string, {labels = {}, suffix}: Point): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`)
  return `${name}${suffix ?? ''}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`}`
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
}

function numberText(value: number): string {
  if (value === Infinity) return '+Inf'
  return value === -Infinity ? '-Inf' : String(value)
}
