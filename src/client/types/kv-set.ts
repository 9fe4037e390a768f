/** A handle for one set: a key whose value is a collection of distinct members. */
import * as commands from '../commands/set-commands.ts'
import {asKeys} from '../routing/key-bucket.ts'
import {asValues, type Value} from '../commands/commands.ts'
import {KvValue} from './kv-value.ts'
import {iterateSet, iterateSetBuffers, type IterateOptions} from './value-scan.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'

/**
 * A set, with the words of a JavaScript one where it has them. It is made by the first member and gone with the last
 * one. The object holds nothing but the name. Where several sets come together their keys are in one bucket: give them
 * a common hash tag. Errors of every method: `ClientError`, see there.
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

  /** Any member as text, which stays there; null if there is none. */
  random(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.setRandom(this.key), options)
  }

  /** Any member as bytes. */
  randomBuffer(options?: CallOptions): Promise<Buffer | null> {
    return this.router.run(() => commands.setRandomBuffer(this.key), options)
  }

  /** Up to so many members, each once; of a negative count as many as that, and some of them perhaps again. */
  randomMany(count: number, options?: CallOptions): Promise<string[]> {
    return this.router.run(() => commands.setRandomMany(this.key, count), options)
  }

  /** Takes any member, as text; null if there is none. */
  pop(options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.setPop(this.key), options)
  }

  /** Takes any member, as bytes. */
  popBuffer(options?: CallOptions): Promise<Buffer | null> {
    return this.router.run(() => commands.setPopBuffer(this.key), options)
  }

  /** Takes up to so many members. */
  popMany(count: number, options?: CallOptions): Promise<string[]> {
    return this.router.run(() => commands.setPopMany(this.key, count), options)
  }

  /** Moves a member to another set. False if it is not there. */
  moveTo(set: Key, member: Value, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => commands.setMove(this.key, set, member), options)
  }

  /** What is in this set or in one of the others. */
  union(others: Key | readonly Key[], options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setCombine('UNION', [this.key, ...asKeys(others)]), options)
  }

  /** What is in this set and in all of the others. */
  intersection(others: Key | readonly Key[], options?: CallOptions): Promise<Set<string>> {
    return this.router.run(() => commands.setCombine('INTER', [this.key, ...asKeys(others)]), options)
  }

  /** What is in this set and in none of the others. */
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

  /** This set becomes the union of these, whatever it was. Resolves to its size. */
  storeUnion(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('UNION', this.key, asKeys(sets)), options)
  }

  /** This set becomes what all of these have in common, whatever it was. Resolves to its size. */
  storeIntersection(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('INTER', this.key, asKeys(sets)), options)
  }

  /** This set becomes what is in the first of these and in no other, whatever it was. Resolves to its size. */
  storeDifference(sets: Key | readonly Key[], options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.setStore('DIFF', this.key, asKeys(sets)), options)
  }

  /**
   * All members, some at a time. One that is there from the beginning to the end comes once, whatever happens to the
   * cluster meanwhile; one that comes or goes meanwhile comes or not.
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
