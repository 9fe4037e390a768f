/** The modules of Redis Stack whose commands kv has built in. Libraries look for these names and versions. */

/** `group` is that of the module's commands. */
export const MODULES: readonly {readonly name: string; readonly version: number; readonly group: string}[] = [
  {name: 'ReJSON', version: 20819, group: 'json'},
  {name: 'bf', version: 20820, group: 'bloom'},
  {name: 'search', version: 21032, group: 'search'},
]

/** The names of their types, in TYPE and in Redis' files. */
export const JSON_TYPE_NAME = 'ReJSON-RL'
export const BLOOM_TYPE_NAME = 'MBbloom--'
export const SUGGESTIONS_TYPE_NAME = 'trietype0'

/** These types as people call them, by their names in TYPE. */
export const MODULE_TYPES: ReadonlyMap<string, string> = new Map([
  [JSON_TYPE_NAME, 'json'],
  [BLOOM_TYPE_NAME, 'bloom'],
  [SUGGESTIONS_TYPE_NAME, 'suggestions'],
])

/** The name of a type for people, from its name in TYPE. */
export function shownType(name: string): string {
  return MODULE_TYPES.get(name) ?? name
}
