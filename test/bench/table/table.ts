/**
 * kv as shipped beside Valkey and Redis: the main table of src/docs/performance.md. The table goes to stdout, and
 * progress to stderr.
 */
import {writeFileSync} from 'node:fs'
import {UsageError, type PartOptions} from '../options.ts'
import {programsOf, type Program} from '../programs.ts'
import {figure, machineLine, markdownTable} from '../report.ts'
import {CPU_SECTIONS} from './cpu.ts'
import {DATA_SECTIONS} from './data.ts'
import {LOADING_SECTIONS} from './loading.ts'
import {MOVE_SECTION} from './move.ts'
import {REPLICATED_SECTION} from './replicated.ts'
import type {Row, Run, Section} from './row.ts'

const KEYS = 1_000_000
const QUICK_KEYS = 20_000

function titlesOf(programs: readonly Program[]): string[] {
  const ratios = programs.filter(({isKv}) => isKv).map(({name}) => (name === 'kv' ? 'ratio' : `ratio ${name}`))
  return ['', ...programs.map(({name}) => name), ...ratios, 'wanted', '']
}

function goalCells({wanted, kind, unit}: Row, judged: number): string[] {
  if (wanted === undefined) return ['', '']
  if (kind === 'at least') return [`at least ${wanted}`, judged < wanted ? 'missed' : '']
  return [`at most ${wanted}${kind === 'absolute' ? ` ${unit}` : ''}`, judged > wanted ? 'missed' : '']
}

/**
 * A row's cells: its name, each program's figure, each kv's ratio to the better peer, the goal, and a mark if kv misses
 * it.
 */
export function cellsOf(row: Row, programs: readonly Program[], figures: readonly number[]): string[] {
  const {name, unit, kind} = row
  const ours = figures.filter((_, i) => programs[i]!.isKv)
  const peers = figures.filter((value, i) => !programs[i]!.isKv && Number.isFinite(value))
  const best = peers.length === 0 ? NaN : kind === 'at least' ? Math.max(...peers) : Math.min(...peers)
  // Rounded first, so that the mark agrees with what the reader sees.
  const ratios = ours.map((value) => Number((value / best).toFixed(2)))
  const judged = (kind === 'absolute' ? ours : ratios).at(-1)!
  return [
    name,
    ...figures.map((value) => (Number.isFinite(value) ? `${figure(value)} ${unit}` : '-')),
    ...ratios.map((ratio) => (Number.isFinite(ratio) ? ratio.toFixed(2) : '-')),
    ...goalCells(row, judged),
  ]
}

/** Measures the rows that `--only` selects, and prints them as one table. */
async function printSections(all: readonly Section[], options: PartOptions): Promise<void> {
  const wants = ({name}: Row): boolean => options.only.test(name)
  const sections = all.filter(({rows}) => rows.some(wants))
  if (sections.length === 0) {
    const names = all.flatMap(({rows}) => rows.map(({name}) => `  ${name}`))
    throw new UsageError(`--only matches no row. The rows are:\n${names.join('\n')}`)
  }
  const programs = programsOf(options)
  const rows: string[][] = []
  const notes = new Set([
    "kv runs with its default flags, on the standalone port. The ratio is kv's figure divided by the better peer's.",
  ])
  const run: Run = {
    programs,
    options,
    keys: options.keys ?? (options.isQuick ? QUICK_KEYS : KEYS),
    wants,
    note: (text) => void notes.add(text),
    report(row, figures) {
      if (!wants(row)) return
      rows.push(cellsOf(row, programs, figures))
      console.error(`${process.uptime().toFixed(0).padStart(4)} s  ${rows.at(-1)!.join(' | ')}`)
    },
  }
  for (const section of sections) {
    // The other sections' figures take minutes, and are still worth having.
    await section.measure(run).catch((error: unknown) => {
      if (error instanceof UsageError) throw error
      console.error(error)
      notes.add(`The measurement of "${section.rows[0]!.name.split(':')[0]}" failed, so rows are missing.`)
      process.exitCode = 1
    })
  }
  const list = [...notes].map((note) => `- ${note}`).join('\n')
  const text = `${machineLine(programs)}\n\n${markdownTable(titlesOf(programs), rows)}\n\n${list}\n`
  process.stdout.write(`\n${text}`)
  if (options.out !== undefined) writeFileSync(options.out, text)
}

export function runTable(options: PartOptions): Promise<void> {
  return printSections(
    [...DATA_SECTIONS, ...LOADING_SECTIONS, ...CPU_SECTIONS, REPLICATED_SECTION, MOVE_SECTION],
    options,
  )
}
