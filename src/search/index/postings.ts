/**
 * A segment's terms, and the rows that have each. All lists share one buffer that only grows, so a running query can
 * keep reading. An entry points back to its term's previous one:
 *
 *   | distance back, 0 for the first | row | count of positions | each position minus the one before |     all varints
 *
 * Terms with the same field and first two bytes are chained too, so a prefix search skips most of the dictionary.
 */
import {ByteColumn, Column, TextColumn} from '../columns.ts'
import {TERM_HEAD_BYTES, termOf} from '../document/analyse.ts'
import {hasRow, type Bitmap} from './bitmap.ts'
import {NAME_ENTRY_BYTES, NOT_FOUND, NameTable} from './name-table.ts'
import type {Meter, Work} from '../../json/meter.ts'
import type {WordPattern} from '../text/word-patterns.ts'

const VARINT_BYTES_MAX = 5
const CHAINS = 1024
const CHAINED_BYTES = TERM_HEAD_BYTES + 2
/** The offsets of a term's integers in `#facts`. FACTS is their number. */
const [LAST_ENTRY, ROW_COUNT, NEXT_IN_CHAIN, MARK, FACTS] = [0, 1, 2, 3, 4]
const NO_ENTRY = -1
const LOOK_COST = 0.02
const TEST_COST = 0.08

let serials = 0

export class Postings {
  /** Tells the segments of all indexes apart, for the cache of words. */
  readonly serial = ++serials | 0
  readonly terms = new TextColumn()
  entryCount = 0
  readonly #table: NameTable
  readonly #facts = new Column(Int32Array)
  /** The newest term of each chain. */
  readonly #chains = new Int32Array(CHAINS).fill(NOT_FOUND)
  readonly #entries = new ByteColumn()
  #termBytes = 0
  #at = 0

  constructor(seed: number) {
    this.#table = new NameTable(4, seed, (id, term) => this.terms.compare(id, term) === 0)
  }

  /** The memory of all terms and entries. */
  get bytes(): number {
    return this.#termBytes + this.#entries.length
  }

  /** Each term has one integer for the writer of the current row. */
  markOf(id: number): number {
    return this.#facts.values[FACTS * id + MARK]!
  }

  setMark(id: number, mark: number): void {
    this.#facts.values[FACTS * id + MARK] = mark
  }

  /** The term's id, or NOT_FOUND. */
  find(term: string): number {
    return this.#table.get(term)
  }

  /** Dead rows count too. */
  rowCount(id: number): number {
    return this.#facts.values[FACTS * id + ROW_COUNT]!
  }

  /** The term's id. A new term is added, with no rows. */
  intern(term: string): number {
    const known = this.find(term)
    if (known !== NOT_FOUND) return known
    const id = this.terms.length
    const chain = chainOf(term)
    this.#table.add(term, id)
    for (const fact of [NO_ENTRY, 0, this.#chains[chain]!, 0]) this.#facts.push(fact)
    this.#chains[chain] = id
    this.#termBytes += this.terms.push(term) + 4 * FACTS + NAME_ENTRY_BYTES
    return id
  }

  /** Adds a row to a term. The caller must then call `addPosition` `count` times. */
  addRow(id: number, row: number, count: number): void {
    const entries = this.#entries
    const start = entries.length
    const facts = this.#facts.values
    const last = facts[FACTS * id + LAST_ENTRY]!
    entries.reserve((3 + count) * VARINT_BYTES_MAX)
    this.#write(last === NO_ENTRY ? 0 : start - last)
    this.#write(row)
    this.#write(count)
    facts[FACTS * id + LAST_ENTRY] = start
    facts[FACTS * id + ROW_COUNT]!++
    this.entryCount++
  }

  /** `distance`: from the position before, or from 0. */
  addPosition(distance: number): void {
    this.#write(distance)
  }

  /** Visits the term's rows that are in the bitmap. `visit` may call `positions`. Returns the cost. */
  each(id: number, within: Bitmap, visit: (row: number, count: number) => void): number {
    let entry = this.#facts.values[FACTS * id + LAST_ENTRY]!
    for (let back = entry === NO_ENTRY ? 0 : 1; back > 0; entry -= back) {
      this.#at = entry
      back = this.#read()
      const row = this.#read()
      if (hasRow(within, row)) visit(row, this.#read())
    }
    return TEST_COST + LOOK_COST * this.rowCount(id)
  }

  /** The positions of the entry that is being visited. */
  positions(count: number): number[] {
    const positions: number[] = []
    for (let position = 0; positions.length < count;) positions.push((position += this.#read()))
    return positions
  }

  /** The ids of the field's terms that match. */
  *matching(field: number, pattern: WordPattern, meter: Meter): Work<number[]> {
    const ids: number[] = []
    const start = termOf(field, pattern.prefix)
    const isChained = start.length >= CHAINED_BYTES
    let id = isChained ? this.#chains[chainOf(start)]! : this.terms.length - 1
    for (; id !== NOT_FOUND; id = isChained ? this.#facts.values[FACTS * id + NEXT_IN_CHAIN]! : id - 1) {
      if (meter.spend(LOOK_COST)) yield meter.take()
      if (this.terms.compare(id, start, start.length) !== 0) continue
      const word = this.terms.get(id, TERM_HEAD_BYTES)
      meter.spend(TEST_COST + word.length * pattern.byteCost)
      if (pattern.matches(word)) ids.push(id)
    }
    return ids
  }

  trim(): void {
    for (const column of [this.terms, this.#facts, this.#entries]) column.trim()
  }

  #write(value: number): void {
    const {bytes} = this.#entries
    let at = this.#entries.length
    let rest = value
    for (; rest >= 0x80; rest >>>= 7) bytes[at++] = rest | 0x80
    bytes[at] = rest
    this.#entries.length = at + 1
  }

  #read(): number {
    const {bytes} = this.#entries
    for (let value = 0, shift = 0; ; shift += 7) {
      const byte = bytes[this.#at++]!
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
  }
}

function chainOf(term: string): number {
  let hash = 0
  for (let i = 0; i < Math.min(term.length, CHAINED_BYTES); i++) hash = 37 * hash + term.charCodeAt(i)
  return hash % CHAINS
}
