/**
 * Skips data that kv cannot hold: data of modules, Redis' arrays and Valkey's path hashes. Each function throws an
 * RdbError on bad bytes.
 */
import {
  RdbError,
  TYPE_ARRAY,
  TYPE_MODULE_OPAQUE,
  TYPE_VALKEY_PATH_HASH,
  VERSION_VALKEY,
  damaged,
  unknown,
} from './format.ts'
import {readModuleId, readUnsigned, skipItems} from './module-items.ts'
import type {RdbInput} from './input.ts'

/** Returns a description of the value's type, for messages. */
export function skipValue(input: RdbInput, type: number, version: number): string {
  if (type === TYPE_ARRAY && version < VERSION_VALKEY) return skipArray(input)
  if (type === TYPE_VALKEY_PATH_HASH && version >= VERSION_VALKEY) return skipPathHash(input)
  if (type !== TYPE_MODULE_OPAQUE) throw unknown(`a value has the type ${type}`, version)
  const {name} = readModuleId(input)
  throw new RdbError('unsupported', `a value has the module type ${name}, in a form that only its module can skip`)
}

/** Redis and Valkey keep the definitions of search indexes in a layout that changes with each release. */
const OF_SEARCH = ['ft_index0', 'Vk-Search']
export const SKIPPED_INDEXES =
  'The definitions of search indexes were skipped. Create them again with FT.CREATE. For Redis OM, first delete its keys *:index:hash.'

/**
 * Skips the data that a module stores apart from its keys, such as index definitions, and returns a description of it.
 * Returns null if the data is only counts of 0, which every file of Redis Stack has.
 */
export function skipModuleData(input: RdbInput): string | null {
  const {name} = readModuleId(input)
  // The first item says whether the data comes before or after the keys.
  readUnsigned(input)
  return !skipItems(input) ? null : OF_SEARCH.includes(name) ? SKIPPED_INDEXES : `data of the module ${name}`
}

/** Skips the metadata that modules have attached to a key, and returns a description of it. */
export function skipKeyMetadata(input: RdbInput): string {
  for (let left = input.count(); left > 0; left--) {
    input.raw(input.value, 4)
    skipItems(input)
  }
  return "a module's metadata of a key"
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

/** Each path has its fields and values. */
function skipPathHash(input: RdbInput): string {
  for (let paths = input.count(); paths > 0; paths--) {
    input.string(input.value)
    for (let left = 2 * input.count(); left > 0; left--) input.string(input.value)
  }
  return 'path hash'
}
