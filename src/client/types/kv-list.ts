/** A handle for one list: a key whose value is a sequence of values. */
import * as commands from '../commands/list-commands.ts'
import {KvValue} from './kv-value.ts'
import {asValues, type Value} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {FindOptions, MoveOptions, PushOptions} from '../commands/list-commands.ts'
import type {CallOptions, WaitOptions} from '../options.ts'

/**
 * A list, with the words of a JavaScript array: `push` and `pop` at its end, `unshift` and `shift` at its beginning. An
 * index counts from 0, or from the end: -1 is the last. It is made by the first value and gone with the last one. The
 * object holds nothing but the name. Errors of every method: `ClientError`, see there.
 */
export class KvList extends KvValue {
  /** Puts one value or several at the end, in their order, all or none. Resolves to the size of the list. */
  push(values: Value | readonly Value[], options: PushOptions = {}): Promise<number> {
    return this.router.run(() => commands.listPush(this.key, 'last', asValues(values), options), options)
  }

  /** Puts one value or several at the beginning, where they stand in their order. Resolves to the size of the list. */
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

  /** Takes up to so many values from the end, the last one first. */
  async popMany(count: number, options: WaitOptions = {}): Promise<readonly string[]> {
    const popped = await this.router.run(() => commands.listPopMany([this.key], 'last', count, options), options)
    return popped?.values ?? []
  }

  /** Takes up to so many values from the beginning. */
  async shiftMany(count: number, options: WaitOptions = {}): Promise<readonly string[]> {
    const popped = await this.router.run(() => commands.listPopMany([this.key], 'first', count, options), options)
    return popped?.values ?? []
  }

  /**
   * Takes a value, the first one unless told otherwise, and puts it into another list of the same bucket, at its end;
   * both or neither. Resolves to the value, null if there was none.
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

  /** The values from one index to another, this one included, as text. */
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

  /** Puts another value in the place of one. Fails with E_REPLY if there is none at this index. */
  async set(index: number, value: Value, options?: CallOptions): Promise<void> {
    await this.router.run(() => commands.listSet(this.key, index, value), options)
  }

  /**
   * Puts a value before the first that equals `pivot`. Resolves to the size of the list; null if there is no such
   * value.
   */
  insertBefore(pivot: Value, value: Value, options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.listInsert(this.key, 'BEFORE', pivot, value), options)
  }

  /**
   * Puts a value behind the first that equals `pivot`. Resolves to the size of the list; null if there is no such
   * value.
   */
  insertAfter(pivot: Value, value: Value, options?: CallOptions): Promise<number | null> {
    return this.router.run(() => commands.listInsert(this.key, 'AFTER', pivot, value), options)
  }

  /**
   * Deletes what equals this value: all, or the first `count`, or with -2 the last two. Resolves to how many were
   * there.
   */
  delete(value: Value, options: CallOptions & {readonly count?: number} = {}): Promise<number> {
    return this.router.run(() => commands.listDelete(this.key, value, options.count ?? 0), options)
  }

  /** Deletes all but the values from one index to another, this one included. */
  async trim(first: number, last: number, options?: CallOptions): Promise<void> {
    await this.router.run(() => commands.listTrim(this.key, first, last), options)
  }

  /** The index of the first value that equals this one; null if there is none. */
  indexOf(value: Value, options: FindOptions = {}): Promise<number | null> {
    return this.router.run(() => commands.listIndexOf(this.key, value, options), options)
  }

  /** The indexes of all values that equal this one, or of `count`. */
  indexesOf(value: Value, options: FindOptions & {readonly count?: number} = {}): Promise<number[]> {
    return this.router.run(() => commands.listIndexesOf(this.key, value, options.count ?? 0, options), options)
  }
}
