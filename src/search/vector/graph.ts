/**
 * HNSW (Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using Hierarchical Navigable
 * Small World graphs", 2018). A row's level is a hash of its number, so a row that is used again keeps its lists, and a
 * stale link is only a detour.
 *
 * A list is a count and then rows. The lowest level's list is in the row, after the place of its upper lists.
 * Hot path: `npm run bench -- vectors`.
 */
import {Column} from '../columns.ts'
import type {VectorOptions} from '../schema/schema.ts'
import type {VectorRows} from './rows.ts'

export const NO_ROW = -1
/** A walk cannot yield, and this width keeps it within about 10 ms. */
export const BEAM_MAX = 1024
const VISITED = 1 << 30

/** The best rows of the walk, best first. All graphs share these arrays. */
const beam = new Int32Array(BEAM_MAX)
const scores = new Float32Array(BEAM_MAX)

export function graphWordsOf({m}: VectorOptions): number {
  return 2 + 2 * m
}

export class Graph {
  entry = NO_ROW
  readonly #rows: VectorRows
  readonly #m: number
  readonly #width: number
  /** True for the rows that may get new links. */
  readonly #isLinked: (row: number) => boolean
  readonly #upper = new Column(Int32Array)
  /** For each row, the number of the last walk that has measured it. */
  readonly #seen = new Column(Uint16Array)
  #walks = 0
  #length = 0

  constructor(rows: VectorRows, {m, efConstruction}: VectorOptions, isLinked: (row: number) => boolean) {
    this.#rows = rows
    this.#m = m
    this.#width = Math.min(BEAM_MAX, Math.max(m, efConstruction))
    this.#isLinked = isLinked
  }

