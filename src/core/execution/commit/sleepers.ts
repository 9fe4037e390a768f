/**
 * Requests that block on keys of several buckets. Such a request takes nothing here. It is woken when one of its keys
 * may have data, and then tries again as a transaction.
 *
 * For a list or sorted set only the first sleeper is woken, and the next one when that has had its turn. All readers
 * of a stream are woken, because each may get the new entry. A request that has blocked on the key's bucket alone
 * (waiting/blocking.ts) would always be quicker, so it lets the earlier sleepers go first.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {TYPE_PART, TYPE_STREAM, typeOf} from '../../storage/keyspace/node.ts'
import type {Watcher} from '../../storage/changes/watches.ts'
import type {CommandPort} from '../context.ts'
import type {BlockedRequest} from '../waiting/blocking.ts'

/** A blocked request waits at most this long for the sleepers before it, whose node may be frozen. */
const GIVE_WAY_MS = 100

export interface Sleeper {
  /** The TYPE_* that it waits for. */
  readonly type: number
  /** The number of elements that a list must have. */
  readonly least: number
  /** When it began to wait on this node, in Unix ms. */
  readonly since: number
  wake(): void
}

class SleptKey implements Watcher {
  readonly watched = new Set<string>()
  /** In arrival order, each with what it has seen of a stream. */
  readonly sleepers = new Map<Sleeper, bigint>()
  readonly bytes: Buffer
  readonly bucket: number
  /** Since when a blocked request has given way, in Unix ms. */
  givesWaySince: number | null = null
  readonly #changed: (key: SleptKey) => void

  constructor(name: string, changed: (key: SleptKey) => void) {
    this.bytes = Buffer.from(name, 'latin1')
    this.bucket = keyBucket(this.bytes, 0, this.bytes.length)
    this.#changed = changed
  }

  get isDirty(): boolean {
    return false
  }

  set isDirty(isDirty: boolean) {
    if (isDirty) this.#changed(this)
  }
}

export class Sleepers {
  readonly #engine: CommandPort
  readonly #keys = new Map<string, SleptKey>()
  readonly #names = new Map<Sleeper, Set<string>>()
  readonly #awake = new Set<Sleeper>()
  #changed = new Set<SleptKey>()
  /** The keys that have data or are held, so that the next tick looks at them again. */
  readonly #unsettled = new Set<SleptKey>()

  constructor(engine: CommandPort) {
    this.#engine = engine
  }

  /** Call this while the keys' buckets are held. A sleeper that has been woken keeps its place in each queue. */
  sleep(sleeper: Sleeper, names: readonly string[]): void {
    this.#awake.delete(sleeper)
    for (const name of names) {
      const key = this.#keys.getOrInsertComputed(name, () => new SleptKey(name, this.#noteChange))
      this.#engine.effects.watches.watch(key, name)
      key.sleepers.set(sleeper, this.#topId(this.#nodeOf(key)))
      this.#names.getOrInsertComputed(sleeper, () => new Set()).add(name)
      if (this.#unsettled.has(key)) this.#noteChange(key)
    }
  }

  forget(sleeper: Sleeper): void {
    this.#awake.delete(sleeper)
    for (const name of this.#names.get(sleeper) ?? []) {
      const key = this.#keys.get(name)!
      key.sleepers.delete(sleeper)
      key.givesWaySince = null
      if (key.sleepers.size > 0) this.#noteChange(key)
      else {
        this.#keys.delete(name)
        this.#unsettled.delete(key)
        this.#engine.effects.watches.unwatch(key)
      }
    }
    this.#names.delete(sleeper)
    this.#engine.blocking.lookAgain()
  }

  get keyCount(): number {
    return this.#keys.size
  }

  isWaitedFor(name: string): boolean {
    return this.#keys.has(name)
  }

  /** True if a sleeper should get the key's data before this request. Plain readers of a stream take nothing. */
  comesBefore(name: Buffer, {type, group, since}: BlockedRequest): boolean {
    const key = this.#keys.size === 0 ? undefined : this.#keys.get(name.toString('latin1'))
    if (key === undefined || (type === TYPE_STREAM && group === undefined)) return false
    const {now} = this.#engine
    const node = this.#nodeOf(key)
    const topId = this.#topId(node)
    const isFirst = key.sleepers
      .entries()
      .some(
        ([one, seen]) =>
          one.type === type &&
          this.#hasEnough(one, node) &&
          one.since <= since! &&
          (type !== TYPE_STREAM || seen !== topId),
      )
    key.givesWaySince = isFirst ? (key.givesWaySince ?? now) : null
    return isFirst && Math.abs(now - key.givesWaySince!) < GIVE_WAY_MS
  }

  wakeAll(): void {
    for (const sleeper of this.#names.keys()) this.#wake(sleeper)
  }

  readonly #noteChange = (key: SleptKey): void => {
    this.#changed.add(key)
    this.#engine.host.requestWork()
  }

  work(): void {
    if (this.#changed.size === 0) return
    const changed = this.#changed
    this.#changed = new Set()
    for (const key of changed) this.#look(key, true)
  }

  /** Wakes one more sleeper of each key that still has data, in case the one before it is held up. */
  tick(): void {
    for (const key of [...this.#unsettled]) this.#look(key, false)
  }

  #look(key: SleptKey, takesTurns: boolean): void {
    const {roles, parking, keyspace} = this.#engine
    const node = this.#nodeOf(key)
    const type = node === 0 ? TYPE_PART : typeOf(keyspace.memory, node)
    const hasLeft = !roles.isServing(key.bucket)
    if (node === 0) key.givesWaySince = null
    let hasData = false
    let isTaken = takesTurns && key.sleepers.keys().some((one) => one.type === type && this.#awake.has(one))
    for (const [sleeper, seen] of key.sleepers) {
      if (hasLeft || (sleeper.type === TYPE_STREAM && this.#topId(node) !== seen)) this.#wake(sleeper)
      else if (sleeper.type === type && type !== TYPE_STREAM && this.#hasEnough(sleeper, node)) {
        hasData = true
        isTaken ||= this.#wake(sleeper)
      }
    }
    if (key.sleepers.size > 0 && (hasData || parking.holderOf(key.bucket)?.hasChangesInPlace)) this.#unsettled.add(key)
    else this.#unsettled.delete(key)
  }

  #hasEnough({least}: Sleeper, node: number): boolean {
    return least === 1 || this.#engine.keyspace.types.lists.count(node) >= least
  }

  /** Returns false if the sleeper was awake already. */
  #wake(sleeper: Sleeper): boolean {
    if (this.#awake.has(sleeper)) return false
    this.#awake.add(sleeper)
    sleeper.wake()
    return true
  }

  #nodeOf({bytes, bucket}: SleptKey): number {
    const {keyspace, now} = this.#engine
    const node = keyspace.find(bucket, keyspace.hash(bytes, 0, bytes.length), bytes, 0, bytes.length)
    return node === 0 || keyspace.isExpired(node, now) ? 0 : node
  }

  /** The id of a stream's last entry. -1 for anything else. */
  #topId(node: number): bigint {
    const {memory, types} = this.#engine.keyspace
    return node !== 0 && typeOf(memory, node) === TYPE_STREAM ? types.streams.topId(node) : -1n
  }
}
