/**
 * Orders all expiring nodes by the second in which they expire. It is a calendar queue (Brown 1988) of doubly linked
 * lists that run through the nodes themselves. Linking and unlinking take constant time, and `advance` visits the due
 * nodes in small steps.
 *
 * There are 8,192 slots of 1,024 ms each, so a node that expires in more than 2.3 hours is skipped once per revolution.
 * Nodes that are due before the wheel's position, as after the clock went back, wait in a separate *late list*.
 */
import {NO_EXPIRY, WORD_WHEEL_NEXT, WORD_WHEEL_PREVIOUS, expireAt, isLate, setLate, setWord, word} from './node.ts'
import type {Memory} from './memory.ts'

const SLOT_MS = 1024
const SLOTS = 8192
const LATE_SLOT = SLOTS
/** A postponed node is offered again after this time. */
const POSTPONE_MS = 100
/**
 * The share of a step that the late list may use. A replica's expired keys wait there for their master's deletes. If
 * they kept a node from its own keys, two nodes that replicate each other would wait for ever.
 */
const LATE_SHARE = 0.5

export class ExpiryWheel {
  readonly #memory: Memory
  readonly #heads = new Int32Array(SLOTS + 1)
  /** Number of the slot that `advance` is at: Unix ms / SLOT_MS. */
  #position: number
  /**
   * The next node to visit in the current slot, or 0 to begin at its head. A removal may set it to 0, which restarts
   * the walk.
   */
  #cursor = 0
  /** True if the walk over the current slot began after the slot's time had ended, so no further walk is needed. */
  #isLastWalk = true
  /** No node in the current slot is due before this time, so the slot need not be walked again until then. */
  #slotDueAt = -NO_EXPIRY
  #lateCursor = 0
  /**
   * No node of the late list is due before `#lateDueAt`. `#lateRestDueAt` is the same bound for the nodes that the
   * current walk has seen, and replaces it when the walk ends.
   */
  #lateDueAt = NO_EXPIRY
  #lateRestDueAt = NO_EXPIRY
  #size = 0
  /** The time of the last `advance`. */
  #now = 0
  /** True if the last `advance` ran out of budget before it had visited all due nodes. */
  isBehind = false

  /** `now`: Unix ms; nodes that are due before it go to the late list. */
  constructor(memory: Memory, now: number) {
    this.#memory = memory
    this.#position = Math.max(0, Math.floor(now / SLOT_MS))
  }

  get size(): number {
    return this.#size
  }

  /** Links a node that has FLAG_EXPIRES; its expiry is in its header. */
  link(node: number): void {
    const memory = this.#memory
    const tick = Math.floor(expireAt(memory, node) / SLOT_MS)
    // A slot that `advance` is halfway through counts as passed: the walk would miss a node added at the list's head.
    const isPassed = tick < this.#position || (tick === this.#position && this.#cursor !== 0)
    if (tick === this.#position) this.#slotDueAt = Math.min(this.#slotDueAt, expireAt(memory, node))
    if (isPassed) this.#noteLate(expireAt(memory, node))
    this.#linkAt(node, isPassed ? LATE_SLOT : tick % SLOTS)
  }

  #linkAt(node: number, slot: number): void {
    const memory = this.#memory
    setLate(memory, node, slot === LATE_SLOT)
    const head = this.#heads[slot]!
    setWord(memory, node, WORD_WHEEL_PREVIOUS, 0)
    setWord(memory, node, WORD_WHEEL_NEXT, head)
    if (head !== 0) setWord(memory, head, WORD_WHEEL_PREVIOUS, node)
    this.#heads[slot] = node
    this.#size++
  }

