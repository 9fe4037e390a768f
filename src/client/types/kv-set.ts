/** A handle for one set: a key whose value is a collection of distinct members. */
import * as commands from '../commands/set-commands.ts'
import {asKeys} from '../routing/key-bucket.ts'
import {asValues, type Value} from '../commands/commands.ts'
import {KvValue} from './kv-value.ts'
import {iterateSet, iterateSetBuffers, type IterateOptions} from './value-scan.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'

/**
 * A set, with the method names of a JavaScript Set where possible. The first member creates the key, and removing the
 * last one deletes it. This object holds only the key's name. Sets that are used in one call must be in one bucket:
 * give their keys a common hash tag. Errors of every method: `ClientError`.
 */
export class KvSet extends KvValue {
  /** Adds one member or several, all or none. Resolves to how many are new. */
  add(members: Value | readonly Value[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setAdd(this.key, asValues(members)), options)
  }

  /** Deletes members; resolves to how many of them were there. */
  delete(members: Value | readonly Value[], options?: CallOptions): Promise<number> {
    const list = asValues(members)
    if (list.length === 0) return Promise.resolve(0)
    return this.router.run(() => commands.setDelete(this.key, list), options)
  }

  /** Whether the member is there. */
  has(member: Value, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.setHas(this.key, member), options)
  }

  /** Whether each of these members is there, in their order. */
  hasMany(members: readonly Value[], options?: CallOptions): Promise<boolean[]> {
    if (members.length === 0) return Promise.resolve([])
    return this.router.run(() => commands.setHasMany(this.key, members), options)
  }

  /** How many members there are. */
  size(options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setSize(this.key), options)
  }

  /** All members as text, in one answer; for a large set see `iterate`. */
  getAll(options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setGetAll(this.key), options)
  }

  /** All members as bytes. */
  getAllBuffers(options?: CallOptions): Promise<Buffer[]> {
    return this.router.run(() => commands.setGetAllBuffers(this.key), options)
  }

  /** A random member as text, without removing it; null if the set is empty. */
  random(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.setRandom(this.key), options)
  }

  /** Like `random`, as bytes. */
  randomBuffer(options?: CallOptions): Promise<Buffer | null> {
    return this.router.run(() => commands.setRandomBuffer(this.key), options)
  }

  /** Up to `count` distinct random members. A negative `count` returns exactly `-count` members, which may repeat. */
  randomMany(count: number, options?: CallOptions): Promise<string[]> {
    return this.router.run(() => commands.setRandomMany(this.key, count), options)
  }

  /** Removes a random member and returns it as text; null if the set is empty. */
  pop(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.setPop(this.key), options)
  }

  /** Like `pop`, as bytes. */
  popBuffer(options?: CallOptions): Promise<Buffer | null> {
    return this.router.run(() => commands.setPopBuffer(this.key), options)
  }

  /** Removes and returns up to `count` random members. */
  popMany(count: number, options?: CallOptions): Promise<string[]> {
    return this.router.run(() => commands.setPopMany(this.key, count), options)
  }

  /** Moves a member to another set. False if it is not there. */
  moveTo(set: Key, member: Value, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.setMove(this.key, set, member), options)
  }

  /** The members that are in this set or in any of the others. */
  union(others: Key | readonly Key[], options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setCombine('UNION', [this.key, ...asKeys(others)]), options)
  }

  /** The members that are in this set and in all of the others. */
  intersection(others: Key | readonly Key[], options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setCombine('INTER', [this.key, ...asKeys(others)]), options)
  }

  /** The members that are in this set and in none of the others. */
  difference(others: Key | readonly Key[], options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setCombine('DIFF', [this.key, ...asKeys(others)]), options)
  }

  /** How many members this set has in common with all of the others; counted up to `limit`, if there is one. */
  intersectionSize(
    others: Key | readonly Key[],
    options: CallOptions & {readonly limit?: number} = {},
  ): Promise<number> {
    const size = (): ReturnType<typeof commands.setIntersectionSize> =>
      commands.setIntersectionSize([this.key, ...asKeys(others)], options.limit ?? 0)
    return this.router.run(size, options)
  }

  /** Overwrites this set with the union of `sets`. Resolves to its size. */
  storeUnion(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('UNION', this.key, asKeys(sets)), options)
  }

  /** Overwrites this set with the intersection of `sets`. Resolves to its size. */
  storeIntersection(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('INTER', this.key, asKeys(sets)), options)
  }

  /** Overwrites this set with the members of the first of `sets` that are in none of the rest. Resolves to its size. */
  storeDifference(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('DIFF', this.key, asKeys(sets)), options)
  }

  /**
   * Iterates over all members, a page at a time. A member that exists throughout is returned exactly once, even across
   * moves and failovers. A member that is added or deleted meanwhile may or may not be returned.
   */
  iterate(options: IterateOptions = {}): AsyncGenerator<string, void, void> {
    return iterateSet(this.router, this.key, options)
  }

  /** As `iterate`, as bytes. */
  iterateBuffers(options: IterateOptions = {}): AsyncGenerator<Buffer, void, void> {
    return iterateSetBuffers(this.router, this.key, options)
  }

  [Symbol.asyncIterator](): AsyncGenerator<string, void, void> {
    return this.iterate()
  }
}
