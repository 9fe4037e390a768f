/**
 * A position between two members of a sorted set. Members are ordered by score, and by their bytes if the scores are
 * equal. Every query on the order reduces to counting the members before such a position.
 *
 * Hot path: one object serves a command; it allocates nothing.
 */
import {keyLength, keyOffset, pageBytes} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'

const NOTHING = Buffer.alloc(0)
/** Members of up to this many bytes are compared in a loop, and longer ones by a call into the runtime. */
const LOOP_MAX = 64

/** Where a bound lies among the members with its score: before all of them, at a given member, or after all of them. */
const FIRST = -1
const MEMBER = 0
const LAST = 1

export class Bound {
  score = 0
  #side = FIRST
  /** True if scores are ignored and only the members' bytes are compared, as for BYLEX. */
  isOfMembers = false
  /** True if the bound is just after the given member, false if just before it. */
  #isBehind = false
  #bytes: Buffer = NOTHING
  #off = 0
  #len = 0

  /** Places the bound before all members with this score, or after them if `isBehind`. */
  atScore(score: number, isBehind: boolean): this {
    this.score = score
    this.#side = isBehind ? LAST : FIRST
    this.isOfMembers = false
    return this
  }

  /** Places the bound just before the member that has this score and name, or just after it if `isBehind`. */
  atMember(score: number, bytes: Buffer, off: number, len: number, isBehind: boolean): this {
    this.atName(bytes, off, len, isBehind)
    this.score = score
    this.isOfMembers = false
    return this
  }

  /** Places the bound just before the member with this name, or just after it if `isBehind`. Scores are ignored. */
  atName(bytes: Buffer, off: number, len: number, isBehind: boolean): this {
    this.#side = MEMBER
    this.isOfMembers = true
    this.#isBehind = isBehind
    this.#bytes = bytes
    this.#off = off
    this.#len = len
    return this
  }

  /** Places the bound before all members of the set, or after them if `isBehind`. */
  atEnd(isBehind: boolean): this {
    this.#side = isBehind ? LAST : FIRST
    this.isOfMembers = true
    return this
  }

  /** True if this bound comes after the given member. */
  isAfter(score: number, bytes: Buffer, off: number, len: number): boolean {
    if (!this.isOfMembers && score !== this.score) return score < this.score
    if (this.#side !== MEMBER) return this.#side === LAST
    const order = compareMembers(bytes, off, len, this.#bytes, this.#off, this.#len)
    return order < 0 || (order === 0 && this.#isBehind)
  }

  /** Like `isAfter`, for a member's node in a large set. Call it only when the scores are equal or ignored. */
  isAfterNode(memory: Memory, node: number): boolean {
    if (this.#side !== MEMBER) return this.#side === LAST
    return this.isAfter(this.score, pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  /** Drops the reference to the member's bytes, which could otherwise keep a large request's buffer alive. */
  letGo(): void {
    this.#bytes = NOTHING
  }
}

/**
 * Compares like memcmp, returning a negative number, 0 or a positive number. A prefix sorts before the longer member.
 */
function compareMembers(a: Buffer, aOff: number, aLen: number, b: Buffer, bOff: number, bLen: number): number {
  const length = Math.min(aLen, bLen)
  if (length > LOOP_MAX) return a.compare(b, bOff, bOff + bLen, aOff, aOff + aLen)
  for (let i = 0; i < length; i++) {
    const difference = a[aOff + i]! - b[bOff + i]!
    if (difference !== 0) return difference
  }
  return aLen - bLen
}
