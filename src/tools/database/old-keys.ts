/** The keys of a database under their old, prefixed names, as `kv database spread` reaches them through the cluster port. Every request may be sent again. */
import {tagBucket, tagPrefix} from '../../base/database-tag.ts'
import {replyText, type Reply} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {eachAtMost} from '../replay/window.ts'
import type {ReplayTarget} from '../replay/target.ts'

const PAGE_KEYS = 2_000
/** Keys that are worked on at a time. Each may have its whole value in this process. */
const WORKERS = 64

/** Its methods throw the errors of `ReplayTarget.call`. Names have no prefix. */
export class OldKeys {
  readonly bucket: number
  readonly #target: ReplayTarget
  readonly #prefix: Buffer
  readonly #signal: AbortSignal

  constructor(target: ReplayTarget, tag: number, signal: AbortSignal) {
    this.bucket = tagBucket(tag)
    this.#target = target
    this.#prefix = Buffer.from(tagPrefix(tag))
    this.#signal = signal
  }

  /** A name comes twice if the bucket moves meanwhile. */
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

  /** It waits until their master takes no more writes to them. */
  async count(): Promise<number> {
    return Number(await this.#step(this.#prefix, 'COUNT'))
  }

  async clear(): Promise<void> {
    await this.#step(this.#prefix, 'CLEAR')
  }

  async bytesOf(name: Buffer): Promise<number> {
    const key = this.#stored(name)
    return Number(await this.#target.call(['MEMORY', 'USAGE', key], key))
  }

  /** True if the cluster port has a key with this name. */
  async hasTwin(name: Buffer): Promise<boolean> {
    return (await this.#target.call(['EXISTS', name], name)) === 1
  }

  async copy(name: Buffer): Promise<void> {
    const key = this.#stored(name)
    const [payload, at] = await Promise.all(['DUMP', 'PEXPIRETIME'].map((one) => this.#target.call([one, key], key)))
    // It has expired, or was evicted.
    if (!Buffer.isBuffer(payload) || at === -2) return
    await this.#target.call(['KVSPREADPUT', name, Math.max(0, Number(at)), payload], name)
  }

  async dropCopy(name: Buffer): Promise<void> {
    await this.#step(name, 'DROP')
  }

  async drop(name: Buffer): Promise<void> {
    await this.#step(this.#stored(name), 'DROP')
  }

  #step(key: Buffer, step: string): Promise<Reply> {
    return this.#target.call(['KVSPREADKEYS', key, step], key)
  }

  #stored(name: Buffer): Buffer {
    return Buffer.concat([this.#prefix, name])
  }
}

export function eachName(names: readonly Buffer[], work: (name: Buffer) => Promise<void>): Promise<void> {
  return eachAtMost(WORKERS, names, work)
}
