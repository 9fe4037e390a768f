/**
 * Finds the members in an area, sorts them, and returns or stores them, all in steps. Until the end it keeps only each
 * member's rank and distance.
 */
import {isKeyTooLong} from '../shared/arguments.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {mergeSort} from '../generic/sort/merge-sort.ts'
import {openSetToRead} from '../sorted-set/access.ts'
import {Bound} from '../../storage/types/sorted-set/bound.ts'
import {startStore} from '../sorted-set/jobs-store.ts'
import {cover} from './cover.ts'
import {replyDistance, replyPosition} from './geo-text.ts'
import {positionOf} from './geohash.ts'
import {readSearch} from './search-options.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {SortedSetStore} from '../../storage/types/sorted-set/sorted-set-store.ts'
import type {SearchForm, SearchOptions} from './search-options.ts'
import type {Shape} from './shapes.ts'
import {distance} from '../../../base/geo/distance.ts'

/** The cost of the members that are tested between two checks of the budget. */
const PORTION_COST = 64
/** The cost of returning or storing one member. */
const MEMBER_COST = 3
const BYTES_PER_COST = 256

/** `length` is the member's distance, in the unit of the search. */
type MatchVisitor = (bytes: Buffer, off: number, len: number, score: number, length: number) => void

export function search(c: Context, form: SearchForm): void {
  const source = form.destination === 'first' ? 2 : 1
  if (!openSetToRead(c, source)) return
  const options = readSearch(c, form)
  if (options === null) return
  const matches = new Matches(new LockedKey(c, source), c.node === 0 ? null : options.shape, options)
  const key = options.destination
  if (key === 0) return startSteps(c, {isReadOnly: true}, ({out}) => give(out, matches, options))
  if (isKeyTooLong(c, key)) return
  // If the destination has expired, this deletes it first.
  c.lookup(key)
  const event = form.lead === 'options' ? 'geosearchstore' : 'georadiusstore'
  const {sortedSets} = c.types
  startStore(c, key, (_job, set) => fill(sortedSets, set, matches, options), event)
}

function* give(out: ReplyWriter, matches: Matches, {hasDistances, hasScores, hasPositions}: SearchOptions): Steps {
  const extras = Number(hasDistances) + Number(hasScores) + Number(hasPositions)
  out.array(yield* matches.find())
  yield* matches.each((bytes, off, len, score, length) => {
    if (extras > 0) out.array(1 + extras)
    out.bulk(bytes, off, len)
    if (hasDistances) replyDistance(out, length)
    if (hasScores) out.bigint(BigInt(Math.trunc(score)))
    if (hasPositions) replyPosition(out, positionOf(score))
  })
}

function* fill({large}: SortedSetStore, set: number, matches: Matches, {storesDistances}: SearchOptions): Steps {
  yield* matches.find()
  yield* matches.each((bytes, off, len, score, length) => {
    large.set(set, bytes, off, len, storesDistances ? length : score)
  })
}

class Matches {
  readonly #key: LockedKey
  readonly #shape: Shape | null
  readonly #options: SearchOptions
  #ranks = new Uint32Array(0)
  #distances = new Float64Array(0)
  #order: Uint32Array | null = null
  #count = 0

  /** `shape` null: the key is missing. */
  constructor(key: LockedKey, shape: Shape | null, options: SearchOptions) {
    this.#key = key
    this.#shape = shape
    this.#options = options
  }

  /** Returns how many `each` will visit. */
  *find(): Steps<number> {
    if (this.#shape === null) return 0
    const {order, count} = this.#options
    yield* this.#collect(this.#shape)
    const distances = this.#distances
    if (order !== 0) this.#order = yield* mergeSort(this.#count, (a, b) => order * (distances[a]! - distances[b]!))
    this.#count = Math.min(this.#count, count)
    return this.#count
  }

  *each(visit: MatchVisitor): Steps {
    const {sortedSets} = this.#key.effects.keyspace.types
    for (let i = 0; i < this.#count; i++) {
      const match = this.#order?.[i] ?? i
      let cost = MEMBER_COST
      sortedSets.walk(this.#key.find(), this.#ranks[match]!, 1, 1, (bytes, off, len, score) => {
        visit(bytes, off, len, score, this.#distances[match]! / this.#options.unit)
        cost += len / BYTES_PER_COST
      })
      yield cost
    }
  }

  *#collect(shape: Shape): Steps {
    const {sortedSets} = this.#key.effects.keyspace.types
    const rankOf = (score: number): number => sortedSets.rank(this.#key.find(), new Bound().atScore(score, false))
    const ranges = cover(shape).map(([from, end]) => [rankOf(from), rankOf(end)] as const)
    const candidates = ranges.reduce((sum, [from, end]) => sum + end - from, 0)
    const most = this.#options.isAny ? Math.min(this.#options.count, candidates) : candidates
    this.#ranks = new Uint32Array(most)
    this.#distances = new Float64Array(most)
    for (const [from, end] of ranges) {
      for (let rank = from; rank < end && this.#count < most;) {
        const portion = Math.min(Math.ceil(PORTION_COST / shape.cost), end - rank, most - this.#count)
        sortedSets.walk(this.#key.find(), rank, portion, 1, (_bytes, _off, _len, score) =>
          this.#test(shape, rank++, score),
        )
        yield portion * shape.cost
      }
    }
  }

  #test(shape: Shape, rank: number, score: number): void {
    const position = positionOf(score)
    if (!shape.contains(position)) return
    this.#ranks[this.#count] = rank
    this.#distances[this.#count++] = distance(shape.centre, position)
  }
}