  #noteLate(at: number): void {
    this.#lateDueAt = Math.min(this.#lateDueAt, at)
    this.#lateRestDueAt = Math.min(this.#lateRestDueAt, at)
  }

  unlink(node: number): void {
    const memory = this.#memory
    const next = word(memory, node, WORD_WHEEL_NEXT)
    const previous = word(memory, node, WORD_WHEEL_PREVIOUS)
    if (node === this.#cursor) this.#cursor = next
    if (node === this.#lateCursor) this.#lateCursor = next
    if (next !== 0) setWord(memory, next, WORD_WHEEL_PREVIOUS, previous)
    if (previous !== 0) setWord(memory, previous, WORD_WHEEL_NEXT, next)
    else this.#heads[this.#slotOf(node)] = next
    this.#size--
  }

  /** Keeps a due node that cannot be removed yet in the late list, so that later calls of `advance` offer it again. */
  postpone(node: number): void {
    this.#noteLate(this.#now + POSTPONE_MS)
    if (isLate(this.#memory, node)) return
    this.unlink(node)
    this.#linkAt(node, LATE_SLOT)
  }

  /** Updates the links after a node has moved from `old` to `node`. Its contents must already be copied. */
  relink(old: number, node: number): void {
    const memory = this.#memory
    const next = word(memory, node, WORD_WHEEL_NEXT)
    const previous = word(memory, node, WORD_WHEEL_PREVIOUS)
    if (old === this.#cursor) this.#cursor = node
    if (old === this.#lateCursor) this.#lateCursor = node
    if (next !== 0) setWord(memory, next, WORD_WHEEL_PREVIOUS, node)
    if (previous !== 0) setWord(memory, previous, WORD_WHEEL_NEXT, node)
    else this.#heads[this.#slotOf(node)] = node
  }

  /**
   * Calls `due` for nodes whose expiry is at or before `now` (Unix ms), visiting at most `budget` nodes and slots.
   * Returns the remaining budget, and sets `isBehind` if there is more to do now. `due` should remove the node, which
   * unlinks it, or pass it to `postpone`. A node that it leaves alone may not be offered again for a whole revolution
   * of the wheel.
   */
  advance(now: number, budget: number, due: (node: number) => void): number {
    this.#now = now
    const lateBudget = LATE_SHARE * budget
    const left = this.#visitSlots(now, budget - lateBudget + this.#visitLate(now, lateBudget, due), due)
    this.isBehind ||= this.#lateCursor !== 0 || now >= this.#lateDueAt
    return left
  }

  #visitSlots(now: number, budget: number, due: (node: number) => void): number {
    this.isBehind = true
    let left = budget
    const last = Math.floor(now / SLOT_MS)
    if (this.#size === 0) {
      if (this.#position < last) this.#moveTo(last)
      this.isBehind = false
      return Math.max(left, 0)
    }
    if (this.#position < last - SLOTS) this.#moveTo(last - SLOTS)
    while (left > 0) {
      if (this.#cursor === 0) {
        this.#isLastWalk = this.#position < last
        if (!this.#isLastWalk && now < this.#slotDueAt) {
          this.isBehind = false
          return left
        }
        this.#cursor = this.#heads[this.#position % SLOTS]!
        this.#slotDueAt = NO_EXPIRY
      }
      left = this.#walkSlot(now, left, due)
      if (this.#cursor !== 0) return 0
      if (this.#position >= last) {
        this.isBehind = false
        return left
      }
      left--
      // Move on only after a walk that began when the slot's time was over. An earlier walk may have skipped nodes that
      // are due by now.
      if (this.#isLastWalk) this.#moveTo(this.#position + 1)
    }
    return Math.max(left, 0)
  }

  #walkSlot(now: number, budget: number, due: (node: number) => void): number {
    let left = budget
    while (this.#cursor !== 0 && left > 0) {
      left--
      const node = this.#cursor
      const at = expireAt(this.#memory, node)
      this.#cursor = word(this.#memory, node, WORD_WHEEL_NEXT)
      if (at <= now) due(node)
      else this.#slotDueAt = Math.min(this.#slotDueAt, at)
    }
    return left
  }

  /** Calls `visit` for nodes, starting at the slot that `random` (0..1) selects, until `visit` returns true. */
  sample(random: number, visit: (node: number) => boolean): void {
    if (this.#size > 0) this.#sampleFrom(Math.floor(random * SLOTS), visit)
  }

  /**
   * Like `sample`, but visits the nodes that expire soonest first: the late list, then the slots from the current one.
   */
  soonest(visit: (node: number) => boolean): void {
    if (this.#size === 0) return
    if (!this.#visitList(LATE_SLOT, visit)) this.#sampleFrom(this.#position % SLOTS, visit)
  }

  #sampleFrom(start: number, visit: (node: number) => boolean): void {
    for (let i = 0; i <= SLOTS; i++) if (this.#visitList((start + i) % (SLOTS + 1), visit)) return
  }

  #visitList(slot: number, visit: (node: number) => boolean): boolean {
    for (let node = this.#heads[slot]!; node !== 0; node = word(this.#memory, node, WORD_WHEEL_NEXT)) {
      if (visit(node)) return true
    }
    return false
  }

  #moveTo(position: number): void {
    this.#position = position
    this.#cursor = 0
    this.#slotDueAt = -NO_EXPIRY
  }

  /**
   * Walks the late list, but only when one of its nodes is due, because the list can be long and its nodes can wait for
   * a long time.
   */
  #visitLate(now: number, budget: number, due: (node: number) => void): number {
    let left = budget
    // Finish the walk of an earlier call first. Nodes added since then are ahead of its cursor and need a new walk.
    if (this.#lateCursor !== 0) left = this.#walkLate(now, left, due)
    if (left <= 0 || now < this.#lateDueAt) return left
    this.#lateCursor = this.#heads[LATE_SLOT]!
    this.#lateRestDueAt = NO_EXPIRY
    return this.#walkLate(now, left, due)
  }

  #walkLate(now: number, budget: number, due: (node: number) => void): number {
    let left = budget
    while (this.#lateCursor !== 0 && left > 0) {
      left--
      const node = this.#lateCursor
      const at = expireAt(this.#memory, node)
      this.#lateCursor = word(this.#memory, node, WORD_WHEEL_NEXT)
      if (at <= now) due(node)
      else this.#lateRestDueAt = Math.min(this.#lateRestDueAt, at)
    }
    if (this.#lateCursor === 0) this.#lateDueAt = this.#lateRestDueAt
    return left
  }

  #slotOf(node: number): number {
    if (isLate(this.#memory, node)) return LATE_SLOT
    return Math.floor(expireAt(this.#memory, node) / SLOT_MS) % SLOTS
  }
}
