/**
 * Renders a run's reports: report.html, which is self-contained, and report.json, which is the raw record. Both come
 * from the record alone, so a report can be regenerated from its JSON.
 */
import {head, scope, verdictText} from './head.ts'
import {markup, Markup} from './markup.ts'
import {faultTables, findings, logs, operations, overTime} from './sections.ts'
import {STYLE} from './style.ts'
import {longOutages, usageCharts} from './usage.ts'
import type {RunRecord} from '../run-record.ts'

/** A whole HTML document; loads nothing. */
export function reportHtml(record: RunRecord): string {
  const style = new Markup(STYLE)
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>kv chaos: ${verdictText(record.verdict)}, seed ${record.seed}</title>
<style>${style}</style>
</head>
<body><main>
${head(record)}
${scope(record)}
${findings(record)}
${overTime(record)}
${faultTables(record)}
${longOutages(record)}
${usageCharts(record)}
<h2>Statistics</h2>
${operations(record)}
${logs(record)}
</main></body>
</html>
`.text
}

/**
 * Returns the record as JSON, with one line for each element of a list. An operation with an unknown outcome has null
 * as its end.
 */
export function reportJson(record: RunRecord): string {
  const fields = Object.entries(record).map(([name, value]: [string, unknown]) => {
    if (!Array.isArray(value) || value.length === 0) return `${JSON.stringify(name)}: ${JSON.stringify(value)}`
    const lines = value.map((element) => `  ${JSON.stringify(element)}`)
    return `${JSON.stringify(name)}: [\n${lines.join(',\n')}\n]`
  })
  return `{\n${fields.join(',\n')}\n}\n`
}
