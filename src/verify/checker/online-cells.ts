/**
 * Checks the linearizability of registers that can be deleted and can expire. "No value" is not unique, so this takes a
 * search. It uses Lowe's just-in-time linearization (Testing for Linearizability, 2017, section 5), which needs only
 * the open operations and so runs online.
 *
 * It processes starts and ends in order, up to the floor. It keeps all *ways* in which the operations may have happened
 * so far: which open operations have taken effect, and the current value. When an operation ends, each way in which it
 * has not happened is extended by all orders of open operations that end with it. A way that cannot be extended is
 * dropped, and if none is left the history is wrong. When no operation is open, a way is just a value.
 *
 * *Unknown operations* never end. They take effect as late as possible, because until then no client sees them. An
 * unknown write is opened at the start of a read of its value (or of its known expiry), and closed when the first such
 * read ends. A read that finds nothing where a value was can be explained by an unknown delete, or by an unknown write
 * that expired unseen. A way spends one of these without choosing which: it notes only *when* it spent one, and each
 * spending must match one that had started (the earliest for the earliest). A write that is seen later cannot have been
 * spent. An unknown expiry of the current value costs nothing, because the value does not come back. No value has two
 * expiries.
 *
 * With too many ways or open operations, it gives up until none is open, and then resumes with all possible values. The
 * key then counts as undecided.
 */
import {by, saysNothing, show, Trail} from './trail.ts'
import {CHECKER_TRAIL_MAX} from './limits.ts'
import type {Operation} from './history.ts'
import type {Report, RuleChecker} from './trail.ts'

/** With more ways than this, the checker gives up on a key until none of its operations is open. */
const CHECKER_CELL_WAYS_MAX = 20_000
/** The most open operations on one key that the checker can follow. Each takes one bit of a number. */
const CHECKER_CELL_OPEN_MAX = 30

type Value = string | null

interface Event {
  readonly at: number
  readonly operation: Operation
  readonly isStart: boolean
}

/** One way in which the operations may have happened so far. */
interface Way {
  /** Bits of the open operations that have happened. */
  readonly done: number
  readonly value: Value
  /** The stamps at which this way spent an unknown delete, or an unknown write that expired unseen. */
  readonly spent: readonly number[]
}

interface Hidden {
  readonly operation: Operation
  /** The stamp from which a way may spend the write. Null if its value does not expire. */
  readonly spendableFrom: number | null
}

class Cell {
  readonly trail: Trail
  events: Event[] = []
  ways: readonly Way[] = [{done: 0, value: null, spent: []}]
  /** The open operations, indexed by their bits. */
  readonly open: (Operation | null)[] = []
  readonly bits = new Map<Operation, number>()
  /** The unknown writes whose values no client has read, by value. */
  readonly hidden = new Map<Value, Hidden>()
  /** The values with an unknown expiry, which may have vanished at any time. */
  readonly mortal = new Set<Value>()
  /** The starts of the unknown operations that a way can spend. */
  spendable: number[] = []
  /** Set while the checker has given up: all values that the key may have, and the number of open operations. */
  lost: {readonly values: Set<Value>; openCount: number} | null = null
  isUndecided = false
  workAt = EVENTS_MIN

  constructor(trail: Trail) {
    this.trail = trail
  }
}

/** A cell's events are sorted and processed once it has at least this many. */
const EVENTS_MIN = 16

export class CellChecker implements RuleChecker {
  /** The number of keys on which the checker gave up at least once. */
  undecided = 0
  readonly #report: Report
  readonly #waysMax: number
  readonly #cells = new Map<string, Cell>()
  readonly #waiting = new Set<Cell>()
  #floor = 0

  constructor(report: Report, waysMax = CHECKER_CELL_WAYS_MAX) {
    this.#report = report
    this.#waysMax = waysMax
  }

