/**
 * The counters of the whole cluster, as one node knows them. They are the sum of those of every process that has ever
 * been a member. The ledger has an *entry* for each current process, and one sum for all *retired* ones.
 *
 * Nodes exchange their `Books`, in any order and any number of times. The totals only rise, whatever gets lost.
 */

/** Numbers by name. A missing one is 0. */
export type Figures = Readonly<Record<string, number>>
/** The counters of processes, by incarnation. */
export type Entries = readonly (readonly [process: string, counters: Figures])[]

export interface Books {
  /** The Raft index at which `processes` were the members. */
  readonly index: number
  readonly processes: readonly string[]
  /** The counters of all processes that were members before that. */
  readonly retired: Figures
  readonly totals: Figures
}

export class Ledger {
  books: Books = {index: 0, processes: [], retired: {}, totals: {}}
  readonly #entries = new Map<string, Figures>()

  /** The entries of all processes but these. */
  entriesExcept(processes: readonly string[]): Entries {
    return [...this.#entries].filter(([process]) => !processes.includes(process))
  }

  note(entries: Entries): void {
    for (const [process, counters] of entries)
      this.#entries.set(process, highest(this.#entries.get(process) ?? {}, counters))
  }

  adopt(other: Books): void {
    const own = this.books
    const newer = other.index > own.index ? other : own
    const retired = other.index === own.index ? highest(own.retired, other.retired) : newer.retired
    this.books = {...newer, retired, totals: highest(own.totals, other.totals)}
    for (const process of own.processes) if (!newer.processes.includes(process)) this.#entries.delete(process)
  }

  /**
   * Retires the processes that are no members at this Raft index, and raises the totals to the sum of the entries.
   *
   * Give `floor` if every member's entry was read after the totals had reached it. If the sum is lower, the last entry
   * of a retired process was lost, and the totals would otherwise stand still until the others have made up for it.
   */
  addUp(index: number, members: readonly string[], floor: Figures | null): void {
    const entriesOf = (processes: readonly string[]): Figures[] => processes.map((one) => this.#entries.get(one) ?? {})
    const isCurrent = index >= this.books.index
    const processes = isCurrent ? members : this.books.processes
    const ended = this.books.processes.filter((process) => !processes.includes(process))
    const current = sum(entriesOf(processes))
    let retired = sum([this.books.retired, ...entriesOf(ended)])
    if (isCurrent && floor !== null) retired = highest(retired, difference(floor, current))
    const totals = highest(this.books.totals, sum([retired, current]))
    this.books = {index: Math.max(index, this.books.index), processes, retired, totals}
    for (const [process] of this.entriesExcept(processes)) this.#entries.delete(process)
  }
}

export function sum(all: readonly Figures[]): Record<string, number> {
  const total: Record<string, number> = {}
  for (const figures of all) for (const name in figures) total[name] = (total[name] ?? 0) + figures[name]!
  return total
}

/** The figures that are higher in `more` than in `less`, and by how much. */
export function difference(more: Figures, less: Figures): Figures {
  const differences = Object.entries(more).map(([name, value]) => [name, value - (less[name] ?? 0)] as const)
  return Object.fromEntries(differences.filter(([, value]) => value > 0))
}

function highest(a: Figures, b: Figures): Figures {
  const most = {...a}
  for (const name in b) most[name] = Math.max(most[name] ?? 0, b[name]!)
  return most
}
