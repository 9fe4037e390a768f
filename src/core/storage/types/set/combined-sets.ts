/**
 * Iterates over the members of a union, intersection or difference of sets, each once, in steps. No key of the bucket
 * changes meanwhile, but nodes may move.
 *
 * An intersection walks the smallest set and a difference walks the first, and each member is looked up in the others.
 * A union walks all sets, and remembers the members that it has seen in a large set outside the index.
 *
 * A difference with many small sets walks those first and keeps the members that they exclude. Then each member of the
 * first set takes one lookup.
 */
import {Change, NO_EXPIRY} from '../../../../record/codec.ts'
import {isLarge, tableOf} from '../../keyspace/node.ts'
import {readMember} from './set-part.ts'
import type {Keyspace} from '../../keyspace/keyspace.ts'
import type {PartVisitor} from '../type.ts'

export const UNION = 0
export const INTERSECTION = 1
export const DIFFERENCE = 2

const SLOT_COST = 0.25
const BYTES_PER_COST = 1024
/**
 * With more source sets than this, even a packed set is walked one member at a time, because each member needs many
 * lookups.
 */
const OTHERS_MAX = 16

export interface Source {
  readonly key: Buffer
  readonly hash: number
  /** The set's node, or 0 if the key does not exist. */
  node: number
  /** The step in which `node` was looked up; the first step is 0. */
  foundIn: number
  readonly count: number
}

interface Place {
  readonly keyspace: Keyspace
  readonly bucket: number
  /** Members that expire at this time or before are left out. */
  readonly expiredAt: number
}

export class CombinedSets {
  isDone: boolean
  readonly #keyspace: Keyspace
  readonly #bucket: number
  readonly #expiredAt: number
  readonly #how: number
  readonly #sources: readonly Source[]
  /** The number of sources that are walked, starting with the first. The others are only used for lookups. */
  readonly #walked: number
  readonly #excludes: boolean
  readonly #keep: Change | null
  readonly #isStored: boolean
  /** A large set that collects the result's members, or 0 if they are not kept. */
  #found = 0
  /** For a difference that walks all sets, the members to exclude, as a large set outside the index. Otherwise 0. */
  #excluded = 0
  #at = 0
  /** The position in the set being walked: a slot of its table, or an index into `#names`. */
  #place = 0
  #names: Buffer[] | null = null
  #cost = 0
  #step = 0
  readonly #member = new Change()
  #visit: PartVisitor = () => undefined

  /**
   * If `keep` is given, the result is collected in a large set for the key that it names. Pass null if the result need
   * not be stored.
   */
  constructor({keyspace, bucket, expiredAt}: Place, how: number, sources: readonly Source[], keep: Change | null) {
    this.#keyspace = keyspace
    this.#bucket = bucket
    this.#expiredAt = expiredAt
    this.#how = how
    const ordered = inOrder(how, sources)
    const excludes = how === DIFFERENCE && isCheaperToExclude(ordered)
    this.#sources = excludes ? [...ordered.slice(1), ordered[0]!] : ordered
    this.#walked = how === UNION || excludes ? ordered.length : Math.min(1, ordered.length)
    this.isDone = this.#walked === 0 || (how !== UNION && ordered[0]!.count === 0)
    this.#excludes = excludes
    this.#isStored = keep !== null
    this.#keep = this.isDone ? null : (keep ?? (how === UNION ? this.#temporaryName() : null))
  }

