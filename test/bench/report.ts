/** What benchmarks print: the machine, tables, and whether a goal was met. */
import {cpus, loadavg} from 'node:os'
import {renderTable} from '../../src/cli/output/table.ts'
import type {Program} from './programs.ts'

/** Part of a row: a figure that is given as it is, or a number of milliseconds and the like. */
export type Cell = string | number

/** The hardware and the versions that the figures depend on. */
export function machineLine(programs: readonly Program[]): string {
  const versions = programs.map(({name, version}) => `${name} ${version}`).join(', ')
  return `${cpus()[0]?.model ?? 'An unknown processor'}, ${cpus().length} cores. Node.js ${process.versions.node}, ${versions}.`
}

/** How busy the machine is; on a busy one the figures say little. */
export function loadLine(): string {
  return `load ${loadavg()
    .map((load) => load.toFixed(2))
    .join(' ')}`
}

export function markdownTable(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `|${cells.map((cell) => (cell ? ` ${cell} ` : ' ')).join('|')}|`
  return [line(titles), `|${'---|'.repeat(titles.length)}`, ...rows.map(line)].join('\n')
}

/** Prints a heading and a table; the first column is left-aligned, the others are figures. */
export function printTable(heading: string, titles: readonly string[], rows: readonly (readonly Cell[])[]): void {
  const columns = titles.map((title, index) => ({title, align: index === 0 ? ('left' as const) : ('right' as const)}))
  const cells = rows.map((row) => row.map((cell) => (typeof cell === 'number' ? figure(cell) : cell)))
  console.log(`\n${heading}  (${loadLine()})`)
  console.log(renderTable(columns, cells))
}

/** A bar and what came out, for the last column of a table. */
export function verdict(isMet: boolean, bar: string): string {
  return `${bar} ${isMet ? 'met' : 'MISSED'}`
}

/** Three significant digits, thousands apart; a dash for what was not measured. */
export function figure(value: number): string {
  if (!Number.isFinite(value)) return '-'
  const digits = Number.isInteger(value) || Math.abs(value) >= 100 ? 0 : Math.abs(value) >= 10 ? 1 : 2
  return value.toLocaleString('en-US', {minimumFractionDigits: digits, maximumFractionDigits: digits})
}
