/** A handle for one sorted set: a key whose value is a collection of distinct members, each with a score. */
import * as commands from '../commands/sorted-set-commands.ts'
import {asKeys, type Key} from '../routing/key-bucket.ts'
import {KvValue} from './kv-value.ts'
import {iterateSortedSet, iterateSortedSetBuffers, type IterateOptions} from './value-scan.ts'
import type {CallOptions, WaitOptions} from '../options.ts'
import type {
  BoundOptions,
  CombineOptions,
  RangeOptions,
  RankOptions,
  ScoreOptions,
  Scores,
} from '../commands/sorted-set-commands.ts'

/**
 * A sorted set: members ordered by score, and by their bytes if scores are equal. Ranks count from 0, or from the end:
 * -1 is the last. Results with scores are Maps in that order. The first member creates the key, and removing the last
 * one deletes it. This object holds only the key's name. Errors of every method: `ClientError`.
 */
export class KvSortedSet extends KvValue {
  /** Gives a member its score. Resolves to the number of members that are new: 0 or 1. */
  set(member: Key, score: number, options?: ScoreOptions): Promise<number>
  /**
   * Sets the scores of several members atomically, from an object, a Map or pairs. Resolves to the number of new
   * members.
   */
  set(scores: Scores, options?: ScoreOptions): Promise<number>
  set(first: Key | Scores, second?: number | ScoreOptions, third?: ScoreOptions): Promise<number> {
    if (typeof first === 'string' || first instanceof Uint8Array) {
      return this.router.run(() => commands.sortedSetSet(this.key, [[first, second as number]], third), third)
    }
    const options = second as ScoreOptions | undefined
    return this.router.run(() => commands.sortedSetSet(this.key, first, options), options)
  }

