/**
 * Finds a number by its name, outside the JavaScript heap. The owner stores the names. The table has many parts that
 * grow one by one, so no step rehashes all entries.
 */

export const NOT_FOUND = -1
const FIRST_SLOTS = 4
const LOAD_MAX = 0.75
/** The bytes that one name's entry takes at the table's usual load factor. */
export const NAME_ENTRY_BYTES = 16

export class NameTable {
  /** A slot is a hash and the number plus 1. Collisions take the next free slot. */
  readonly #parts: (Int32Array | undefined)[] = []
  readonly #counts: number[] = []
  readonly #shift: number
  readonly #seed: number
  readonly #isNamed: (number: number, name: string) => boolean

  constructor(partBits: number, seed: number, isNamed: (number: number, name: string) => boolean) {
    this.#shift = 32 - partBits
    this.#seed = seed
    this.#isNamed = isNamed
  }

  get(name: string): number {
    const hash = this.#hash(name)
    const slots = this.#parts[hash >>> this.#shift]
    return slots ? slots[this.#find(slots, hash, name) + 1]! - 1 : NOT_FOUND
  }

  /** The name must be new. */
  add(name: string, number: number): void {
    const hash = this.#hash(name)
    const part = hash >>> this.#shift
    const slots = (this.#parts[part] ??= new Int32Array(2 * FIRST_SLOTS))
    place(slots, hash, number + 1)
    this.#counts[part] = (this.#counts[part] ?? 0) + 1
    if (2 * this.#counts[part] > LOAD_MAX * slots.length) this.#parts[part] = resized(slots, 2 * slots.length)
  }

  /** The name must be there. Later entries move into the gap, so that no search ends early. */
  delete(name: string): void {
    const hash = this.#hash(name)
    const part = hash >>> this.#shift
    const slots = this.#parts[part]!
    const mask = slots.length - 1
    let gap = this.#find(slots, hash, name)
    for (let at = (gap + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      if (((at - (slots[at]! << 1)) & mask) < ((at - gap) & mask)) continue
      slots[gap] = slots[at]!
      slots[gap + 1] = slots[at + 1]!
      gap = at
    }
    slots[gap + 1] = 0
    if (16 * (--this.#counts[part]! + 1) < slots.length) this.#parts[part] = resized(slots, slots.length / 2)
  }

  /** The name's slot, or a free one. */
  #find(slots: Int32Array, hash: number, name: string): number {
    const mask = slots.length - 1
    let at = (hash << 1) & mask
    while (slots[at + 1] !== 0 && !(slots[at] === hash && this.#isNamed(slots[at + 1]! - 1, name))) at = (at + 2) & mask
    return at
  }

  #hash(name: string): number {
    let hash = this.#seed
    for (let i = 0; i < name.length; i++) {
      hash = Math.imul(hash ^ name.charCodeAt(i), 0x5bd1e995)
      hash ^= hash >>> 15
    }
    return Math.imul(hash, 0x9e3779b1)
  }
}

function place(slots: Int32Array, hash: number, stored: number): void {
  const mask = slots.length - 1
  let at = (hash << 1) & mask
  while (slots[at + 1] !== 0) at = (at + 2) & mask
  slots[at] = hash
  slots[at + 1] = stored
}

function resized(old: Int32Array, length: number): Int32Array {
  const slots = new Int32Array(length)
  for (let at = 0; at < old.length; at += 2) if (old[at + 1] !== 0) place(slots, old[at]!, old[at + 1]!)
  return slots
}
