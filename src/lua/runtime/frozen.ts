/**
 * Freezes what a chunk creates: its tables, and the variables of the functions that run meanwhile. A later attempt to
 * change any of that throws before it has an effect. A thread runs one script at a time, so this is module state.
 */

/** Ends a script; `pcall` does not catch it. */
export class FrozenChange extends Error {
  override readonly name = 'FrozenChange'
}

/** The value of a frozen table's `isReadonly`. */
export const FROZEN = 'frozen'

interface Freezing {
  readonly tables: {isReadonly: boolean | typeof FROZEN}[]
  /** The numbers of the functions that have run (compiler/changes.ts). */
  readonly ran: Set<number>
}

/** `now` is null unless a chunk is running whose values will be frozen. */
export const freezing: {now: Freezing | null} = {now: null}

/** Runs the chunk, and freezes its values. Returns the numbers of the functions that have run. */
export function runAndFreeze(chunk: () => unknown): ReadonlySet<number> {
  const {tables, ran} = (freezing.now = {tables: [], ran: new Set()} as Freezing)
  try {
    chunk()
  } finally {
    freezing.now = null
  }
  for (const table of tables) table.isReadonly = FROZEN
  return ran
}

/** Compiled code calls this when a function begins. Returns true if the variables of this call will be frozen. */
export function began(number: number): boolean {
  return freezing.now?.ran.add(number) !== undefined
}

/** Called before a variable or table changes that is, or will be, frozen. */
export function willChange(): void {
  if (freezing.now === null) throw new FrozenChange()
}
