/**
 * Keeps a graph up to date in the background. Searches scan the waiting rows, so they never wait for it.
 *
 *   waiting --link--> LINKED --remove--> DEAD --a sweep begins--> DOOMED --the sweep ends--> FREE
 *
 * A dead row stays a path to others until a sweep has given its neighbours new links.
 */
import {Column} from '../columns.ts'
import {Graph, NO_ROW} from './graph.ts'
import type {Work} from '../../json/meter.ts'
import type {VectorOptions} from '../schema/schema.ts'
import type {VectorRows} from './rows.ts'

const [LINKED, DEAD, DOOMED, FREE] = [-1, -2, -3, -4]
/** A sweep begins when dead rows exceed this share of the linked rows. */
const DEAD_SHARE = 0.25
const LOOK_COST = 0.01

export class Linker {
  readonly graph: Graph
  readonly waiting = new Column(Int32Array)
  linkedCount = 0
  deadCount = 0
  readonly #rows: VectorRows
  readonly #free: (row: number) => void
  /** For each row its state, or its place in `waiting`. */
  readonly #states = new Column(Int32Array)
  #sweep: Work | null = null

  constructor(rows: VectorRows, options: VectorOptions, free: (row: number) => void) {
    this.#rows = rows
    this.#free = free
    this.graph = new Graph(rows, options, (row) => this.#states.values[row] === LINKED)
  }

  get hasWork(): boolean {
    return this.waiting.length > 0 || this.#sweep !== null || this.#hasManyDead
  }

  get #hasManyDead(): boolean {
    return this.deadCount > DEAD_SHARE * this.linkedCount
  }

  add(row: number): void {
    if (row === this.#states.length) {
      this.#states.push(FREE)
      this.graph.prepare(row)
    }
    this.#states.values[row] = this.waiting.length
    this.waiting.push(row)
  }

  remove(row: number): void {
    const states = this.#states.values
    const place = states[row]!
    if (place === LINKED) {
      states[row] = DEAD
      this.linkedCount--
      this.deadCount++
      return
    }
    const last = this.waiting.values[--this.waiting.length]!
    this.waiting.values[place] = last
    states[last] = place
    states[row] = FREE
    this.#free(row)
  }

  /** Links one row, or takes one step of a sweep. Returns the cost. */
  step(): number {
    const {measured, rowCost} = this.#rows
    if (this.#hasManyDead) this.#sweep ??= this.#sweepSteps(this.deadCount > this.linkedCount)
    const step = this.#sweep?.next()
    if (step === undefined) this.#linkOne()
    else if (step.done === true) this.#sweep = null
    return (step?.value ?? 1) + (this.#rows.measured - measured) * rowCost
  }

  #linkOne(): void {
    const row = this.waiting.values[this.waiting.length - 1]!
    if (!this.graph.link(row)) return void (this.#sweep = this.#sweepSteps(this.deadCount === 0))
    this.waiting.length--
    this.#states.values[row] = LINKED
    this.linkedCount++
  }

  /** `startsOver`: too little of the graph is left to repair it, so all rows are linked again. */
  *#sweepSteps(startsOver: boolean): Work {
    const {graph} = this
    let entry = NO_ROW
    if (startsOver) graph.entry = NO_ROW
    yield* this.#each(DEAD, (row) => (this.#states.values[row] = DOOMED))
    yield* this.#each(LINKED, (row) => {
      if (startsOver || !graph.repair(row)) {
        this.linkedCount--
        this.add(row)
      } else if (entry === NO_ROW || graph.levelOf(row) > graph.levelOf(entry)) entry = row
    })
    graph.entry = entry
    yield* this.#each(DOOMED, (row) => {
      this.#states.values[row] = FREE
      this.deadCount--
      this.#free(row)
    })
  }

  *#each(state: number, visit: (row: number) => void): Work {
    for (let row = 0; row < this.#states.length; row++) {
      if (row % 1024 === 1023) yield 1024 * LOOK_COST
      if (this.#states.values[row] !== state) continue
      visit(row)
      yield 0.5
    }
  }
}
