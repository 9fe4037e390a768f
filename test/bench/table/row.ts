/** What the table is made of. */
import type {PartOptions} from '../options.ts'
import type {Program} from '../programs.ts'

export interface Row {
  /** `--only` is matched against this. */
  readonly name: string
  readonly unit: string
  /** The highest ratio to the better peer that meets the goal. */
  readonly wanted?: number | undefined
  /**
   * `at least`: more is better, and `wanted` is the lowest ratio. `absolute`: `wanted` is the highest figure, in the
   * row's unit.
   */
  readonly kind?: 'at least' | 'absolute'
}

export interface Run {
  readonly programs: readonly Program[]
  readonly options: PartOptions
  readonly keys: number
  wants(row: Row): boolean
  /** One figure for each program; NaN where a program has none. A row that is not wanted is ignored. */
  report(row: Row, figures: readonly number[]): void
  /** Adds a sentence below the table. */
  note(text: string): void
}

/** Rows that share their servers. `measure` is called only if one of them is wanted. */
export interface Section {
  readonly rows: readonly Row[]
  measure(run: Run): Promise<void>
}