  /** Makes the lists of a row that was just appended. */
  prepare(row: number): void {
    this.#seen.push(0)
    this.#rows.words[this.#rows.graphAt(row)] = this.#upper.length
    for (let i = this.levelOf(row) * (this.#m + 1); i > 0; i--) this.#upper.push(0)
  }

  levelOf(row: number): number {
    let hash = Math.imul(row + 1, 0x9e3779b1)
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
    hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
    let level = 0
    for (let rest = (((hash ^ (hash >>> 16)) >>> 0) + 1) * this.#m; rest <= 2 ** 32; rest *= this.#m) level++
    return level
  }

  /** Links a row. False if all rows near it are dead. */
  link(row: number): boolean {
    const top = this.levelOf(row)
    const shared = this.entry === NO_ROW ? -1 : Math.min(top, this.levelOf(this.entry))
    for (let level = 0; level <= top; level++) this.#linksOf(level)[this.#listOf(row, level)] = 0
    this.#rows.aimAtRow(row)
    if (shared >= 0) this.#descend(top)
    for (let level = shared; level >= 0; level--) {
      this.#rows.aimAtRow(row)
      this.#walk(level, this.#width)
      if (this.#choose(row, level, this.#m) === 0 && level === 0) return false
    }
    for (let level = shared; level >= 0; level--)
      for (const other of this.#neighbours(row, level))
        if (!this.#append(other, level, row)) this.#squeezeIn(other, level, row)
    if (top > shared) this.entry = row
    return true
  }

  /** Replaces the row's links to dead rows by links to their neighbours. False if the row has no links left. */
  repair(row: number): boolean {
    const {ids} = this.#rows
    const seen = this.#seen.values
    for (let level = this.levelOf(row); level >= 0; level--) {
      const own = this.#neighbours(row, level)
      if (own.every(this.#isLinked)) continue
      const walk = (seen[row] = this.#nextWalk())
      this.#rows.aimAtRow(row)
      this.#length = 0
      for (const other of own) {
        let count = 0
        for (const one of this.#isLinked(other) ? [other] : this.#neighbours(other, level))
          if (seen[one] !== walk && this.#isLinked(one)) seen[(ids[count++] = one)] = walk
        this.#offer(count, this.#width)
      }
      if (this.#choose(row, level, this.#roomOf(level)) === 0 && level === 0) return false
      for (const other of this.#neighbours(row, level)) this.#append(other, level, row)
    }
    return true
  }

  /** The `width` rows nearest to the query that `VectorRows.aim` has set, best first, with their similarities. */
  search(width: number): {readonly rows: Int32Array; readonly similarities: Float32Array} {
    this.#descend(0)
    this.#walk(0, width)
    return {rows: beam.slice(0, this.#length), similarities: scores.slice(0, this.#length)}
  }

  #linksOf(level: number): Int32Array {
    return level === 0 ? this.#rows.words : this.#upper.values
  }

  #listOf(row: number, level: number): number {
    const at = this.#rows.graphAt(row)
    return level === 0 ? at + 1 : this.#rows.words[at]! + (level - 1) * (this.#m + 1)
  }

  #roomOf(level: number): number {
    return level === 0 ? 2 * this.#m : this.#m
  }

  #neighbours(row: number, level: number): Int32Array {
    const links = this.#linksOf(level)
    const list = this.#listOf(row, level)
    return links.subarray(list + 1, list + 1 + links[list]!)
  }

  #nextWalk(): number {
    if (++this.#walks <= 0xffff) return this.#walks
    this.#seen.values.fill(0)
    return (this.#walks = 1)
  }

  #descend(toLevel: number): void {
    this.#length = 0
    this.#rows.ids[0] = this.entry
    this.#offer(1, 1)
    for (let level = this.levelOf(this.entry); level > toLevel; level--) this.#walk(level, 1)
  }

  /** Improves the beam on one level, until the neighbours of all its rows are measured. */
  #walk(level: number, width: number): void {
    const links = this.#linksOf(level)
    const seen = this.#seen.values
    const {ids} = this.#rows
    const walk = this.#nextWalk()
    for (let i = 0; i < this.#length; i++) seen[beam[i]!] = walk
    for (let place = 0; place < this.#length;) {
      const row = beam[place++]!
      if (row >= VISITED) continue
      beam[place - 1] = row | VISITED
      const list = this.#listOf(row, level)
      let count = 0
      for (let i = list + 1, end = i + links[list]!; i < end; i++) {
        const other = (ids[count] = links[i]!)
        count += Number(seen[other] !== walk)
        seen[other] = walk
      }
      place = Math.min(place, this.#offer(count, width))
    }
    for (let i = 0; i < this.#length; i++) beam[i]! &= ~VISITED
  }

  /** Measures the first `count` of `rows.ids`, and puts them into the beam. Returns the first place that changed. */
  #offer(count: number, width: number): number {
    const {ids, similarities} = this.#rows
    let first = BEAM_MAX
    let length = this.#length
    this.#rows.measure(count)
    for (let i = 0; i < count; i++) {
      const score = similarities[i]!
      if (length === width && score <= scores[length - 1]!) continue
      let place = length < width ? length++ : length - 1
      for (; place > 0 && scores[place - 1]! < score; place--) {
        scores[place] = scores[place - 1]!
        beam[place] = beam[place - 1]!
      }
      scores[place] = score
      beam[place] = ids[i]!
      if (place < first) first = place
    }
    this.#length = length
    return first
  }

  /** Writes the owner's list from the beam, and returns its length. `newcomer` counts as linked. */
  #choose(owner: number, level: number, most: number, newcomer = NO_ROW): number {
    const links = this.#linksOf(level)
    const list = this.#listOf(owner, level)
    let count = 0
    for (let place = 0; place < this.#length && count < most; place++) {
      const row = beam[place]!
      if (row !== newcomer && !this.#isLinked(row)) continue
      // Copies of one vector would fill each other's lists, and no walk could leave them.
      if (count >= most / 2 && scores[place] === scores[place - 1]) continue
      if (!this.#isCovered(row, scores[place]!, links, list + 1, count)) links[list + ++count] = row
    }
    return (links[list] = count)
  }

  /** True if the row is nearer to one of the chosen rows than to their owner. */
  #isCovered(row: number, toOwner: number, links: Int32Array, chosen: number, count: number): boolean {
    const rows = this.#rows
    if (count > 0) rows.aimAtRow(row)
    for (let from = 0; from < count; from += 4) {
      const length = Math.min(4, count - from)
      for (let i = 0; i < length; i++) rows.ids[i] = links[chosen + from + i]!
      rows.measure(length)
      for (let i = 0; i < length; i++) if (rows.similarities[i]! > toOwner) return true
    }
    return false
  }

  /** False if the owner's list lacks the row and is full. */
  #append(owner: number, level: number, row: number): boolean {
    const links = this.#linksOf(level)
    const list = this.#listOf(owner, level)
    for (let i = 1; i <= links[list]!; i++) if (links[list + i] === row) return true
    if (links[list] === this.#roomOf(level)) return false
    links[list + ++links[list]!] = row
    return true
  }

  #squeezeIn(owner: number, level: number, row: number): void {
    const most = this.#roomOf(level)
    this.#rows.ids.set(this.#neighbours(owner, level))
    this.#rows.ids[most] = row
    this.#rows.aimAtRow(owner)
    this.#length = 0
    this.#offer(most + 1, most + 1)
    this.#choose(owner, level, most, row)
  }
}
