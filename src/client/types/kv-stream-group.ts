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
 * consumer is a name; its first read makes it. Errors of every method: `ClientError`, see there.
 */
export class KvStreamGroup<V = string> {
  /** Of its stream. */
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
   * Makes the group, and the stream if it is not there. The group gets all entries, or those behind the id `after`
   * (`$`: new ones). False if it was there already.
   */
  async create(options: CallOptions & {readonly after?: string} = {}): Promise<boolean> {
    try {
      return await this.#change('CREATE', [options.after ?? '0', 'MKSTREAM'], toIsDone, options)
    } catch (error) {
      if (error instanceof ReplyError && error.word === 'BUSYGROUP') return false
      throw error
    }
  }

  /** Deletes the group with all that is pending in it; false if the stream has no such group. */
  destroy(options?: CallOptions): Promise<boolean> {
    return this.#change('DESTROY', [], toBoolean, options)
  }

  /** The group goes on behind this id. */
  async seek(after: string, options?: CallOptions): Promise<void> {
    await this.#change('SETID', [after], toIsDone, options)
  }

  /**
   * Gives the consumer entries that the group has not delivered yet; empty if there are none, and none came within
   * `waitMs`. If the answer is lost they are pending all the same.
   */
  read(consumer: string, options: StreamReadOptions = {}): Promise<StreamEntry<V>[]> {
    return this.#read(consumer, '>', options)
  }

  /** Gives the consumer once more what it has not acknowledged: for when it starts again. */
  readPending(consumer: string, options: PageOptions = {}): Promise<StreamEntry<V>[]> {
    return this.#read(consumer, options.after ?? '0', options)
  }

  /** These entries are done. Resolves to how many were pending. */
  ack(ids: Ids, options?: CallOptions): Promise<number> {
    return this.#router.run(() => commands.streamAck(this.key, this.name, ids), options)
  }

  /** What is delivered and not acknowledged, in the order of ids. */
  pending(options: PendingOptions = {}): Promise<PendingEntry[]> {
    return this.#router.run(() => commands.streamPending(this.key, this.name, options), options)
  }

  /** Gives the consumer those of these entries that are pending, and were last delivered at least `minIdleMs` ago. */
  claim(consumer: string, minIdleMs: number, ids: Ids, options?: CallOptions): Promise<StreamEntry<V>[]> {
    return this.#router.run(
      () => commands.streamClaim([this.key, this.name, consumer, minIdleMs], ids, this.#as),
      options,
    )
  }

  /** As `claim`, of the oldest entries that are pending: for the work of consumers that have died. */
  claimIdle(consumer: string, minIdleMs: number, options: ClaimIdleOptions = {}): Promise<Claimed<V>> {
    return this.#router.run(
      () => commands.streamClaimIdle([this.key, this.name, consumer, minIdleMs], options, this.#as),
      options,
    )
  }

  /** All its consumers. */
  consumers(options?: CallOptions): Promise<ConsumerInfo[]> {
    return this.#router.run(() => commands.streamConsumers(this.key, this.name), options)
  }

  /**
   * Deletes a consumer. Resolves to how many entries were pending with it: no other consumer can claim them any more.
   */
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
