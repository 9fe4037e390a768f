/**
 * The keys of an index as they were when a query began. Writers never wait for a query: before one changes a document,
 * the query gets a copy of it. If it later needs a document that was too large to copy, it begins again.
 */
import {contentOf, copyContent} from './contents.ts'
import type {Meter} from '../../../json/meter.ts'
import type {Content} from '../../../search/document/content.ts'
import type {DocumentSource} from '../../../search/index/index-view.ts'
import type {IndexedKeys} from './indexed-keys.ts'

const COPY_BYTES_MAX = 4 * 1024 * 1024
const ALL_COPIES_BYTES_MAX = 64 * 1024 * 1024
/** The heap bytes that the copy of a document takes beside its value. */
const COPY_OVERHEAD_BYTES = 400
const EXPIRED_KEYS_MAX = 200

/** The query must begin again. Nothing of it has reached its client. */
export class QuerySpoiled extends Error {
  override readonly name: string = 'QuerySpoiled'
}

export class FrozenKeys implements DocumentSource {
  readonly mask: Uint8Array
  readonly now: number
  /** The first keys that the query has hidden because they have expired. */
  readonly expiredKeys = new Set<string>()
  readonly clearedBuckets = new Set<number>()
  readonly #keys: IndexedKeys
  readonly #meter: Meter
  /** Null: the key has changed, and there is no copy. */
  readonly #copies = new Map<string, Content | null>()
  #room = ALL_COPIES_BYTES_MAX

  constructor(keys: IndexedKeys, mask: Uint8Array, now: number, meter: Meter) {
    this.#keys = keys
    this.mask = mask
    this.now = now
    this.#meter = meter
  }

  content(key: string): Content {
    const keys = this.#keys
    const copy = this.#copies.get(key)
    if (copy) return copy
    const node = keys.find(key)
    if (copy === null || node === 0 || this.clearedBuckets.has(keys.bucket)) throw new QuerySpoiled()
    return contentOf(keys.keyspace, node, this.now, this.#meter)
  }

  expired(key: string): void {
    if (this.expiredKeys.size < EXPIRED_KEYS_MAX) this.expiredKeys.add(key)
  }

  /** The key is about to change. Node 0: it is about to be made, so the query cannot have found it. */
  keep(bucket: number, key: string, node: number): void {
    if (this.mask[bucket] === 0 || this.#copies.has(key) || this.clearedBuckets.has(bucket)) return
    if (this.#room <= 0) return void this.clearedBuckets.add(bucket)
    const {keyspace} = this.#keys
    const copyOf = (plain: number): ReturnType<typeof copyContent> =>
      copyContent(contentOf(keyspace, plain, this.now, this.#meter), COPY_BYTES_MAX)
    const copy = node === 0 ? null : keyspace.compressed.reading(bucket, node, copyOf)
    this.#room -= key.length + COPY_OVERHEAD_BYTES + (copy?.bytes ?? 0)
    this.#copies.set(key, copy?.content ?? null)
  }
}
