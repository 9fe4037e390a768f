/**
 * Finds the best completions of a prefix among sorted entries (entry.ts). It treats the entries as a tree of their
 * characters, and skips each branch that is too far from the prefix. Scores are computed as in RediSearch.
 */
import {Top} from '../top.ts'
import {folded, suggestionIn, type Suggestion} from './entry.ts'
import type {Meter, Work} from '../../json/meter.ts'

/** The entries must not change while the search runs. Their bytes are valid until the next yield. */
export interface Entries {
  readonly count: number
  /** The number of entries before these bytes. */
  rankOf(bytes: Buffer): number
  walk(rank: number, count: number, visit: (bytes: Buffer, off: number, len: number) => void): void
}

export interface CompletionRequest {
  readonly prefix: Buffer
  readonly editsMax: number
  readonly limit: number
}

interface Found {
  readonly rank: number
  readonly score: number
}

const EXACT_SCORE = 2 ** 31
const SCORE_BYTES = 4
const WALKED_MAX = 256
const ENTRY_COST = 0.1
const BRANCH_COST = 3
const CHARACTER_BYTES_MAX = 4

/** The scores of the results are those for this prefix. */
export function* complete(entries: Entries, request: CompletionRequest, meter: Meter): Work<Suggestion[]> {
  const completion = new Completion(entries, request, meter)
  yield* completion.searchAll()
  const suggestions: Suggestion[] = []
  for (const {rank, score} of yield* completion.best.sorted(meter)) {
    const entry = entryAt(entries, rank)
    suggestions.push({...suggestionIn(entry), score})
    if (meter.spend(1 + entry.length / 1024)) yield meter.take()
  }
  return suggestions
}

/** A copy of the first `bytesMax` bytes of an entry. */
function entryAt(entries: Entries, rank: number, bytesMax = Infinity): Buffer {
  let entry = Buffer.alloc(0)
  entries.walk(rank, 1, (bytes, off, len) => (entry = Buffer.from(bytes.subarray(off, off + Math.min(len, bytesMax)))))
  return entry
}

const continuesCharacter = (byte: number | undefined): boolean => byte !== undefined && (byte & 0xc0) === 0x80

function endOfCharacter(bytes: Buffer, from: number): number {
  let to = from + 1
  while (to < from + CHARACTER_BYTES_MAX && continuesCharacter(bytes[to])) to++
  return to
}

class Completion {
  readonly best: Top<Found>
  readonly #entries: Entries
  readonly #request: CompletionRequest
  readonly #meter: Meter
  readonly #prefix: Buffer
  readonly #characters: Buffer[] = []

  constructor(entries: Entries, request: CompletionRequest, meter: Meter) {
    this.best = new Top(request.limit, (a, b) => b.score - a.score || a.rank - b.rank)
    this.#entries = entries
    this.#request = request
    this.#meter = meter
    const prefix = (this.#prefix = folded(request.prefix))
    for (let at = 0; at < prefix.length; at = endOfCharacter(prefix, at))
      this.#characters.push(prefix.subarray(at, endOfCharacter(prefix, at)))
  }

  *searchAll(): Work {
    const entries = this.#entries
    if (this.#request.editsMax === 0)
      return yield* this.#offer(entries.rankOf(this.#prefix), this.#end(this.#prefix), 0)
    const line = Array.from({length: this.#characters.length + 1}, (_, edits) => edits)
    yield* this.#search(0, entries.count, 0, line, Infinity)
  }

  /** The rank after the last entry that begins with these bytes. */
  #end(start: Buffer): number {
    const last = start.findLastIndex((byte) => byte < 0xff)
    if (last < 0) return this.#entries.count
    return this.#entries.rankOf(Buffer.concat([start.subarray(0, last), Buffer.of(start[last]! + 1)]))
  }

  /**
   * Searches the entries `[from, to)`, which share their first `depth` bytes. `line` has Levenshtein's distance of
   * those bytes to each start of the prefix. `editsSoFar` is the least distance of a shorter start of them to the whole
   * prefix.
   */
  *#search(from: number, to: number, depth: number, line: readonly number[], editsSoFar: number): Work {
    const edits = Math.min(editsSoFar, line.at(-1)!)
    if (Math.min(...line) >= Math.min(edits, this.#request.editsMax + 1)) return yield* this.#offer(from, to, edits)
    for (let rank = from, end; rank < to; rank = end) {
      if (this.#meter.spend(BRANCH_COST)) yield this.#meter.take()
      const start = entryAt(this.#entries, rank, depth + CHARACTER_BYTES_MAX)
      const deeper = endOfCharacter(start, depth)
      end = start.length > depth ? Math.min(to, this.#end(start.subarray(0, deeper))) : rank + 1
      if (!start[depth]) yield* this.#offer(rank, end, edits)
      else yield* this.#search(rank, end, deeper, this.#nextLine(line, start.subarray(depth, deeper)), edits)
    }
  }

  #nextLine(line: readonly number[], character: Buffer): number[] {
    const next = [line[0]! + 1]
    for (const [i, wanted] of this.#characters.entries())
      next.push(Math.min(next[i]! + 1, line[i + 1]! + 1, line[i]! + Number(!wanted.equals(character))))
    return next
  }

  *#offer(from: number, to: number, edits: number): Work {
    if (edits > this.#request.editsMax) return
    const factor = Math.exp(-2 * edits)
    for (let rank = from; rank < to;) {
      const count = Math.min(WALKED_MAX, to - rank)
      this.#entries.walk(rank, count, (bytes, off, len) => {
        const score = this.#scoreOf(bytes, off, off + len, factor)
        if (score >= (this.best.last?.score ?? -Infinity)) this.best.offer({rank, score})
        rank++
      })
      if (this.#meter.spend(ENTRY_COST * count)) yield this.#meter.take()
    }
  }

  /** A longer text scores lower. NaN for a malformed entry. */
  #scoreOf(bytes: Buffer, off: number, end: number, factor: number): number {
    let [at, length] = [off, 0]
    while (at < end && bytes[at] !== 0) at++
    const from = ++at
    for (; at < end && bytes[at] !== 0; at++) if (!continuesCharacter(bytes[at])) length++
    if (at + SCORE_BYTES >= end) return Number.NaN
    const isExact = at - from === this.#prefix.length && this.#prefix.compare(bytes, from, at) === 0
    const score = Math.fround((isExact ? EXACT_SCORE : bytes.readFloatLE(at + 1)) * factor)
    return Math.fround(score / Math.sqrt(1 + Math.abs(length - this.#request.prefix.length)))
  }
}