  take(operation: Operation): void {
    const {key, start, end} = operation
    let cell = this.#cells.get(key)
    if (cell === undefined) {
      cell = new Cell(new Trail('cell', key, CHECKER_TRAIL_MAX, this.#report))
      this.#cells.set(key, cell)
    }
    if (cell.trail.isBroken) return
    cell.trail.add(operation)
    if (saysNothing(operation)) return
    cell.events.push({at: start, operation, isStart: true})
    if (end !== Infinity) cell.events.push({at: end, operation, isStart: false})
    this.#waiting.add(cell)
    if (cell.events.length >= cell.workAt) this.#work(cell)
  }

  get held(): number {
    let held = 0
    for (const {events, ways, hidden, mortal, spendable} of this.#cells.values()) {
      held += events.length + ways.length + hidden.size + mortal.size + spendable.length
    }
    return held
  }

  sweep(floor: number): void {
    this.#floor = floor
    for (const cell of this.#waiting) {
      this.#work(cell)
      if (cell.events.length === 0) this.#waiting.delete(cell)
    }
  }

  /** Goes through all events before the floor. */
  #work(cell: Cell): void {
    const events = cell.events.sort((a, b) => a.at - b.at)
    let i = 0
    for (; i < events.length && events[i]!.at < this.#floor && !cell.trail.isBroken; i++) {
      const {operation, isStart} = events[i]!
      if (isStart) this.#begin(cell, operation)
      else if (cell.lost !== null) this.#endLost(cell)
      else this.#end(cell, operation)
    }
    cell.events = cell.trail.isBroken ? [] : events.slice(i)
    cell.workAt = Math.max(EVENTS_MIN, 2 * cell.events.length)
  }

  #begin(cell: Cell, operation: Operation): void {
    const {kind, start, end} = operation
    const value = operation.value as Value
    if (end !== Infinity) {
      if (kind === 'read' || kind === 'expire') this.#reveal(cell, value)
      this.#open(cell, operation)
    } else if (kind === 'delete') cell.spendable.push(start)
    else if (kind === 'expire') {
      cell.mortal.add(value)
      if (cell.hidden.has(value)) this.#hide(cell, cell.hidden.get(value)!.operation, start)
    } else if (kind === 'write') {
      this.#hide(cell, operation, cell.mortal.has(value) ? start : null)
      const isNeeded = cell.open.some((other) => other?.value === value && other.kind !== 'write')
      if (isNeeded) this.#reveal(cell, value)
    }
  }

  #hide(cell: Cell, operation: Operation, spendableFrom: number | null): void {
    cell.hidden.set(operation.value as Value, {operation, spendableFrom})
    if (spendableFrom !== null) cell.spendable.push(spendableFrom)
  }

  /** Opens the unknown write of this value, if there is one, because a read or an expiry now needs it. */
  #reveal(cell: Cell, value: Value): void {
    const hidden = cell.hidden.get(value)
    if (hidden === undefined) return
    cell.hidden.delete(value)
    if (hidden.spendableFrom !== null) {
      cell.spendable.splice(cell.spendable.indexOf(hidden.spendableFrom), 1)
      cell.ways = cell.ways.filter(({spent}) => spent.every((at, i) => (cell.spendable[i] ?? Infinity) < at))
    }
    this.#open(cell, hidden.operation)
  }

  #open(cell: Cell, operation: Operation): void {
    if (cell.lost !== null) {
      cell.lost.values.add(operation.value as Value)
      if (operation.end !== Infinity) cell.lost.openCount++
      return
    }
    const free = cell.open.indexOf(null)
    const bit = free < 0 ? cell.open.length : free
    if (bit >= CHECKER_CELL_OPEN_MAX) return this.#giveUp(cell, operation)
    cell.open[bit] = operation
    cell.bits.set(operation, bit)
  }

  #end(cell: Cell, operation: Operation): void {
    const ways = this.#waysTo(cell, operation)
    if (ways === null) return this.#giveUp(cell, null, operation)
    if (ways.length === 0) return this.#wrong(cell, operation)
    cell.ways = ways
    this.#close(cell, operation)
    if (operation.kind !== 'read') return
    for (const other of cell.open) {
      // The read needed the unknown write of its value, so that write has happened in every way.
      if (other?.kind === 'write' && other.end === Infinity && other.value === operation.value) this.#close(cell, other)
    }
  }

  /** Frees the bit of an operation that has happened in all ways. */
  #close(cell: Cell, operation: Operation): void {
    const bit = cell.bits.get(operation)!
    cell.bits.delete(operation)
    cell.open[bit] = null
    cell.ways = cell.ways.map((way) => ({...way, done: way.done & ~(1 << bit)}))
  }

  /** Returns all ways in which this operation has happened by its end, or null if there are too many. */
  #waysTo(cell: Cell, operation: Operation): Way[] | null {
    const goal = 1 << cell.bits.get(operation)!
    const reached: Way[] = []
    const tried = new Map<string, Way[]>()
    let count = 0
    const left = [...cell.ways]
    while (left.length > 0) {
      const way = withReads(cell, left.pop()!)
      if (!isNew(tried, way)) continue
      if (++count > this.#waysMax) return null
      if ((way.done & goal) !== 0) {
        reached.push(way)
        continue
      }
      for (let bit = 0; bit < cell.open.length; bit++) {
        const other = cell.open[bit]
        if (!other || (way.done & (1 << bit)) !== 0) continue
        const next = apply(cell, way, other, 1 << bit, operation.end)
        if (next !== null) left.push(next)
      }
    }
    // Drop the ways that a better one has replaced since they were reached.
    return reached.filter((way) => tried.get(nameOf(way))!.includes(way))
  }

  #wrong(cell: Cell, operation: Operation): void {
    const values = [...new Set(cell.ways.map(({value}) => show(value)))]
    const possible = values.slice(0, 5).join(', ') + (values.length > 5 ? ', ...' : '')
    const why =
      values.length === 0 ? 'no order of what happened before explains it' : `only ${possible} can have been there`
    const reason = `${operation.kind} of ${show(operation.value)}${by(operation)} does not fit: ${why}`
    const related = cell.open.filter((other) => other !== null)
    const value = operation.value
    const writer = cell.trail.findLast((other) => other.kind === 'write' && other.value === value)
    const ender = cell.trail.findLast(
      (other) => other.kind !== 'read' && other !== writer && other.end < operation.start,
    )
    cell.trail.report(reason, [writer, ender, ...related, operation])
    cell.ways = []
    cell.hidden.clear()
  }

  /** Stops the search, and tracks only the possible values until no operation is open. */
  #giveUp(cell: Cell, opening: Operation | null, ending: Operation | null = null): void {
    if (!cell.isUndecided) this.undecided++
    cell.isUndecided = true
    const values = new Set<Value>([null])
    for (const {value} of cell.ways) values.add(value)
    let openCount = 0
    for (const other of [...cell.open, opening]) {
      if (other === null) continue
      values.add(other.value as Value)
      if (other.end !== Infinity && other !== ending) openCount++
    }
    cell.open.length = 0
    cell.bits.clear()
    cell.lost = {values, openCount}
    if (openCount === 0) found(cell)
  }

  #endLost(cell: Cell): void {
    cell.lost!.openCount--
    if (cell.lost!.openCount === 0) found(cell)
  }
}

