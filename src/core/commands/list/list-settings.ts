/** CONFIG: up to which size OBJECT ENCODING calls a list a listpack, as Redis would. How kv keeps the list does not depend on it. */
import {setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'

const LISTPACK_SIZE: LiveSetting = {
  get: (c) => String(c.types.lists.listpackSize),
  set: (c, value) => setInteger(value, (size) => (c.types.lists.listpackSize = size), -(2 ** 31), 2 ** 31 - 1),
}

export const LIST_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  ['list-max-listpack-size', LISTPACK_SIZE],
  ['list-max-ziplist-size', LISTPACK_SIZE],
]
