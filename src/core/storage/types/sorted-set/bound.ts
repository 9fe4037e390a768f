/**
 * A position between two members of a sorted set. Members are ordered by score, and by their bytes if the scores are
 * equal. Every query on the order reduces to counting the members before such a position.
 *
 * Hot path: one object serves a command; it allocates nothing.
 */
import {keyLength, keyOffset, pageBytes} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'

const NOTHING = Buffer.alloc(0)
/** A longer member is compared by a call into the runtime. */
const LOOP_MAX = 64

/** Before all members with the score, at a certain one, or behind all. */
const FIRST = -1
const MEMBER = 0
const LAST = 1

export class Bound {
  score = 0
  #side = FIRST
  /** Only members count, as for BYLEX. */
  isOfMembers = false
  /** It lies behind the member, not before it. */
  #isBehind = false
  #bytes: Buffer = NOTHING
  #off = 0
  #len = 0

  /** Before all with this score, or behind them. */
  atScore(score: number, isBehind: boolean): this {
    this.score = score
    this.#side = isBehind ? LAST : FIRST
    this.isOfMembers = false
    return this
  }

  /** Before the member with this score, or behind it. */
  atMember(score: number, bytes: Buffer, off: number, len: number, isBehind: boolean): this {
    this.atName(bytes, off, len, isBehind)
    this.score = score
    this.isOfMembers = false
    return this
  }

  /** Before the member, or behind it, whatever the scores. */
  atName(bytes: Buffer, off: number, len: number, isBehind: boolean): this {
    this.#side = MEMBER
    this.isOfMembers = true
    this.#isBehind = isBehind
    this.#bytes = bytes
    this.#off = off
    this.#len = len
    return this
  }

  /** Before all members, or behind them. */
  atEnd(isBehind: boolean): this {
    this.#side = isBehind ? LAST : FIRST
    this.isOfMembers = true
    return this
  }

  /** True if this member lies before the place. */
  isAfter(score: number, bytes: Buffer, off: number, len: number): boolean {
    if (!this.isOfMembers && score !== this.score) return score < this.score
    if (this.#side !== MEMBER) return this.#side === LAST
    const order = compareMembers(bytes, off, len, this.#bytes, this.#off, this.#len)
    return order < 0 || (order === 0 && this.#isBehind)
  }

  /** The same for a member that is a node of its own, where its score does not decide. */
  isAfterNode(memory: Memory, node: number): boolean {
    if (this.#side !== MEMBER) return this.#side === LAST
    return this.isAfter(this.score, pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  /** Forgets the bytes, which may be those of a large request. */
  letGo(): void {
    this.#bytes = NOTHING
  }
}

/** Below 0, 0 or above: as memcmp, the shorter one first. */
function compareMembers(a: Buffer, aOff: number, aLen: number, b: Buffer, bOff: number, bLen: number): number {
  const length = Math.min(aLen, bLen)
  if (length > LOOP_MAX) return a.compare(b, bOff, bOff + bLen, aOff, aOff + aLen)
  for (let i = 0; i < length; i++) {
    const difference = a[aOff + i]! - b[bOff + i]!
    if (difference !== 0) return difference
  }
  return aLen - bLen
}
