/**
 * Converts a command's reply to a Lua value, as Redis does. This engine wrote the bytes, so they are not validated. Hot
 * path: `npm run bench -- wide`.
 */
import {allocate, spend} from '../../../lua/runtime/budget.ts'
import {parseNumber} from '../../../lua/runtime/number.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {latin1} from '../../../base/latin1.ts'
import type {Value} from '../../../lua/runtime/value.ts'

const [CR, ZERO] = [13, 48]
const [INTEGER, BULK, ARRAY, STATUS, MINUS] = [58, 36, 42, 43, 45]
const ITEM_STEPS = 8

export function wrapped(name: string, value: Value): Table {
  return new Table([], [name], [value])
}

/** An error value, marked as already counted in INFO errorstats. */
function countedError(text: string): Table {
  return Table.of({err: text, ignore_error_stats_update: true})
}

export class ReplyParser {
  #bytes: Buffer = Buffer.alloc(0)
  #at = 0

  parse(bytes: Buffer): Value {
    if (this.#bytes !== bytes) this.#bytes = bytes
    this.#at = 0
    return this.#value()
  }

  #value(): Value {
    const kind = this.#bytes[this.#at++]!
    if (kind === INTEGER) return this.#integer()
    if (kind === BULK) return this.#bulk()
    if (kind === STATUS) return wrapped('ok', this.#line())
    if (kind !== ARRAY) return this.#rare(String.fromCharCode(kind))
    const count = this.#integer()
    const items: Value[] = []
    for (; items.length < count; spend(ITEM_STEPS)) items.push(this.#value())
    return count >= 0 && new Table(items)
  }

  #rare(kind: string): Value {
    if (kind === '%' || kind === '~') {
      const table = new Table()
      for (let left = this.#integer(); left > 0; left--) table.set(this.#value(), kind === '~' || this.#value())
      return wrapped(kind === '%' ? 'map' : 'set', table)
    }
    if (kind === '|' || kind === '>') {
      for (let left = this.#integer() * (kind === '|' ? 2 : 1); left > 0; left--) this.#value()
      return this.#value()
    }
    if (kind === '=') {
      const text = this.#bulk() as string
      return wrapped('verbatim_string', Table.of({string: text.slice(4), format: text.slice(0, 3)}))
    }
    const line = this.#line()
    if (kind === '-') return countedError(line)
    if (kind === ',') return wrapped('double', parseNumber(line))
    if (kind === '(') return wrapped('big_number', line)
    return kind === '#' ? line === 't' : undefined
  }

  #integer(): number {
    const bytes = this.#bytes
    const isNegative = bytes[this.#at] === MINUS
    let value = 0
    let at = this.#at + (isNegative ? 1 : 0)
    for (; bytes[at] !== CR; at++) value = value * 10 + (bytes[at]! - ZERO)
    if (value > Number.MAX_SAFE_INTEGER) return Number(this.#line())
    this.#at = at + 2
    return isNegative ? -value : value
  }

  #bulk(): string | false {
    const length = this.#integer()
    return length >= 0 && this.#text(length)
  }

  #line(): string {
    let length = 0
    while (this.#bytes[this.#at + length] !== CR) length++
    return this.#text(length)
  }

  #text(length: number): string {
    const from = this.#at
    allocate(length)
    this.#at += length + 2
    return latin1(this.#bytes, from, length)
  }
}
