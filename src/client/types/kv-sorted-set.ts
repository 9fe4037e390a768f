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
 * A sorted set: members in the order of their scores, those of one score in that of their bytes. Ranks count from 0, or
 * from the end: -1 is the last. Answers with scores are Maps in that order. It is made by the first member and gone
 * with the last one. The object holds nothing but the name. Errors of every method: `ClientError`, see there.
 */
export class KvSortedSet extends KvValue {
  /** Gives a member its score. Resolves to the number of members that are new: 0 or 1. */
  set(member: Key, score: number, options?: ScoreOptions): Promise<number>
  /**
   * Gives several members their scores, all or none: an object, a Map or pairs. Resolves to the number of those that
   * are new.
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

  /** How many members stand before this one; null if it is not there. */
  rank(member: Key, options: RankOptions = {}): Promise<number | null> {
    return this.router.run(() => commands.sortedSetRank(this.key, member, options), options)
  }

  /** All members with their scores, in one answer; for a large one see `iterate`. */
  getAll(options?: CallOptions): Promise<Map<string, number>> {
    return this.range(0, -1, options)
  }

  /** The members from one rank to another, this one included, with their scores. */
  range(first: number, last: number, options: RankOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetRange(this.key, first, last, options), options)
  }

  /** As `range`, as bytes. */
  rangeBuffers(first: number, last: number, options: RankOptions = {}): Promise<[Buffer, number][]> {
    return this.router.run(() => commands.sortedSetRangeBuffers(this.key, first, last, options), options)
  }

  /**
   * The members whose scores lie between these, which may be infinite, with their scores. `min` comes first, also in
   * reverse.
   */
  rangeByScore(min: number, max: number, options: RangeOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetRangeByScore(this.key, min, max, options), options)
  }

  /** As `rangeByScore`, as bytes. */
  rangeByScoreBuffers(min: number, max: number, options: RangeOptions = {}): Promise<[Buffer, number][]> {
    return this.router.run(() => commands.sortedSetRangeByScoreBuffers(this.key, min, max, options), options)
  }

  /**
   * The members between these two, in the order of their bytes; null: from the first, or to the last. Means something
   * only if all have one score.
   */
  rangeByLex(min: Key | null, max: Key | null, options: RangeOptions = {}): Promise<string[]> {
    return this.router.run(() => commands.sortedSetRangeByLex(this.key, min, max, options), options)
  }

  /** As `rangeByLex`, as bytes. */
  rangeByLexBuffers(min: Key | null, max: Key | null, options: RangeOptions = {}): Promise<Buffer[]> {
    return this.router.run(() => commands.sortedSetRangeByLexBuffers(this.key, min, max, options), options)
  }

  /** How many members have a score between these. */
  count(min: number, max: number, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetCount(this.key, {by: 'score', min, max}, options), options)
  }

  /** How many members lie between these two; see `rangeByLex`. */
  countByLex(min: Key | null, max: Key | null, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetCount(this.key, {by: 'lex', min, max}, options), options)
  }

  /** Deletes members; resolves to how many of them were there. */
  delete(members: Key | readonly Key[], options?: CallOptions): Promise<number> {
    const list = asKeys(members)
    if (list.length === 0) return Promise.resolve(0)
    return this.router.run(() => commands.sortedSetDelete(this.key, list), options)
  }

  /** Deletes the members from one rank to another, this one included; resolves to how many there were. */
  deleteRange(first: number, last: number, options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetDeleteRange(this.key, first, last), options)
  }

  /** Deletes the members whose scores lie between these; resolves to how many there were. */
  deleteByScore(min: number, max: number, options: BoundOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetDeleteBetween(this.key, {by: 'score', min, max}, options), options)
  }

  /** Deletes the members between these two, see `rangeByLex`; resolves to how many there were. */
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

  /** Takes up to so many members with the lowest scores. */
  async popMinMany(count: number, options: WaitOptions = {}): Promise<ReadonlyMap<string, number>> {
    const popped = await this.router.run(() => commands.sortedSetPopMany([this.key], 'min', count, options), options)
    return popped?.scores ?? new Map<string, number>()
  }

  /** Takes up to so many members with the highest scores, the highest first. */
  async popMaxMany(count: number, options: WaitOptions = {}): Promise<ReadonlyMap<string, number>> {
    const popped = await this.router.run(() => commands.sortedSetPopMany([this.key], 'max', count, options), options)
    return popped?.scores ?? new Map<string, number>()
  }

  /** Any member, which stays there; null if there is none. */
  random(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.sortedSetRandom(this.key), options)
  }

  /**
   * What is in this sorted set or in one of the others, with the sums of the scores unless told otherwise. Plain sets
   * count, too: each score is 1.
   */
  union(others: Key | readonly Key[], options: CombineOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetCombine('UNION', [this.key, ...asKeys(others)], options), options)
  }

  /** What is in this sorted set and in all of the others; as `union`. */
  intersection(others: Key | readonly Key[], options: CombineOptions = {}): Promise<Map<string, number>> {
    return this.router.run(() => commands.sortedSetCombine('INTER', [this.key, ...asKeys(others)], options), options)
  }

  /** What is in this sorted set and in none of the others, with its scores. */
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

  /** This sorted set becomes the union of these, whatever it was; as `union`. Resolves to its size. */
  storeUnion(sets: Key | readonly Key[], options: CombineOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('UNION', this.key, asKeys(sets), options), options)
  }

  /** This sorted set becomes what all of these have in common, whatever it was; as `union`. Resolves to its size. */
  storeIntersection(sets: Key | readonly Key[], options: CombineOptions = {}): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('INTER', this.key, asKeys(sets), options), options)
  }

  /** This sorted set becomes what is in the first of these and in no other, whatever it was. Resolves to its size. */
  storeDifference(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.sortedSetStore('DIFF', this.key, asKeys(sets), {}), options)
  }

  /**
   * All members with their scores, some at a time and in no order. One that is there from the beginning to the end
   * comes once, whatever happens to the cluster meanwhile; one that comes or goes meanwhile comes or not.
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
