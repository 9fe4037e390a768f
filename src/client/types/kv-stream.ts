/** A handle for one stream: a key whose value is a log of entries. */
import * as commands from '../commands/stream-commands.ts'
import {KvStreamGroup} from './kv-stream-group.ts'
import {KvValue} from './kv-value.ts'
import {streamLastId} from '../commands/command.ts'
import type {Entries} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'
import type {
  Decoding,
  GroupInfo,
  Ids,
  StreamAddOptions,
  StreamEntry,
  StreamRangeOptions,
  StreamReadOptions,
  TrimOptions,
} from '../commands/stream-commands.ts'

/**
 * A stream: entries with fields, under increasing ids. Reading removes nothing. The first entry or group creates the
 * key, which remains when the stream is empty. `V` is the type of the field values. This object holds only the key's
 * name. Errors of every method: `ClientError`.
 */
export class KvStream<V = string> extends KvValue {
  readonly #as: Decoding<V>

  /** Use `client.stream(key)`. */
  constructor(router: Router, key: Key, as: Decoding<V>) {
    super(router, key)
    this.#as = as
  }

  /** Returns a handle for the same stream. That handle and its groups return field values as bytes. */
  asBuffers(): KvStream<Buffer> {
    return new KvStream(this.router, this.key, commands.AS_BUFFERS)
  }

  /** Adds an entry at the end, and trims the stream if the options say so. Resolves to the entry's id. */
  add(fields: Entries, options?: StreamAddOptions): Promise<string> {
    return this.router.run(() => commands.streamAdd(this.key, fields, options), options)
  }

  /** How many entries there are. */
  size(options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.streamSize(this.key), options)
  }

  /** The id of the newest entry; `0-0` if there is none. */
  lastId(options?: CallOptions): Promise<string> {
    return this.router.run(() => streamLastId(this.key), options)
  }

  /** The entries between two ids, or all, in one answer. */
  range(options: StreamRangeOptions = {}): Promise<StreamEntry<V>[]> {
    return this.router.run(() => commands.streamRange(this.key, options, this.#as), options)
  }

  /**
   * The next entries after an id. Empty if there are none, and none arrive within `waitMs`. `0` is the beginning, and
   * `$` the end at the time of the call. The call keeps waiting through moves and failovers, and skips nothing.
   */
  async read(after: string, options: StreamReadOptions = {}): Promise<StreamEntry<V>[]> {
    return (
      (await this.router.run(() => commands.streamRead(['XREAD'], this.key, after, options, this.#as), options)) ?? []
    )
  }

  /**
   * Yields each entry after an id once, in order, and waits for new ones. `$` is the end when the loop begins. With
   * `waitMs`, the loop ends when no entry has arrived for that long.
   */
  async *follow(after = '$', options: StreamReadOptions = {}): AsyncGenerator<StreamEntry<V>, void, void> {
    for (let last = after; ;) {
      const entries = await this.read(last, {...options, waitMs: options.waitMs ?? 0})
      if (entries.length === 0) return
      last = entries.at(-1)!.id
      yield* entries
    }
  }

  /** Deletes entries; resolves to how many were there. */
  delete(ids: Ids, options?: CallOptions): Promise<number> {
    return this.router.run(() => commands.streamDelete(this.key, ids), options)
  }

  /** Deletes the oldest entries, whether groups have read them or not; resolves to how many. */
  trim(options: TrimOptions): Promise<number> {
    return this.router.run(() => commands.streamTrim(this.key, options), options)
  }

  /** Returns a handle for the consumer group with this name. Sends no request. */
  group(name: string): KvStreamGroup<V> {
    return new KvStreamGroup(this.router, this.key, name, this.#as)
  }

  /** Lists the stream's groups. Fails with E_REPLY if the stream does not exist. */
  groups(options?: CallOptions): Promise<GroupInfo[]> {
    return this.router.run(() => commands.streamGroups(this.key), options)
  }
}
