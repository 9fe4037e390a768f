/** Keeps the first `limit` items in sort order. A heap with the last of them at its root keeps each call short. */
import type {Meter, Work} from '../json/meter.ts'

const TAKE_COST = 0.5

export class Top<Item> {
  readonly #items: Item[] = []
  readonly #limit: number
  readonly #compare: (a: Item, b: Item) => number

  constructor(limit: number, compare: (a: Item, b: Item) => number) {
    this.#limit = limit
    this.#compare = compare
  }

  /** The item that a new one must beat. Undefined while there is room. */
  get last(): Item | undefined {
    return this.#items.length < this.#limit ? undefined : this.#items[0]
  }

  /** Returns the item that was dropped, if any: either the offered one or the previous last. */
  offer(item: Item): Item | undefined {
    const items = this.#items
    if (items.length < this.#limit) return void this.#raise(item)
    const last = items[0]
    if (last === undefined || this.#compare(item, last) >= 0) return item
    this.#lower(item)
    return last
  }

  /** Takes all items out, in their order. */
  *sorted(meter: Meter): Work<Item[]> {
    const items = this.#items
    const sorted: Item[] = []
    while (items.length > 0) {
      sorted.push(items[0]!)
      const item = items.pop()!
      if (items.length > 0) this.#lower(item)
      if (meter.spend(TAKE_COST)) yield meter.take()
    }
    return sorted.reverse()
  }

  #raise(item: Item): void {
    const items = this.#items
    let at = items.length
    for (; at > 0 && this.#compare(item, items[(at - 1) >> 1]!) > 0; at = (at - 1) >> 1)
      items[at] = items[(at - 1) >> 1]!
    items[at] = item
  }

  /** Replaces the root with the item, and sifts it down. */
  #lower(item: Item): void {
    const items = this.#items
    let at = 0
    for (let child = 1; child < items.length; at = child, child = 2 * at + 1) {
      if (child + 1 < items.length && this.#compare(items[child + 1]!, items[child]!) > 0) child++
      if (this.#compare(item, items[child]!) >= 0) break
      items[at] = items[child]!
    }
    items[at] = item
  }
}

/** The first `limit` items, in their order. */
export function* firstOf<Item>(
  items: Iterable<Item>,
  limit: number,
  compare: (a: Item, b: Item) => number,
  meter: Meter,
): Work<Item[]> {
  const top = new Top(limit, compare)
  for (const item of items) {
    top.offer(item)
    if (meter.spend(TAKE_COST)) yield meter.take()
  }
  return yield* top.sorted(meter)
}