  /** A temporary set has the key of a source, so that its memory counts for their bucket. */
  #temporaryName(): Change {
    const {key} = this.#sources[0]!
    const change = new Change()
    change.bucket = this.#bucket
    change.setKey(key, 0, key.length)
    return change
  }

  #makeSet(change: Change): number {
    change.at = NO_EXPIRY
    return this.#keyspace.types.sets.make(change)
  }

  /** An estimate of the budget that the whole operation takes. */
  get cost(): number {
    const others = this.#how === UNION ? 0 : this.#excludes ? 1 : this.#sources.length - 1
    let members = 0
    for (let i = 0; i < this.#walked; i++) members += this.#sources[i]!.count
    return members * (1 + others)
  }

  /** True if this object allocates temporary large sets, which live from the first step until `drop`. */
  get isKeeping(): boolean {
    return this.#keep !== null || this.#excludes
  }

  /** The large set with the result so far, or 0 if the result is not kept. */
  get found(): number {
    return this.#found
  }

  /** Does about `budget` nodes of work. Returns the budget spent. */
  step(budget: number, visit: PartVisitor): number {
    if (this.#step === 0 && this.#excludes) this.#excluded = this.#makeSet(this.#temporaryName())
    if (this.#step === 0 && this.#keep !== null) this.#found = this.#makeSet(this.#keep)
    this.#visit = visit
    this.#cost = 0
    while (!this.isDone && this.#cost < budget) this.#advance()
    this.#step++
    if (this.isDone) this.#dropExcluded()
    return this.#cost
  }

  /** Ends the iteration early, when the caller needs no more members. */
  stop(): void {
    this.isDone = true
  }

  /** Returns the large set with the result, which the caller then owns, or 0 if there is none. */
  takeFound(): number {
    const found = this.#found
    this.#found = 0
    return found
  }

  /** Frees the temporary sets, including the result unless `takeFound` took it. */
  drop(): void {
    this.#dropExcluded()
    const found = this.takeFound()
    if (found !== 0) this.#keyspace.dropDetached(found)
  }

  #dropExcluded(): void {
    if (this.#excluded !== 0) this.#keyspace.dropDetached(this.#excluded)
    this.#excluded = 0
  }

  /**
   * Returns the i-th source's node. Nodes move between steps, so each step looks it up again, but only on demand,
   * because there may be a million sources.
   */
  #nodeOf(i: number): number {
    const source = this.#sources[i]!
    if (source.foundIn !== this.#step) {
      source.node = this.#keyspace.find(this.#bucket, source.hash, source.key, 0, source.key.length)
      source.foundIn = this.#step
    }
    return source.node
  }

  /** Walks the next unit of the current source: one slot of a large set, or one member or all of a packed set. */
  #advance(): void {
    const {memory, dict, types} = this.#keyspace
    const node = this.#nodeOf(this.#at)
    const member = this.#member
    this.#cost += SLOT_COST
    if (isLarge(memory, node)) {
      types.sets.eachInSlot(node, this.#place++, member, this.#take)
      if (this.#place < dict.slots(tableOf(memory, node))) return
    } else if (this.#walked === this.#sources.length || this.#sources.length <= OTHERS_MAX)
      types.sets.each(node, member, this.#take)
    else {
      this.#names ??= this.#namesOf(node)
      const name = this.#names[this.#place++]!
      readMember(member, name, 0, name.length)
      this.#take(member)
      if (this.#place < this.#names.length) return
    }
    this.#place = 0
    this.#names = null
    if (++this.#at === this.#walked) this.isDone = true
  }

  #namesOf(node: number): Buffer[] {
    const names: Buffer[] = []
    this.#keyspace.types.sets.each(node, this.#member, ({part, partOff, partLen}) => {
      names.push(Buffer.from(part.subarray(partOff, partOff + partLen)))
    })
    return names
  }

  readonly #take: PartVisitor = (member) => {
    this.#cost += 1 + member.partLen / BYTES_PER_COST
    if (this.isDone || member.at <= this.#expiredAt) return
    if (this.#belongs(member) && (this.#found === 0 || this.#collect(member))) this.#visit(member)
  }

  /**
   * Returns true if the member is new. As in Redis, a member of a stored union has the latest of the expiries that it
   * has in some sets, and one of an intersection the earliest.
   */
  #collect(member: Change): boolean {
    const {sets} = this.#keyspace.types
    const {part, partOff, partLen} = member
    if (!this.#isStored) member.at = NO_EXPIRY
    const hasExpiry =
      sets.expiring(this.#found) > 0 && sets.has(this.#found, part, partOff, partLen) && sets.expireAt !== NO_EXPIRY
    if (hasExpiry && (member.at === NO_EXPIRY || member.at < sets.expireAt)) return false
    return sets.add(this.#found, member)
  }

  #belongs(member: Change): boolean {
    if (this.#how === UNION) return true
    if (this.#excluded !== 0) return this.#isLeft(member)
    const {part, partOff, partLen} = member
    const isWanted = this.#how === INTERSECTION
    const [sources, {sets}] = [this.#sources, this.#keyspace.types]
    for (let i = 1; i < sources.length; i++) {
      this.#cost++
      if ((sets.has(this.#nodeOf(i), part, partOff, partLen) && sets.expireAt > this.#expiredAt) !== isWanted)
        return false
      if (isWanted && sets.expireAt < member.at) member.at = sets.expireAt
    }
    return true
  }

  /**
   * For a difference by exclusion: collects the members to exclude, and returns true for the remaining members of the
   * base set, which is walked last.
   */
  #isLeft(member: Change): boolean {
    const {sets} = this.#keyspace.types
    const {part, partOff, partLen} = member
    const last = this.#walked - 1
    this.#cost++
    if (this.#at === last) return !sets.has(this.#excluded, part, partOff, partLen)
    member.at = NO_EXPIRY
    if (sets.has(this.#nodeOf(last), part, partOff, partLen)) sets.add(this.#excluded, member)
    return false
  }
}

/**
 * True if a difference takes fewer lookups by walking all sets than by looking up each member of the first in all
 * others.
 */
export function isCheaperToExclude(sets: readonly {readonly count: number}[]): boolean {
  if (sets.length <= OTHERS_MAX) return false
  return sets[0]!.count * (sets.length - 1) > 2 * sets.reduce((sum, {count}) => sum + count, 0)
}

/**
 * Orders the sources: first the sets to walk, then the others with the likeliest to reject a member first. Missing keys
 * are dropped where they cannot affect the result.
 */
function inOrder(how: number, sources: readonly Source[]): readonly Source[] {
  if (how === UNION) return sources.filter(({node}) => node !== 0)
  if (how === INTERSECTION) return [...sources].sort((a, b) => a.count - b.count)
  const [first, ...others] = sources
  return [first!, ...others.filter(({node}) => node !== 0).sort((a, b) => b.count - a.count)]
}
