/** A handle for one hash, as `client.map()` returns it: a key whose value is a set of fields. */
import * as commands from '../commands/commands.ts'
import {iterateMap, iterateMapBuffers, type IterateOptions} from './value-scan.ts'
import type {Entries, Value} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'

/**
 * A Redis hash: fields and their values under one key. The first field creates the key, and deleting the last one
 * deletes it. This object holds only the key's name, so create as many as you like. Errors of every method:
 * `ClientError`.
 */
export class KvMap {
  /** The key of the hash. */
  readonly key: Key
  readonly #router: Router

  /** Use `client.map(key)`. */
  constructor(router: Router, key: Key) {
    this.#router = router
    this.key = key
  }

  /** The value of a field as text; null if it is not there. */
  get(field: Key, options?: CallOptions): Promise<string | null> {
    return this.#router.run(() => commands.mapGet(this.key, field), options)
  }

  /** The value of a field as bytes; null if it is not there. */
  getBuffer(field: Key, options?: CallOptions): Promise<Buffer | null> {
    return this.#router.run(() => commands.mapGetBuffer(this.key, field), options)
  }

  /** The values of several fields, in their order; null for each that is not there. */
  getMany(fields: readonly Key[], options?: CallOptions): Promise<(string | null)[]> {
    if (fields.length === 0) return Promise.resolve([])
    return this.#router.run(() => commands.mapGetMany(this.key, fields), options)
  }

  /** Sets one field. Resolves to the number of fields that are new: 0 or 1. */
  set(field: Key, value: Value, options?: CallOptions): Promise<number>
  /** Sets several fields atomically, from an object, a Map or pairs. Resolves to the number of new fields. */
  set(entries: Entries, options?: CallOptions): Promise<number>
  set(first: Key | Entries, second?: Value | CallOptions, third?: CallOptions): Promise<number> {
    if (typeof first === 'string' || first instanceof Uint8Array) {
      return this.#router.run(() => commands.mapSet(this.key, [[first, second as Value]]), third)
    }
    return this.#router.run(() => commands.mapSet(this.key, commands.pairsOf(first)), second as CallOptions | undefined)
  }

  /**
   * All fields with their values as text, in one reply. Empty if the hash does not exist. For a large hash see
   * `iterate`.
   */
  getAll(options?: CallOptions): Promise<Map<string, string>> {
    return this.#router.run(() => commands.mapGetAll(this.key), options)
  }

  /** All fields with their values as bytes. */
  getAllBuffers(options?: CallOptions): Promise<Map<string, Buffer>> {
    return this.#router.run(() => commands.mapGetAllBuffers(this.key), options)
  }

  /** Deletes fields; resolves to how many of them were there. */
  delete(fields: Key | readonly Key[], options?: CallOptions): Promise<number> {
    const list = typeof fields === 'string' || fields instanceof Uint8Array ? [fields] : fields
    if (list.length === 0) return Promise.resolve(0)
    return this.#router.run(() => commands.mapDelete(this.key, list), options)
  }

  /** Whether the field is there. */
  has(field: Key, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.mapHas(this.key, field), options)
  }

  /** How many fields there are. */
  size(options?: CallOptions): Promise<number> {
    return this.#router.run(() => commands.mapSize(this.key), options)
  }

  /** Adds to the integer in a field, which counts as 0 if it is not there; resolves to the sum. */
  increment(field: Key, by: number | bigint = 1, options?: CallOptions): Promise<number> {
    return this.#router.run(() => commands.mapIncrement(this.key, field, by), options)
  }

  /** Subtracts from the integer in a field. */
  decrement(field: Key, by: number | bigint = 1, options?: CallOptions): Promise<number> {
    return this.increment(field, -by, options)
  }

  /** Sets the time to live of the whole hash, in milliseconds. False if the hash does not exist. */
  expire(ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.expire(this.key, ttlMs), options)
  }

  /** Sets the time to live of one field, in milliseconds. False if the field does not exist. */
  expireField(field: Key, ttlMs: number, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.mapExpireField(this.key, field, ttlMs), options)
  }

  /** The hash's remaining time to live in milliseconds; Infinity if it has no expiry, null if it does not exist. */
  ttl(options?: CallOptions): Promise<number | null> {
    return this.#router.run(() => commands.ttl(this.key), options)
  }

  /** The field's remaining time to live in milliseconds; Infinity if it has no expiry, null if it does not exist. */
  fieldTtl(field: Key, options?: CallOptions): Promise<number | null> {
    return this.#router.run(() => commands.mapFieldTtl(this.key, field), options)
  }

  /** Removes the expiry of the whole hash; false if it had none. */
  persist(options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.persist(this.key), options)
  }

  /** Removes the expiry of one field; false if it had none. */
  persistField(field: Key, options?: CallOptions): Promise<boolean> {
    return this.#router.run(() => commands.mapPersistField(this.key, field), options)
  }

  /** The names of all fields, in one answer. */
  keys(options?: CallOptions): Promise<string[]> {
    return this.#router.run(() => commands.mapKeys(this.key), options)
  }

  /** The values of all fields, in one answer. */
  values(options?: CallOptions): Promise<string[]> {
    return this.#router.run(() => commands.mapValues(this.key), options)
  }

  /**
   * Iterates over all fields with their values, a page at a time. A field that exists throughout is returned exactly
   * once, even across moves and failovers. A field that is added or deleted meanwhile may or may not be returned.
   */
  iterate(options: IterateOptions = {}): AsyncGenerator<[string, string], void, void> {
    return iterateMap(this.#router, this.key, options)
  }

  /** As `iterate`, as bytes. */
  iterateBuffers(options: IterateOptions = {}): AsyncGenerator<[Buffer, Buffer], void, void> {
    return iterateMapBuffers(this.#router, this.key, options)
  }

  [Symbol.asyncIterator](): AsyncGenerator<[string, string], void, void> {
    return this.iterate()
  }

  /** Deletes the hash; false if it did not exist. */
  async clear(options?: CallOptions): Promise<boolean> {
    return (await this.#router.run(() => commands.remove([this.key]), options)) > 0
  }
}
