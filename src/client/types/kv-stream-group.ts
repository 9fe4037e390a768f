/** One consumer group of a stream. */
import * as commands from '../commands/stream-commands.ts'
import {ReplyError} from '../errors.ts'
import {toBoolean, toInteger, toIsDone} from '../protocol/plain-reply.ts'
import type {Convert} from '../commands/commands.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'
import type {
  Claimed,
  ClaimIdleOptions,
  ConsumerInfo,
  Decoding,
  Ids,
  PageOptions,
  PendingEntry,
  PendingOptions,
  StreamEntry,
  StreamReadOptions,
} from '../commands/stream-commands.ts'

/**
 * A group gives each entry of its stream to one of its consumers, and keeps it pending until it is acknowledged. A
 * consumer is just a name, and is created by its first read. Errors of every method: `ClientError`.
 */
export class KvStreamGroup<V = string> {
  /** The key of the stream. */
  readonly key: Key
  readonly name: string
  readonly #router: Router
  readonly #as: Decoding<V>

  /** Use `stream.group(name)`. */
  constructor(router: Router, key: Key, name: string, as: Decoding<V>) {
    this.#router = router
    this.key = key
    this.name = name
    this.#as = as
  }

  /**
   * Creates the group, and the stream if it does not exist. The group delivers all entries, or only those after the id
   * `after` (`$`: only new ones). False if the group already exists.
   */
  async create(options: CallOptions & {readonly after?: string} = {}): Promise<boolean> {
    try {
      return await this.#change('CREATE', [options.after ?? '0', 'MKSTREAM'], toIsDone, options)
    } catch (error) {
      if (error instanceof ReplyError && error.word === 'BUSYGROUP') return false
      throw error
    }
  }

  /** Deletes the group and its list of pending entries; false if the stream has no such group. */
  destroy(options?: CallOptions): Promise<boolean> {
    return this.#change('DESTROY', [], toBoolean, options)
  }

  /** Sets the group's position: it next delivers the entries after this id. */
  async seek(after: string, options?: CallOptions): Promise<void> {
    await this.#change('SETID', [after], toIsDone, options)
  }

  /**
   * Delivers entries to the consumer that the group has not delivered yet. Empty if there are none, and none arrive
   * within `waitMs`. If the reply is lost, the entries are still pending.
   */
  read(consumer: string, options: StreamReadOptions = {}): Promise<StreamEntry<V>[]> {
    return this.#read(consumer, '>', options)
  }

  /** Delivers the consumer's unacknowledged entries again. Call it when the consumer restarts. */
  readPending(consumer: string, options: PageOptions = {}): Promise<StreamEntry<V>[]> {
    return this.#read(consumer, options.after ?? '0', options)
  }

  /** Acknowledges these entries. Resolves to how many were pending. */
  ack(ids: Ids, options?: CallOptions): Promise<number> {
    return this.#router.run(() => commands.streamAck(this.key, this.name, ids), options)
  }

  /** The entries that are delivered but not acknowledged, ordered by id. */
  pending(options: PendingOptions = {}): Promise<PendingEntry[]> {
    return this.#router.run(() => commands.streamPending(this.key, this.name, options), options)
  }

  /** Transfers these entries to the consumer, if they are pending and were last delivered at least `minIdleMs` ago. */
  claim(consumer: string, minIdleMs: number, ids: Ids, options?: CallOptions): Promise<StreamEntry<V>[]> {
    return this.#router.run(
      () => commands.streamClaim([this.key, this.name, consumer, minIdleMs], ids, this.#as),
      options,
    )
  }

  /** Like `claim`, for the oldest pending entries. Use it to take over the work of consumers that have died. */
  claimIdle(consumer: string, minIdleMs: number, options: ClaimIdleOptions = {}): Promise<Claimed<V>> {
    return this.#router.run(
      () => commands.streamClaimIdle([this.key, this.name, consumer, minIdleMs], options, this.#as),
      options,
    )
  }

  /** Lists the group's consumers. */
  consumers(options?: CallOptions): Promise<ConsumerInfo[]> {
    return this.#router.run(() => commands.streamConsumers(this.key, this.name), options)
  }

  /** Deletes a consumer. Resolves to the number of its pending entries, which no other consumer can claim any more. */
  deleteConsumer(consumer: string, options?: CallOptions): Promise<number> {
    return this.#change('DELCONSUMER', [consumer], toInteger, options)
  }

  async #read(consumer: string, after: string, options: StreamReadOptions): Promise<StreamEntry<V>[]> {
    const verb = ['XREADGROUP', 'GROUP', this.name, consumer]
    return (await this.#router.run(() => commands.streamRead(verb, this.key, after, options, this.#as), options)) ?? []
  }

  #change<T>(verb: string, words: readonly string[], convert: Convert<T>, options?: CallOptions): Promise<T> {
    return this.#router.run(() => commands.streamGroup(verb, this.key, [this.name, ...words], convert), options)
  }
}
