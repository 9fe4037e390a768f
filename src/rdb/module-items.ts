/** The form in which modules store their data: the id of a type, then items that each begin with their kind, then 0. */
import {damaged} from './format.ts'
import type {RdbInput} from './input.ts'
import type {RdbOutput} from './output.ts'
import type {Span} from './span.ts'

/** An id has the 9 characters of its type's name in 6 bits each, then 10 bits of version. */
const NAME_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
export const ITEMS_END = 0
const ITEM_SIGNED = 1
const ITEM_UNSIGNED = 2
const ITEM_FLOAT = 3
const ITEM_DOUBLE = 4
const ITEM_STRING = 5

export function readModuleId(input: RdbInput): {readonly name: string; readonly version: number} {
  const id = input.length64()
  const name = Array.from({length: 9}, (_, i) => NAME_ALPHABET[Number((id >> BigInt(58 - 6 * i)) & 63n)]).join('')
  return {name, version: Number(id & 1023n)}
}

export function moduleId(name: string, version: number): bigint {
  return (
    (name.split('').reduce((id, letter) => (id << 6n) | BigInt(NAME_ALPHABET.indexOf(letter)), 0n) << 10n) |
    BigInt(version)
  )
}

/** Skips the remaining items. Returns false if all of them are the integer 0. */
export function skipItems(input: RdbInput): boolean {
  let hasData = false
  for (let kind = input.length(); kind !== ITEMS_END; kind = input.length()) {
    if (kind > ITEM_STRING) damaged(`a module's item has the kind ${kind}`)
    if (kind === ITEM_STRING) input.string(input.value)
    else if (kind >= ITEM_FLOAT) input.raw(input.value, kind === ITEM_FLOAT ? 4 : 8)
    else if (input.length() === 0) continue
    hasData = true
  }
  return hasData
}

function expectItem(input: RdbInput, wanted: number): RdbInput {
  const kind = input.length()
  const isWanted = kind === wanted || (kind === ITEM_SIGNED && wanted === ITEM_UNSIGNED)
  return isWanted ? input : damaged(`a module's item has the kind ${kind} instead of ${wanted}`)
}

export const readUnsigned = (input: RdbInput): number => expectItem(input, ITEM_UNSIGNED).length()
export const readSigned = (input: RdbInput): bigint => BigInt.asIntN(64, expectItem(input, ITEM_UNSIGNED).length64())
export const readDouble = (input: RdbInput): number => expectItem(input, ITEM_DOUBLE).double()
export const readString = (input: RdbInput): Span => expectItem(input, ITEM_STRING).string(input.value)
export const readEnd = (input: RdbInput): void => void expectItem(input, ITEMS_END)

export function writeUnsigned(out: RdbOutput, ...values: number[]): void {
  for (const value of values) {
    out.byte(ITEM_UNSIGNED)
    out.length(value)
  }
}

export function writeDouble(out: RdbOutput, value: number): void {
  const bytes = Buffer.allocUnsafe(8)
  bytes.writeDoubleLE(value)
  out.byte(ITEM_DOUBLE)
  out.raw(bytes)
}

/** The caller writes the string's bytes. */
export function beginString(out: RdbOutput, length: number): void {
  out.byte(ITEM_STRING)
  out.length(length)
}
