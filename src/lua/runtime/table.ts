/**
 * A Lua table: the values of 1..n in an array, and all other keys in insertion order. A key that is set to nil keeps
 * its slot until room is needed, so that a traversal may clear fields. Hot path: most tables have a few fields and live
 * for one call, so those are searched linearly, not hashed.
 */
import {endSlice, spend, touch} from './budget.ts'
import {freezing, type FROZEN} from './frozen.ts'
import {successors} from './table-order.ts'

/** A value that a script can only pass on and compare. */
export class Opaque {
  readonly type: 'userdata' | 'thread'

  constructor(type: 'userdata' | 'thread') {
    this.type = type
  }
}

/** Declared here because tables and values contain each other; value.ts describes them. */
export type Value = undefined | boolean | number | string | Table | LuaFunction | Opaque
export type Results = Value | Value[]
export type LuaFunction = (...args: Value[]) => Results

const SEARCHED_KEYS_MAX = 8
/** Larger tables are traversed in the order of their slots. */
const ORDERED_KEYS_MAX = 128
const NEW_KEY_STEPS = 6
const HASHED_CHARS_MAX = 16_383
/**
 * Once in 65,536 entries, a growing table reports to the meter how much its next growth would take. The two constants
 * below are the bytes per entry that V8 then allocates, in addition to the old storage.
 */
const GROWTH_MASK = 0xffff
const ARRAY_GROWTH_BYTES = 12
const MAP_GROWTH_BYTES = 80
const NONE: Value[] = []

export class Table {
  /** The values of keys 1..n, possibly with holes. Key n + 1 never has a value in `values`. */
  readonly array: Value[]
  keys: Value[]
  values: Value[]
  metatable: Table | null = null
  isReadonly: boolean | typeof FROZEN = false
  #slots: Map<Value, number> | null = null
  /** The iteration order (table-order.ts). Null until a traversal needs it, and again after a key is added. */
  #order: number[] | null = null
  readonly #firstKeyCount: number

  /** The table takes ownership of the arrays. `keys` must be distinct strings. */
  constructor(array: Value[] = [], keys = NONE, values = NONE, keyCount = keys.length) {
    this.array = array
    this.keys = keys
    this.values = values
    this.#firstKeyCount = keyCount
    freezing.now?.tables.push(this)
  }

  static of(fields: Readonly<Record<string, Value>>): Table {
    return new Table([], Object.keys(fields), Object.values(fields))
  }

  get(key: Value): Value {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length) return this.array[key - 1]
    return this.field(key)
  }

  /** Like `get`, for a key that is not an index of the array. */
  field(key: Value): Value {
    const slot = this.#slotOf(key)
    return slot < 0 ? undefined : this.values[slot]
  }

  /** `key` is neither nil nor NaN. */
  set(key: Value, value: Value): void {
    const {array} = this
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= array.length + 1) {
      if (key <= array.length) array[key - 1] = value
      else if (value !== undefined) this.#append(value)
      return
    }
    const slot = this.#slotOf(key)
    if (slot >= 0) this.values[slot] = value
    else if (value !== undefined) this.#add(key, value)
  }

  /** A border, as Lua defines it: 0 or a key with a value, where the next integer key has no value. */
  get length(): number {
    const {array} = this
    let high = array.length
    if (high === 0 || array[high - 1] !== undefined) return high
    let low = 0
    while (high - low > 1) {
      const middle = (low + high) >>> 1
      if (array[middle - 1] === undefined) high = middle
      else low = middle
    }
    return low
  }

  /** The next key of a traversal, which begins and ends with nil. Null if `key` is not in the table. */
  keyAfter(key: Value): Value | null {
    const {array} = this
    const isIndex = typeof key === 'number' && (key | 0) === key && key > 0 && key <= array.length
    if (!isIndex && key !== undefined) {
      const slot = this.#slotOf(key)
      return slot < 0 ? null : this.#keyAfterSlot(slot)
    }
    for (let i = isIndex ? key : 0; i < array.length; i++) {
      if (array[i] !== undefined) return i + 1
      spend(1)
    }
    return this.#keyAfterSlot(-1)
  }

  forEach(visit: (key: Value, value: Value) => void): void {
    for (let key = this.keyAfter(undefined); key !== undefined && key !== null; key = this.keyAfter(key)) {
      spend(2)
      visit(key, this.get(key))
    }
  }

  #keyAfterSlot(from: number): Value {
    const {keys, values} = this
    const isOrdered = keys.length > 1 && keys.length <= ORDERED_KEYS_MAX
    const order = isOrdered ? (this.#order ??= successors(keys, this.#firstKeyCount)) : null
    for (let slot = from; ; spend(1)) {
      slot = order === null ? slot + 1 : order[slot + 1]!
      if (slot === keys.length) return undefined
      if (values[slot] !== undefined) return keys[slot]
    }
  }

  #slotOf(key: Value): number {
    const {keys} = this
    touch(key)
    // V8 hashes such a string by its length alone, so one lookup may compare it with every key. The meter must look at
    // its clock.
    if (typeof key === 'string' && key.length > HASHED_CHARS_MAX) endSlice()
    if (keys.length > SEARCHED_KEYS_MAX) return (this.#slots ?? this.#index()).get(key) ?? -1
    for (let slot = 0; slot < keys.length; slot++) if (keys[slot] === key) return slot
    return -1
  }

  #index(): Map<Value, number> {
    const slots = new Map<Value, number>()
    this.keys.forEach((key, slot) => slots.set(key, slot))
    return (this.#slots = slots)
  }

  #append(value: Value): void {
    const {array, values} = this
    if ((array.length & GROWTH_MASK) === GROWTH_MASK) endSlice(array.length * ARRAY_GROWTH_BYTES)
    array.push(value)
    for (;;) {
      const slot = this.#slotOf(array.length + 1)
      if (slot < 0 || values[slot] === undefined) return
      array.push(values[slot])
      values[slot] = undefined
    }
  }

  #add(key: Value, value: Value): void {
    spend(NEW_KEY_STEPS)
    const count = this.keys.length
    if (count === 0) {
      this.keys = [key]
      this.values = [value]
      return
    }
    if (count >= SEARCHED_KEYS_MAX && (count & (count - 1)) === 0) this.#dropCleared()
    if ((count & GROWTH_MASK) === 0)
      endSlice(count * ((count & (count - 1)) === 0 ? MAP_GROWTH_BYTES : 2 * ARRAY_GROWTH_BYTES))
    this.#slots?.set(key, this.keys.length)
    this.keys.push(key)
    this.values.push(value)
    this.#order = null
  }

  #dropCleared(): void {
    const values = this.values.filter((value) => value !== undefined)
    if (values.length > this.values.length / 2) return
    this.keys = this.keys.filter((_key, slot) => this.values[slot] !== undefined)
    this.values = values
    this.#slots = null
  }
}
