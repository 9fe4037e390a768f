/**
 * Tables for people: columns of plain text, no frame, so that they read well in a terminal and cut well with awk.
 * cli-table3 colours what goes into pipes and ignores NO_COLOR unless its own styles are switched off, so they are, and
 * cells bring their own colour.
 */
import {stripVTControlCharacters} from 'node:util'
import Table from 'cli-table3'

const GAP = 2

export interface Column {
  readonly title: string
  readonly align?: 'left' | 'right'
  /** If the table is too wide, the columns with the highest rank are dropped first. A column without a rank stays. */
  readonly rank?: number
  /** For the last column: shortens its text to the characters that are left. */
  readonly shorten?: (text: string, chars: number) => string
}

const NO_LINES = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: '  ',
}

/**
 * The table without a line end after its last row; columns are two blanks apart. `bold` styles the titles. What does
 * not fit `width` is left out, whole columns at a time: a row that is broken by the edge of a terminal cannot be read.
 */
export function renderTable(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  bold: (text: string) => string = (text) => text,
  width = Infinity,
): string {
  const widths = columns.map(({title, shorten}, i) =>
    Math.max(title.length, ...(shorten ? [] : rows.map((row) => stripVTControlCharacters(row[i]!).length))),
  )
  const kept = keptColumns(
    widths,
    columns.map(({rank}) => rank ?? 0),
    width,
  )
  const left = width - kept.reduce((sum, i) => sum + widths[i]! + GAP, -GAP)
  const cellOf = (text: string, i: number): string =>
    columns[i]!.shorten?.(text, columns[i]!.title.length + left) ?? text
  const table = new Table({
    head: kept.map((i) => bold(columns[i]!.title)),
    colAligns: kept.map((i) => columns[i]!.align ?? 'left'),
    chars: NO_LINES,
    style: {head: [], border: [], 'padding-left': 0, 'padding-right': 0},
  })
  for (const row of rows) table.push(kept.map((i) => cellOf(row[i]!, i)))
  return table
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')
}

/** Indexes of the columns that fit, in their order: those with the smallest ranks, one at least. */
export function keptColumns(widths: readonly number[], ranks: readonly number[], width: number): number[] {
  const kept: number[] = []
  let used = -GAP
  for (const i of widths.map((_, index) => index).sort((a, b) => ranks[a]! - ranks[b]!)) {
    if (kept.length > 0 && ranks[i]! > 0 && used + GAP + widths[i]! > width) break
    used += GAP + widths[i]!
    kept.push(i)
  }
  return kept.sort((a, b) => a - b)
}