  /** Adds to the score of a member, which counts as 0 if it is not there; resolves to the sum. */
  increment(member: Key, by = 1, options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetIncrement(this.key, member, by), options)
  }

  /** Subtracts from the score of a member. */
  decrement(member: Key, by = 1, options?: CallOptions): Promise<number> {
    return this.increment(member, -by, options)
  }

  /** The score of a member; null if it is not there. */
  get(member: Key, options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.sortedSetGet(this.key, member), options)
  }

  /** The scores of several members, in their order; null for each that is not there. */
  getMany(members: readonly Key[], options?: CallOptions): Promise<(number | null)[]> {
    if (members.length === 0) return Promise.resolve([])
    return this.router.run(() => commands.sortedSetGetMany(this.key, members), options)
  }

  /** Whether the member is there. */
  async has(member: Key, options?: CallOptions): Promise<boolean> {
    return (await this.get(member, options)) !== null
  }

  /** How many members there are. */
  size(options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetSize(this.key), options)
  }

  /** The member's rank, counted from 0; null if it is not in the set. */
  rank(member: Key, options: RankOptions = {}): Promise<number | null> {
    return this.router.run(() => commands.sortedSetRank(this.key, member, options), options)
  }

  /** All members with their scores, in one answer; for a large one see `iterate`. */
  getAll(options?: CallOptions): Promise<Map<string, number>> {
    return this.range(0, -1, options)
  }

  /** The members from rank `first` to `last` inclusive, with their scores. */
  range(first: number, last: number, options: RankOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetRange(this.key, first, last, options), options)
  }

  /** As `range`, as bytes. */
  rangeBuffers(first: number, last: number, options: RankOptions = {}): Promise<[Buffer, number][]> {
    return this.router.run(() => commands.sortedSetRangeBuffers(this.key, first, last, options), options)
  }

  /**
   * The members with a score from `min` to `max`, with their scores. The bounds may be infinite. Pass `min` first even
   * with `reverse`.
   */
  rangeByScore(min: number, max: number, options: RangeOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetRangeByScore(this.key, min, max, options), options)
  }

  /** As `rangeByScore`, as bytes. */
  rangeByScoreBuffers(min: number, max: number, options: RangeOptions = {}): Promise<[Buffer, number][]> {
    return this.router.run(() => commands.sortedSetRangeByScoreBuffers(this.key, min, max, options), options)
  }

  /**
   * The members from `min` to `max` in byte order; null means unbounded. Meaningful only if all members have the same
   * score.
   */
  rangeByLex(min: Key | null, max: Key | null, options: RangeOptions = {}): Promise<string[]> {
    return this.router.run(() => commands.sortedSetRangeByLex(this.key, min, max, options), options)
  }

  /** As `rangeByLex`, as bytes. */
  rangeByLexBuffers(min: Key | null, max: Key | null, options: RangeOptions = {}): Promise<Buffer[]> {
    return this.router.run(() => commands.sortedSetRangeByLexBuffers(this.key, min, max, options), options)
  }

  /** The number of members with a score from `min` to `max`. */
  count(min: number, max: number, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetCount(this.key, {by: 'score', min, max}, options), options)
  }

  /** The number of members from `min` to `max`; see `rangeByLex`. */
  countByLex(min: Key | null, max: Key | null, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetCount(this.key, {by: 'lex', min, max}, options), options)
  }

  /** Deletes members; resolves to how many of them were there. */
  delete(members: Key | readonly Key[], options?: CallOptions): Promise<number> {
    const list = asKeys(members)
    if (list.length === 0) return Promise.resolve(0)
    return this.router.run(() => commands.sortedSetDelete(this.key, list), options)
  }

  /** Deletes the members from rank `first` to `last` inclusive. Resolves to the number deleted. */
  deleteRange(first: number, last: number, options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetDeleteRange(this.key, first, last), options)
  }

  /** Deletes the members with a score from `min` to `max`. Resolves to the number deleted. */
  deleteByScore(min: number, max: number, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetDeleteBetween(this.key, {by: 'score', min, max}, options), options)
  }

  /** Deletes the members from `min` to `max`; see `rangeByLex`. Resolves to the number deleted. */
  deleteByLex(min: Key | null, max: Key | null, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetDeleteBetween(this.key, {by: 'lex', min, max}, options), options)
  }

  /**
   * Takes the member with the lowest score: `[member, score]`; null if there is none, and none came within `waitMs`.
   */
  popMin(options: WaitOptions = {}): Promise<[string, number] | null> {
    return this.router.run(() => commands.sortedSetPop(this.key, 'min', options), options)
  }

  /** As `popMin`, as bytes. */
  popMinBuffer(options: WaitOptions = {}): Promise<[Buffer, number] | null> {
    return this.router.run(() => commands.sortedSetPopBuffer(this.key, 'min', options), options)
  }

  /**
   * Takes the member with the highest score: `[member, score]`; null if there is none, and none came within `waitMs`.
   */
  popMax(options: WaitOptions = {}): Promise<[string, number] | null> {
    return this.router.run(() => commands.sortedSetPop(this.key, 'max', options), options)
  }

  /** As `popMax`, as bytes. */
  popMaxBuffer(options: WaitOptions = {}): Promise<[Buffer, number] | null> {
    return this.router.run(() => commands.sortedSetPopBuffer(this.key, 'max', options), options)
  }

  /** Pops up to `count` members with the lowest scores. */
  async popMinMany(count: number, options: WaitOptions = {}): Promise<ReadonlyMap<string, number>> {
    const popped = await this.router.run(() => commands.sortedSetPopMany([this.key], 'min', count, options), options)
    return popped?.scores ?? new Map<string, number>()
  }

  /** Pops up to `count` members with the highest scores, the highest first. */
  async popMaxMany(count: number, options: WaitOptions = {}): Promise<ReadonlyMap<string, number>> {
    const popped = await this.router.run(() => commands.sortedSetPopMany([this.key], 'max', count, options), options)
    return popped?.scores ?? new Map<string, number>()
  }

  /** A random member, without removing it; null if the sorted set is empty. */
  random(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.sortedSetRandom(this.key), options)
  }

  /**
   * The members that are in this sorted set or in any of the others. By default their scores are summed. The others may
   * be plain sets, whose members have the score 1.
   */
  union(others: Key | readonly Key[], options: CombineOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetCombine('UNION', [this.key, ...asKeys(others)], options), options)
  }

  /** The members that are in this sorted set and in all of the others. Scores are combined as in `union`. */
  intersection(others: Key | readonly Key[], options: CombineOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetCombine('INTER', [this.key, ...asKeys(others)], options), options)
  }

  /** The members that are in this sorted set and in none of the others, with their scores. */
  difference(others: Key | readonly Key[], options?: CallOptions): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetCombine('DIFF', [this.key, ...asKeys(others)], {}), options)
  }

  /** How many members this sorted set has in common with all of the others; counted up to `limit`, if there is one. */
  intersectionSize(
    others: Key | readonly Key[],
    options: CallOptions & {readonly limit?: number} = {},
  ): Promise<number> {
    const size = (): ReturnType<typeof commands.sortedSetIntersectionSize> =>
      commands.sortedSetIntersectionSize([this.key, ...asKeys(others)], options.limit ?? 0)
    return this.router.run(size, options)
  }

  /** Overwrites this sorted set with the union of `sets`; see `union`. Resolves to its size. */
  storeUnion(sets: Key | readonly Key[], options: CombineOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('UNION', this.key, asKeys(sets), options), options)
  }

  /** Overwrites this sorted set with the intersection of `sets`; see `intersection`. Resolves to its size. */
  storeIntersection(sets: Key | readonly Key[], options: CombineOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('INTER', this.key, asKeys(sets), options), options)
  }

  /**
   * Overwrites this sorted set with the members of the first of `sets` that are in none of the rest. Resolves to its
   * size.
   */
  storeDifference(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('DIFF', this.key, asKeys(sets), {}), options)
  }

  /**
   * Iterates over all members with their scores, a page at a time and in no particular order. A member that exists
   * throughout is returned exactly once, even across moves and failovers. A member that is added or deleted meanwhile
   * may or may not be returned.
   */
  iterate(options: IterateOptions = {}): AsyncGenerator<[string, number], void, void> {
    return iterateSortedSet(this.router, this.key, options)
  }

  /** As `iterate`, as bytes. */
  iterateBuffers(options: IterateOptions = {}): AsyncGenerator<[Buffer, number], void, void> {
    return iterateSortedSetBuffers(this.router, this.key, options)
  }

  [Symbol.asyncIterator](): AsyncGenerator<[string, number], void, void> {
    return this.iterate()
  }
}
