/**
 * The keys of a database under their old, prefixed names, as `kv database spread` reaches them through the cluster
 * port. Every request may be sent again.
 */
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {keyOfBucket} from '../../protocol/migration.ts'
import type {ReplayTarget} from '../replay/target.ts'
import type {Parcel} from './parcels.ts'

const PAGE_KEYS = 2_000

/** The methods throw the errors of `ReplayTarget.call`. Names are passed and returned without the prefix. */
export class OldKeys {
  readonly tag: number
  readonly bucket: number
  readonly #target: ReplayTarget
  readonly #prefix: Buffer
  readonly #signal: AbortSignal

  constructor(target: ReplayTarget, tag: number, signal: AbortSignal) {
    this.tag = tag
    this.bucket = tagBucket(tag)
    this.#target = target
    this.#prefix = Buffer.from(tagPrefix(tag))
    this.#signal = signal
  }

  /** Yields the names in pages. A name may repeat if the bucket moves meanwhile. */
  async *pages(): AsyncGenerator<Buffer[]> {
    const prefix = this.#prefix
    let cursor = '0'
    do {
      if (this.#signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
      const request = ['CLUSTERSCAN', cursor, 'MATCH', `${prefix.toString()}*`, 'COUNT', PAGE_KEYS]
      const [next, keys] = (await this.#target.call(request, prefix)) as [Reply, Buffer[]]
      cursor = replyText(next)!
      if (keys.length > 0) yield keys.map((key) => key.subarray(prefix.length))
    } while (cursor !== '0')
  }

  /** Counts the other keys of their bucket too. */
  estimate(): Promise<number> {
    return this.#target.countKeys(this.bucket)
  }

  /** Counts the old keys, after waiting until their master takes no more writes to them. */
  async count(): Promise<number> {
    return Number(await this.#step(this.#prefix, 'COUNT'))
  }

  async clear(): Promise<void> {
    await this.#step(this.#prefix, 'CLEAR')
  }

  /** Returns the first of these names that also exists as a key of the cluster port. All must be in one bucket. */
  async twinAmong(names: readonly Buffer[]): Promise<Buffer | undefined> {
    const hasAny = async (some: readonly Buffer[]): Promise<boolean> =>
      (await this.#target.call(['EXISTS', ...some], some[0]!)) !== 0
    for (const page of pagesOf(names)) {
      if (await hasAny(page)) for (const name of page) if (await hasAny([name])) return name
    }
    return undefined
  }

  async copy({name, records, blessing}: Parcel): Promise<void> {
    if (records !== null) return void (await this.#target.call(['KVSPREADPUT', name, records], name))
    const key = this.#stored(name)
    const [payload, at] = await Promise.all(['DUMP', 'PEXPIRETIME'].map((one) => this.#target.call([one, key], key)))
    // The key has expired, or was evicted.
    if (!Buffer.isBuffer(payload) || at === -2) return
    await this.#target.call(['KVSPREADPUT', name, Math.max(0, Number(at)), payload], name)
    if (blessing) await this.#target.call(['KVSPREADPUT', name, blessing], name)
  }

  async dropCopy(name: Buffer): Promise<void> {
    await this.#step(name, 'DROP')
  }

  /** Deletes the copies in this bucket, and leaves the cluster port's own keys. Returns how many it has deleted. */
  async dropCopiesIn(bucket: number): Promise<number> {
    if (this.#signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    let count = 0
    for (const page of pagesOf((await this.#step(Buffer.from(keyOfBucket(bucket)), 'NAMES')) as Buffer[])) {
      const copies = (await this.#step(this.#prefix, 'HAS', page)) as Buffer[]
      if (copies.length > 0) await this.#step(copies[0]!, 'DROP', copies.slice(1))
      count += copies.length
    }
    return count
  }

  async drop(names: readonly Buffer[]): Promise<void> {
    const [first, ...rest] = names.map((name) => this.#stored(name))
    await this.#step(first!, 'DROP', rest)
  }

  #step(key: Buffer, step: string, more: readonly Buffer[] = []): Promise<Reply> {
    return this.#target.call(['KVSPREADKEYS', key, step, ...more], key)
  }

  #stored(name: Buffer): Buffer {
    return Buffer.concat([this.#prefix, name])
  }
}

function* pagesOf(names: readonly Buffer[]): Generator<Buffer[]> {
  for (let at = 0; at < names.length; at += PAGE_KEYS) yield names.slice(at, at + PAGE_KEYS)
}
