/**
 * WATCHed keys (check-and-set): which sessions watch each key, and for which of them a key has changed. Few keys are
 * watched at a time, so they are kept by their bytes on the JavaScript heap. While no key is watched and tracking/ is
 * not listening, writers only check `isActive`.
 */
import {NamesByBucket} from './names-by-bucket.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'

/** A session's watched keys. `isDirty` becomes true when one of them changes. */
export interface Watcher {
  isDirty: boolean
  readonly watched: Set<string>
}

/** A listener that is notified of every change of any key. */
export interface KeyListener {
  /** Called when the key `bytes[from, from + length)` changes. `key` is the same bytes as a Latin-1 string. */
  touched(key: string, bytes: Buffer, from: number, length: number): void
  /** Called when all keys of the bucket are removed from this node. */
  bucketCleared(bucket: number): void
  /** Called when all keys of all buckets are removed. */
  allCleared(): void
}

export class Watches {
  readonly #watchers = new Map<string, Set<Watcher>>()
  readonly #keys = new NamesByBucket()
  #listener: KeyListener | null = null
  #isMuted = false
  isActive = false
  /**
   * True while the server itself changes a key, as for expiry or eviction, even if a client's command triggered that.
   */
  isOfNode = false

  /** Sets the listener for all key changes. Null removes it. */
  listen(listener: KeyListener | null): void {
    this.#listener = listener
    this.#update()
  }

  /** While muted, changes are not reported, because they will be undone. */
  mute(isMuted: boolean): void {
    this.#isMuted = isMuted
    this.#update()
  }

  #update(): void {
    this.isActive = !this.#isMuted && (this.#watchers.size > 0 || this.#listener !== null)
  }

  watch(watcher: Watcher, key: string): void {
    if (watcher.watched.has(key)) return
    watcher.watched.add(key)
    const watchers = this.#watchers.get(key)
    if (watchers) watchers.add(watcher)
    else {
      this.#watchers.set(key, new Set([watcher]))
      this.#keys.add(key)
    }
    this.#update()
  }

  /** Ends all watches of the session and resets its `isDirty`. */
  unwatch(watcher: Watcher): void {
    for (const key of watcher.watched) {
      const watchers = this.#watchers.get(key)
      watchers?.delete(watcher)
      if (watchers?.size !== 0) continue
      this.#watchers.delete(key)
      this.#keys.delete(key)
    }
    watcher.watched.clear()
    watcher.isDirty = false
    this.#update()
  }

  /** Reports a change of the key `bytes[from, from + length)` to its watchers and to the listener. */
  touch(bytes: Buffer, from: number, length: number): void {
    if (isReceiptKey(bytes, from, length)) return
    const key = bytes.toString('latin1', from, from + length)
    const watchers = this.#watchers.get(key)
    if (watchers) for (const watcher of watchers) watcher.isDirty = true
    this.#listener?.touched(key, bytes, from, length)
  }

  /** Reports that the bucket is being cleared. Only watched keys for which `isThere` is true count as changed. */
  touchBucket(bucket: number, isThere: (key: Buffer) => boolean): void {
    this.#touchWhere(this.#keys.of(bucket), isThere)
    this.#listener?.bucketCleared(bucket)
  }

  /** Reports that all buckets are being cleared. Only watched keys for which `isThere` is true count as changed. */
  touchAll(isThere: (key: Buffer) => boolean): void {
    this.#touchWhere(this.#watchers.keys(), isThere)
    this.#listener?.allCleared()
  }

  /** Treats all watched keys of the bucket as changed, because another node serves the bucket from now on. */
  bucketLeft(bucket: number): void {
    if (this.isActive) this.touchBucket(bucket, () => true)
  }

  /** Marks as dirty the watchers of each of `keys` for which `isChanged` is true. */
  #touchWhere(keys: Iterable<string>, isChanged: (key: Buffer) => boolean): void {
    for (const key of keys) {
      if (isChanged(Buffer.from(key, 'latin1'))) for (const watcher of this.#watchers.get(key)!) watcher.isDirty = true
    }
  }
}
