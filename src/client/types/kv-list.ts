/** A handle for one list: a key whose value is a sequence of values. */
import * as commands from '../commands/list-commands.ts'
import {KvValue} from './kv-value.ts'
import {asValues, type Value} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {FindOptions, MoveOptions, PushOptions} from '../commands/list-commands.ts'
import type {CallOptions, WaitOptions} from '../options.ts'

/**
 * A list, with the method names of a JavaScript array: `push` and `pop` at its end, `unshift` and `shift` at its
 * beginning. An index counts from 0, or from the end: -1 is the last. The first value creates the key, and removing the
 * last one deletes it. This object holds only the key's name. Errors of every method: `ClientError`.
 */
export class KvList extends KvValue {
  /** Appends one value or several, in order and atomically. Resolves to the size of the list. */
  push(values: Value | readonly Value[], options: PushOptions = {}): Promise<number> {
    return this.router.run(() => commands.listPush(this.key, 'last', asValues(values), options), options)
  }

  /** Prepends one value or several, which keep their order. Resolves to the size of the list. */
  unshift(values: Value | readonly Value[], options: PushOptions = {}): Promise<number> {
    return this.router.run(() => commands.listPush(this.key, 'first', asValues(values), options), options)
  }

  /** Takes the last value, as text; null if there is none, and none came within `waitMs`. */
  pop(options: WaitOptions = {}): Promise<string | null> {
    return this.router.run(() => commands.listPop(this.key, 'last', options), options)
  }

  /** As `pop`, as bytes. */
  popBuffer(options: WaitOptions = {}): Promise<Buffer | null> {
    return this.router.run(() => commands.listPopBuffer(this.key, 'last', options), options)
  }

  /** Takes the first value, as text; null if there is none, and none came within `waitMs`. */
  shift(options: WaitOptions = {}): Promise<string | null> {
    return this.router.run(() => commands.listPop(this.key, 'first', options), options)
  }

  /** As `shift`, as bytes. */
  shiftBuffer(options: WaitOptions = {}): Promise<Buffer | null> {
    return this.router.run(() => commands.listPopBuffer(this.key, 'first', options), options)
  }

  /** Pops up to `count` values from the end, the last one first. */
  async popMany(count: number, options: WaitOptions = {}): Promise<readonly string[]> {
    const popped = await this.router.run(() => commands.listPopMany([this.key], 'last', count, options), options)
    return popped?.values ?? []
  }

  /** Pops up to `count` values from the beginning. */
  async shiftMany(count: number, options: WaitOptions = {}): Promise<readonly string[]> {
    const popped = await this.router.run(() => commands.listPopMany([this.key], 'first', count, options), options)
    return popped?.values ?? []
  }

  /**
   * Atomically moves a value to another list in the same bucket: by default, from the beginning of this list to the end
   * of the other. Resolves to the value, or null if there was none.
   */
  moveTo(list: Key, options: MoveOptions = {}): Promise<string | null> {
    return this.router.run(() => commands.listMove(this.key, list, options), options)
  }

  /** As `moveTo`, as bytes. */
  moveToBuffer(list: Key, options: MoveOptions = {}): Promise<Buffer | null> {
    return this.router.run(() => commands.listMoveBuffer(this.key, list, options), options)
  }

  /** How many values there are. */
  size(options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.listSize(this.key), options)
  }

  /** The value at an index as text; null if there is none. */
  get(index: number, options?: CallOptions): Promise<string | null> {
    return this.router.run(() => commands.listGet(this.key, index), options)
  }

  /** The value at an index as bytes. */
  getBuffer(index: number, options?: CallOptions): Promise<Buffer | null> {
    return this.router.run(() => commands.listGetBuffer(this.key, index), options)
  }

  /** The values from index `first` to `last` inclusive, as text. */
  range(first: number, last: number, options?: CallOptions): Promise<string[]> {
    return this.router.run(() => commands.listRange(this.key, first, last), options)
  }

  /** As `range`, as bytes. */
  rangeBuffers(first: number, last: number, options?: CallOptions): Promise<Buffer[]> {
    return this.router.run(() => commands.listRangeBuffers(this.key, first, last), options)
  }

  /** All values as text, in one answer. */
  getAll(options?: CallOptions): Promise<string[]> {
    return this.range(0, -1, options)
  }

  /** All values as bytes. */
  getAllBuffers(options?: CallOptions): Promise<Buffer[]> {
    return this.rangeBuffers(0, -1, options)
  }

  /** Replaces the value at an index. Fails with E_REPLY if the index is out of range. */
  async set(index: number, value: Value, options?: CallOptions): Promise<void> {
    await this.router.run(() => commands.listSet(this.key, index, value), options)
  }

  /**
   * Inserts a value before the first one that equals `pivot`. Resolves to the size of the list; null if `pivot` is not
   * found.
   */
  insertBefore(pivot: Value, value: Value, options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.listInsert(this.key, 'BEFORE', pivot, value), options)
  }

  /**
   * Inserts a value after the first one that equals `pivot`. Resolves to the size of the list; null if `pivot` is not
   * found.
   */
  insertAfter(pivot: Value, value: Value, options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.listInsert(this.key, 'AFTER', pivot, value), options)
  }

  /**
   * Deletes the elements that equal this value: all by default, or the first `count`. A negative `count` starts from
   * the end: -2 deletes the last two. Resolves to the number deleted.
   */
  delete(value: Value, options: CallOptions & {readonly count?: number} = {}): Promise<number> {
    return this.router.run(() => commands.listDelete(this.key, value, options.count ?? 0), options)
  }

  /** Keeps only the values from index `first` to `last` inclusive. */
  async trim(first: number, last: number, options?: CallOptions): Promise<void> {
    await this.router.run(() => commands.listTrim(this.key, first, last), options)
  }

  /** The index of the first value that equals this one; null if there is none. */
  indexOf(value: Value, options: FindOptions = {}): Promise<number | null> {
    return this.router.run(() => commands.listIndexOf(this.key, value, options), options)
  }

  /** The indexes of the values that equal this one: all by default, or at most `count`. */
  indexesOf(value: Value, options: FindOptions & {readonly count?: number} = {}): Promise<number[]> {
    return this.router.run(() => commands.listIndexesOf(this.key, value, options.count ?? 0, options), options)
  }
}
