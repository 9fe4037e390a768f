/** The report's sections for long runs: what each process used over time, and the long outages. */
import {MEASURES} from '../run/growth.ts'
import {chart, legend} from './chart.ts'
import {clock, count, duration} from './figures.ts'
import {markup, type Markup} from './markup.ts'
import type {RunRecord} from '../run-record.ts'

/** The colours of the processes. Red is left out, because it means wrong. */
const STYLES = ['grey', 'blue', 'orange', 'g-pauses', 'g-network', 'g-members', 'g-datalog', 'g-processes', 'ink']
const CPU = {field: 'cpuPercent', name: 'CPU time of the main thread', unit: ' %'} as const
const LONG_OUTAGE_MS = 5_000

export function usageCharts({usage = [], durationMs}: RunRecord): Markup | null {
  const processes = [...Map.groupBy(usage, ({name}) => name)]
  if (!processes.some(([, rows]) => rows.length > 1)) return null
  const styleOf = (i: number): string => STYLES[i % STYLES.length]!
  const charts = [CPU, ...MEASURES].flatMap(({field, name: label, unit}) => {
    const series = processes
      .map(([name, rows], i) => {
        const points = rows.flatMap((row) => (row[field] === undefined ? [] : [[row.atMs, row[field]] as const]))
        return {name, style: styleOf(i), join: 'max' as const, points}
      })
      .filter(({points}) => points.some(([, value]) => value > 0))
    if (series.length === 0) return []
    const title = label[0]!.toUpperCase() + label.slice(1)
    const format = (value: number): string => `${count(value)}${unit}`
    return markup`<h3>${title}</h3>
<div class="scroll">${chart({label: title, height: 180, durationMs, bands: [], series, format})}</div>`
  })
  return markup`<h2>What each process used</h2>
<section class="panel">${legend(...processes.map(([name], i) => [styleOf(i), name] as const))}
${charts}</section>`
}

export function longOutages({outages, faults, durationMs}: RunRecord): Markup | null {
  const long = outages.filter(({beganMs, endedMs}) => endedMs - beganMs > LONG_OUTAGE_MS)
  if (long.length === 0) return null
  const rows = long.map(({beganMs, endedMs, key, attempts}) => {
    const notes = faults
      .filter((fault) => fault.beganMs <= endedMs && (fault.endedMs ?? durationMs) >= beganMs)
      .map(({kind, places, note}) => markup`<div><b>${kind}</b> ${places.join(', ')}: ${note}</div>`)
    const during = notes.length > 0 ? notes : markup`<span class="wrong-text">no fault</span>`
    const endings = Object.entries(attempts).map(([ending, times]) => markup`<div>${count(times)} ${ending}</div>`)
    return markup`<tr><td class="number">${clock(beganMs)}</td><td class="number">${duration(endedMs - beganMs)}</td><td>${key}</td><td>${during}</td><td>${endings}</td></tr>`
  })
  return markup`<details class="panel"><summary>Outages over ${duration(LONG_OUTAGE_MS)}: ${count(long.length)}</summary><div class="tall"><table>
<tr><th class="number">at</th><th class="number">for</th><th>worst key</th><th>during</th><th>attempts</th></tr>
${rows}</table></div></details>`
}
