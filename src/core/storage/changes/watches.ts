/**
 * WATCHed keys (check-and-set): which sessions watch each key, and for which of them a key has changed. Few keys are
 * watched at a time, so they are kept by their bytes on the JavaScript heap. While no key is watched and tracking/ is
 * not listening, writers only check `isActive`.
 */
import {NamesByBucket} from './names-by-bucket.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'

/** What a session holds of its watches; `isDirty` once a watched key changed. */
export interface Watcher {
  isDirty: boolean
  readonly watched: Set<string>
}

/** Wants to know of every change of a key. */
export interface KeyListener {
  /** `bytes[from, from + length)`, as Latin-1 `key`, changes. */
  touched(key: string, bytes: Buffer, from: number, length: number): void
  /** All keys of the bucket go. */
  bucketCleared(bucket: number): void
  /** All keys go. */
  allCleared(): void
}

export class Watches {
  readonly #watchers = new Map<string, Set<Watcher>>()
  readonly #keys = new NamesByBucket()
  #listener: KeyListener | null = null
  isActive = false
  /**
   * What changes now is changed by the node, not by the client whose command came across it: a key expires, or makes
   * room.
   */
  isOfNode = false

  /** Null: nobody listens any more. */
  listen(listener: KeyListener | null): void {
    this.#listener = listener
    this.isActive = this.#watchers.size > 0 || listener !== null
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
    this.isActive = true
  }

  /** Ends all watches of the session and makes it clean. */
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
    this.isActive = this.#watchers.size > 0 || this.#listener !== null
  }

  /** The key `bytes[from, from + length)` changes. */
  touch(bytes: Buffer, from: number, length: number): void {
    if (isReceiptKey(bytes, from, length)) return
    const key = bytes.toString('latin1', from, from + length)
    const watchers = this.#watchers.get(key)
    if (watchers) for (const watcher of watchers) watcher.isDirty = true
    this.#listener?.touched(key, bytes, from, length)
  }

  /** The keys of the bucket change, of which those that `isThere` names exist. */
  touchBucket(bucket: number, isThere: (key: Buffer) => boolean): void {
    this.#touchWhere(this.#keys.of(bucket), isThere)
    this.#listener?.bucketCleared(bucket)
  }

  /** All keys change, of which those that `isThere` names exist. */
  touchAll(isThere: (key: Buffer) => boolean): void {
    this.#touchWhere(this.#watchers.keys(), isThere)
    this.#listener?.allCleared()
  }

  /** Others change the keys of this bucket from now on. */
  bucketLeft(bucket: number): void {
    if (this.isActive) this.touchBucket(bucket, () => true)
  }

  /** Those of these watched keys change for which this is true. */
  #touchWhere(keys: Iterable<string>, isChanged: (key: Buffer) => boolean): void {
    for (const key of keys) {
      if (isChanged(Buffer.from(key, 'latin1'))) for (const watcher of this.#watchers.get(key)!) watcher.isDirty = true
    }
  }
}
