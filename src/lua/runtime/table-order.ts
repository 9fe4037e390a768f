/**
 * Reproduces the order in which Lua 5.1 iterates over a table. The language leaves it unspecified, but it shows in what
 * scripts store and return (`cjson.encode`). So when a traversal begins, the keys are put into a scatter table with
 * Brent's variation, as Lua would have done.
 */
import {spend} from './budget.ts'

const FREE = -1
const double = new Float64Array(1)
const halves = new Uint32Array(double.buffer)

/**
 * Returns the iteration order: element `slot + 1` is the slot that follows `slot`, starting from slot -1. `keys.length`
 * follows the last slot. `firstCount`: the number of fields in the table's constructor.
 */
export function successors(keys: readonly unknown[], firstCount: number): number[] {
  const scatter = new Scatter(keys, firstCount)
  for (let slot = 0; slot < keys.length; slot++) scatter.insert(slot)
  const next = new Array<number>(keys.length + 1).fill(keys.length)
  let before = -1
  for (const slot of scatter.nodes) {
    if (slot === FREE) continue
    next[before + 1] = slot
    before = slot
  }
  return next
}

class Scatter {
  nodes: number[] = []
  readonly #keys: readonly unknown[]
  readonly #hashes: number[]
  #lastFree = 0

  constructor(keys: readonly unknown[], count: number) {
    this.#keys = keys
    this.#hashes = keys.map(hashOf)
    this.#resize(count <= 1 ? 1 : 1 << (32 - Math.clz32(count - 1)))
  }

  insert(slot: number): void {
    const {nodes} = this
    const home = this.#homeOf(slot)
    const other = nodes[home]!
    if (other === FREE) return void (nodes[home] = slot)
    do this.#lastFree--
    while (this.#lastFree >= 0 && nodes[this.#lastFree] !== FREE)
    if (this.#lastFree < 0) {
      this.#resize(nodes.length * 2)
      this.insert(slot)
    } else if (this.#homeOf(other) === home) nodes[this.#lastFree] = slot
    else {
      nodes[this.#lastFree] = other
      nodes[home] = slot
    }
  }

  #resize(size: number): void {
    const old = this.nodes
    spend(size * 4)
    this.nodes = new Array<number>(size).fill(FREE)
    this.#lastFree = size
    for (let i = old.length - 1; i >= 0; i--) this.insert(old[i]!)
  }

  #homeOf(slot: number): number {
    const mask = this.nodes.length - 1
    return typeof this.#keys[slot] === 'number' ? (this.#hashes[slot]! >>> 0) % (mask | 1) : this.#hashes[slot]! & mask
  }
}

function hashOf(key: unknown): number {
  if (typeof key === 'number') {
    double[0] = key + 0
    return (halves[0]! + halves[1]!) | 0
  }
  if (typeof key !== 'string') return key === true ? 1 : 0
  spend(key.length)
  let hash = key.length
  for (let i = key.length - 1; i >= 0; i--) hash ^= (hash << 5) + (hash >>> 2) + key.charCodeAt(i)
  return hash
}