/** Resumes the search after giving up, with one way for each possible value. No operation is open. */
function found(cell: Cell): void {
  cell.ways = [...cell.lost!.values].map((value) => ({done: 0, value, spent: []}))
  cell.lost = null
}

/**
 * A read changes nothing, so each open read of the current value may as well happen now. Otherwise every one of them
 * would double the ways.
 */
function withReads(cell: Cell, way: Way): Way {
  let {done} = way
  for (const [bit, operation] of cell.open.entries()) {
    if (operation?.kind === 'read' && operation.value === way.value) done |= 1 << bit
  }
  return done === way.done ? way : {...way, done}
}

/** Returns the way after the operation has happened, or null if it cannot happen at this point. */
function apply(cell: Cell, way: Way, operation: Operation, bit: number, at: number): Way | null {
  const value = operation.value as Value
  const done = way.done | bit
  switch (operation.kind) {
    case 'write':
      return {...way, done, value}
    case 'delete':
      return {...way, done, value: null}
    case 'expire':
      return {...way, done, value: way.value === value ? null : way.value}
    default:
      if (way.value === value) return {...way, done}
      if (value !== null) return null
      if (cell.mortal.has(way.value)) return {...way, done, value}
      return way.spent.length < cell.spendable.length ? {done, value, spent: [...way.spent, at]} : null
  }
}

function nameOf({done, value}: Way): string {
  return `${done} ${value === null ? '' : `=${value}`}`
}

/**
 * Returns false if a way already tried reaches the same state, and has spent no more and no earlier. Otherwise this way
 * replaces the worse ones in `tried`.
 */
function isNew(tried: Map<string, Way[]>, way: Way): boolean {
  const name = nameOf(way)
  const others = tried.get(name)
  if (others === undefined) {
    tried.set(name, [way])
    return true
  }
  if (others.some((other) => isNoWorse(other, way))) return false
  tried.set(name, [...others.filter((other) => !isNoWorse(way, other)), way])
  return true
}

function isNoWorse({spent}: Way, than: Way): boolean {
  return spent.length <= than.spent.length && spent.every((at, i) => at >= than.spent[i]!)
}
