/** The settings and statistics of scripts, for CONFIG and INFO. */
import {setInteger} from '../server/config/setting-value.ts'
import type {LiveSetting} from '../server/config/setting-value.ts'
import type {Context} from '../../execution/context.ts'
import type {Field} from '../../execution/stats/info-field.ts'

function threshold(field: 'busyMs' | 'timeLimitMs'): LiveSetting {
  return {
    get: (c) => String(c.engine.scripting.runner.running[field]),
    set: (c, value) => setInteger(value, (ms) => (c.engine.scripting.runner.running[field] = ms), 0),
  }
}

export const SCRIPT_SETTINGS: readonly (readonly [string, LiveSetting])[] = [
  ['busy-reply-threshold', threshold('busyMs')],
  ['lua-time-limit', threshold('busyMs')],
  ['script-time-limit', threshold('timeLimitMs')],
]

export function scriptMemory(c: Context): Field[] {
  const {cache, catalog} = c.engine.scripting
  const {scripts, scriptBytes, libraries} = catalog
  return [
    // Both count sources: compiled code is part of used_memory_heap.
    ['used_memory_lua', cache.bytes],
    ['used_memory_scripts_eval', scriptBytes],
    ['number_of_cached_scripts', scripts.size + [...cache.shas].filter((sha) => !scripts.has(sha)).length],
    ['number_of_functions', libraries.flatMap(({functions}) => functions).length],
    ['number_of_libraries', libraries.length],
  ]
}
