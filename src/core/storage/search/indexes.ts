/** All indexes of a node. It follows the catalog's definitions, and tells each index which of its keys change. */
import {hiddenBytes, ownerOfTag, type Spread} from '../../../base/spread.ts'
import {hasIndexName, isCreated, ownerOfIndex, type StoredIndex} from '../../../base/search/stored-index.ts'
import {SearchError} from '../../../search/arguments.ts'
import {ROW_BITS} from '../../../search/index/segment.ts'
import {parseSchema} from '../../../search/schema/parse-schema.ts'
import {SHARD_ROWS} from '../../../search/vector/vector-store.ts'
import {prefixLength, tagOf} from '../../../base/database-tag.ts'
import {typeOf, keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import {Upkeep, type UpkeepOwner} from './upkeep.ts'
import type {Effects} from '../changes/effects.ts'
import type {KeyWatcher} from '../keyspace/key-watcher.ts'

/** Above so many queued names, writers do the indexing. */
const QUEUED_MAX = 100
const CATCH_UP_COST_MAX = 5_000
const TAG_OPEN = '{'.charCodeAt(0)
const NONE: readonly Upkeep[] = []

/** A tree of prefixes. Its first level is the type, the second the database, and each further one a byte. */
class Prefix {
  readonly indexes: Upkeep[] = []
  /** Most levels have one or two children, which a loop finds sooner than a Map does. */
  readonly #steps: number[] = []
  readonly #children: Prefix[] = []

  child(step: number): Prefix | undefined {
    const steps = this.#steps
    for (let i = 0; i < steps.length; i++) if (steps[i] === step) return this.#children[i]
    return undefined
  }

  addChild(step: number): Prefix {
    const child = new Prefix()
    this.#steps.push(step)
    this.#children.push(child)
    return child
  }
}

export class Indexes implements KeyWatcher, UpkeepOwner {
  all = NONE
  readonly effects: Effects
  readonly seed: number
  readonly hasRoom: UpkeepOwner['hasRoom']
  segmentRows = 1 << ROW_BITS
  shardRows = SHARD_ROWS
  /** The buckets in which an indexed key may have a change that is not acknowledged yet. Queries remove the others. */
  readonly changedBuckets = new Set<number>()
  #stored: readonly StoredIndex[] = []
  #spread: Spread | null = null
  #prefixes = new Prefix()
  /** Indexed by byte: 1 if the name of an indexed key can begin with it. */
  readonly #firstBytes = new Uint8Array(256)
  /** The indexes that may have work, in the order of their turns, and those that have too much. */
  readonly #busy = new Set<Upkeep>()
  readonly #behind = new Set<Upkeep>()

  constructor(effects: Effects, hasRoom: UpkeepOwner['hasRoom']) {
    this.effects = effects
    this.seed = effects.keyspace.seed
    this.hasRoom = hasRoom
  }

  follow(stored: readonly StoredIndex[], spread: Spread | null): void {
    if (stored === this.#stored && spread === this.#spread) return
    const old = new Map(this.all.map((upkeep) => [upkeep.id, upkeep]))
    this.#stored = stored
    this.#spread = spread
    this.all = stored.flatMap((one) => {
      const owner = ownerOfIndex(spread, one)
      const kept = old.get(`${one.id}/${owner}`)
      return kept && old.delete(kept.id) ? Object.assign(kept, {stored: one}) : this.#open(one, owner)
    })
    for (const upkeep of old.values()) {
      upkeep.drop()
      this.#busy.delete(upkeep)
      this.#behind.delete(upkeep)
    }
    this.#prefixes = prefixTree(this.all)
    const prefixes = this.all.flatMap(({index}) => index.schema.prefixes)
    this.#firstBytes.fill(prefixes.includes('') ? 1 : 0)
    for (const prefix of prefixes) if (prefix !== '') this.#firstBytes[prefix.charCodeAt(0)] = 1
    this.effects.keyspace.watcher = this.all.length > 0 ? this : null
    this.effects.ticketOf.forEach(
      (ticket, bucket) => ticket !== 0 && this.all.length > 0 && this.changedBuckets.add(bucket),
    )
    this.tick()
  }

  /** A definition that this version cannot read, from a file, is left out. It must not stop every node. */
  #open(stored: StoredIndex, owner: number): Upkeep | [] {
    try {
      const upkeep = new Upkeep(stored, parseSchema(stored.args), owner, this)
      // An index whose database becomes the spread one keeps its id, and is built again.
      upkeep.isNew = isCreated(stored) && !this.all.some((one) => one.stored.id === stored.id)
      return upkeep
    } catch (error) {
      if (error instanceof SearchError) return []
      throw error
    }
  }

  /** `owner`: as `IndexedKeys` has it. */
  find(owner: number, name: string): Upkeep | undefined {
    return this.all.find(({keys, stored}) => keys.owner === owner && hasIndexName(stored, name))
  }

  covering(node: number): readonly Upkeep[] {
    const {memory} = this.effects.keyspace
    const ofType = this.#prefixes.child(typeOf(memory, node))
    if (ofType === undefined) return NONE
    const bytes = pageBytes(memory, node)
    const from = keyOffset(memory, node)
    const end = from + keyLength(memory, node)
    const owner = ownerOfTag(this.#spread, tagOf(bytes, from, end - from))
    let found = NONE
    let at = from + hiddenBytes(owner, bytes, from)
    for (let prefix = ofType.child(owner); prefix; prefix = at < end ? prefix.child(bytes[at++]!) : undefined)
      if (prefix.indexes.length > 0)
        found = found === NONE ? prefix.indexes : [...new Set([...found, ...prefix.indexes])]
    return found
  }

  /** False if no prefix begins as the key's name does. Hot path for every change: `npm run bench -- search`. */
  #mayCover(node: number): boolean {
    const {memory} = this.effects.keyspace
    const bytes = pageBytes(memory, node)
    const from = keyOffset(memory, node)
    const first = bytes[from]!
    if (this.#firstBytes[first] === 1) return true
    return first === TAG_OPEN && this.#firstBytes[bytes[from + prefixLength(bytes, from)]!] === 1
  }

  willAdd(bucket: number, node: number): void {
    if (this.#mayCover(node)) this.#noteAll(bucket, node, 0)
  }

  willChange(bucket: number, node: number): void {
    if (this.#mayCover(node)) this.#noteAll(bucket, node, node)
  }

  #noteAll(bucket: number, node: number, old: number): void {
    for (const upkeep of this.covering(node)) this.#note(upkeep, bucket, upkeep.keys.nameOf(node), old)
  }

  /** The document goes at once, so that eviction sees all that it has gained. */
  willRemove(bucket: number, node: number): void {
    for (const upkeep of this.covering(node)) {
      const key = upkeep.keys.nameOf(node)
      this.#note(upkeep, bucket, key, node)
      upkeep.index.remove(key)
    }
  }

  willClear(bucket: number): void {
    this.changedBuckets.add(bucket)
    for (const upkeep of this.all) {
      if (upkeep.keys.onlyBucket >= 0 && upkeep.keys.onlyBucket !== bucket) continue
      upkeep.noteCleared(bucket)
      this.#busy.add(upkeep)
    }
  }

  #note(upkeep: Upkeep, bucket: number, key: string, old: number): void {
    upkeep.note(bucket, key, old)
    this.changedBuckets.add(bucket)
    this.#busy.add(upkeep)
    if (upkeep.queuedCount > QUEUED_MAX) this.#behind.add(upkeep)
  }

  catchUp(): void {
    if (this.#behind.size === 0) return
    for (const upkeep of this.#behind)
      for (let cost = 0; upkeep.queuedCount > QUEUED_MAX && cost < CATCH_UP_COST_MAX;) cost += upkeep.step()
    this.#behind.clear()
  }

  bytesOf(node: number): number {
    return this.covering(node).reduce((sum, {index, keys}) => sum + index.bytesOf(keys.nameOf(node)), 0)
  }

  /** Resumes the first scans that have waited for memory. */
  tick(): void {
    for (const upkeep of this.all) if (!upkeep.isBuilt) this.#busy.add(upkeep)
  }

  get hasWork(): boolean {
    return this.#busy.size > 0
  }

  /** Returns what is left of the budget. */
  work(budget: number): number {
    let left = budget
    for (const upkeep of this.#busy) {
      this.#busy.delete(upkeep)
      for (let cost = 1; cost > 0 && left > 0; left -= cost) cost = upkeep.step() || upkeep.tidy()
      if (left > 0) continue
      this.#busy.add(upkeep)
      return 0
    }
    return left
  }
}

function prefixTree(all: readonly Upkeep[]): Prefix {
  const root = new Prefix()
  for (const upkeep of all) {
    for (const text of new Set(upkeep.index.schema.prefixes)) {
      const steps = [upkeep.keys.type, upkeep.keys.owner, ...Buffer.from(text, 'latin1')]
      steps.reduce((prefix, step) => prefix.child(step) ?? prefix.addChild(step), root).indexes.push(upkeep)
    }
  }
  return root
}
