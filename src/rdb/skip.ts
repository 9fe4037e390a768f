/** Passes over what kv cannot hold: data of modules, and Redis' arrays. Each function throws an RdbError on bad bytes. */
import {RdbError, TYPE_ARRAY, TYPE_MODULE, TYPE_MODULE_OPAQUE, VERSION_VALKEY, damaged} from './format.ts'
import type {RdbInput} from './input.ts'

/** A module's id has the 9 characters of its type's name in 6 bits each, then 10 bits of version. */
const NAME_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'

/** Returns the value's type in words. */
export function skipValue(input: RdbInput, type: number, version: number): string {
  if (type === TYPE_ARRAY && version < VERSION_VALKEY) return skipArray(input)
  if (type !== TYPE_MODULE && type !== TYPE_MODULE_OPAQUE)
    throw new RdbError('unsupported', `a value has the type ${type}, which kv does not know`)
  const name = moduleName(input)
  if (type === TYPE_MODULE_OPAQUE)
    throw new RdbError('unsupported', `a value has the module type ${name}, in a form that only its module can skip`)
  skipModuleItems(input)
  return name === 'vectorset' ? 'vector set' : `module type ${name}`
}

/** What a module stores beside its keys, such as the definitions of indexes. Returns it in words. */
export function skipModuleData(input: RdbInput): string {
  const name = moduleName(input)
  skipModuleItems(input)
  return `data of the module ${name}`
}

/** What modules have attached to a key. Returns it in words. */
export function skipKeyMetadata(input: RdbInput): string {
  for (let left = input.count(); left > 0; left--) {
    input.raw(input.value, 4)
    skipModuleItems(input)
  }
  return "a module's metadata of a key"
}

function moduleName(input: RdbInput): string {
  const id = input.length64()
  return Array.from({length: 9}, (_, i) => NAME_ALPHABET[Number((id >> BigInt(58 - 6 * i)) & 63n)]).join('')
}

/** Each item says what it is: a signed or unsigned integer, a float, a double, a string. 0 ends them. */
function skipModuleItems(input: RdbInput): void {
  for (let kind = input.length(); kind !== 0; kind = input.length()) {
    if (kind <= 2) input.length()
    else if (kind <= 4) input.raw(input.value, kind === 3 ? 4 : 8)
    else if (kind === 5) input.string(input.value)
    else damaged(`a module's item has the kind ${kind}`)
  }
}

/** Each element has its index and its kind: a string (0, 3), an integer or a double. */
function skipArray(input: RdbInput): string {
  const count = input.count()
  const hasInsertIndex = input.length() === 1
  if (hasInsertIndex) input.length()
  for (let left = count; left > 0; left--) {
    input.length()
    const kind = input.length()
    if (kind > 3) damaged(`an element of an array has the kind ${kind}`)
    if (kind === 1 || kind === 2) input.raw(input.value, 8)
    else input.string(input.value)
  }
  return 'array'
}
