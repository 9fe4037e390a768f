/** A handle for one Bloom filter. */
import {read, write, type Value} from '../commands/commands.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {toBoolean, toInteger, toIsDone, toList} from '../protocol/plain-reply.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import {KvValue} from './kv-value.ts'
import type {CallOptions} from '../options.ts'

export interface BloomOptions extends CallOptions {
  /** The number of items that the filter takes before it grows. */
  readonly capacity: number
  /** The share of absent items for which `has` is true, such as 0.001. */
  readonly errorRate: number
  /** Each new layer takes this many times the items of the last. Default 2. With 0 a full filter refuses items. */
  readonly expansion?: number
}

/** A set that cannot list or delete its items, and takes a few bits for each. Errors of every method: `ClientError`. */
export class KvBloom extends KvValue {
  /** Creates the filter; false if it exists. Otherwise the first add creates one for 100 items and 1 % of errors. */
  async reserve(options: BloomOptions): Promise<boolean> {
    const {errorRate, capacity, expansion = 2} = options
    const growth = expansion === 0 ? ['NONSCALING'] : ['EXPANSION', expansion]
    try {
      return await this.router.run(
        () => write(['BF.RESERVE', this.key, errorRate, capacity, ...growth], toIsDone),
        options,
      )
    } catch (error) {
      if (error instanceof ReplyError && error.message.includes('item exists')) return false
      throw error
    }
  }

  /** True if the item is new; false if it was probably added before. */
  add(item: Value, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => write(['BF.ADD', this.key, item], toBoolean), options)
  }

  /** As `add`, for each item. If the filter becomes full, it rejects with the outcome `done`: the items before stay. */
  addMany(items: readonly Value[], options?: CallOptions): Promise<boolean[]> {
    if (items.length === 0) return Promise.resolve([])
    return this.router.run(() => write(['BF.MADD', this.key, ...items], toAnswers), options)
  }

  /** False if the item was never added; true if it probably was. */
  has(item: Value, options?: CallOptions): Promise<boolean> {
    return this.router.run(() => read(['BF.EXISTS', this.key, item], toBoolean), options)
  }

  /** As `has`, for each item. */
  hasMany(items: readonly Value[], options?: CallOptions): Promise<boolean[]> {
    if (items.length === 0) return Promise.resolve([])
    return this.router.run(() => read(['BF.MEXISTS', this.key, ...items], toAnswers), options)
  }

  /** The number of items for which `add` was true. */
  size(options?: CallOptions): Promise<number> {
    return this.router.run(() => read(['BF.CARD', this.key], toInteger), options)
  }
}

function toAnswers(reply: Reply): boolean[] {
  return toList(reply).map((item, i) => {
    if (isError(item))
      throw new ClientError('E_REPLY', 'done', `The filter took only the first ${i} items: ${item.text}`)
    return toBoolean(item)
  })
}
